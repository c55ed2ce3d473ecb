package replica

import "parley/core/chat"

type (
	// ListConversations asks for the direct conversations and rooms of the device's account, by id from behind After.
	// If Only is set it asks for that one, which may be any room that the account can read.
	ListConversations struct {
		Only  chat.Where
		After chat.ConversationID
		Limit int
	}
	// ListRooms asks for the public rooms and the account's private ones, by name from behind After.
	ListRooms struct {
		After string
		Limit int
	}
	// ListMembers asks for a room and all its members, by name.
	ListMembers struct{ Room chat.Where }
)

func (ListConversations) isQuery() {}
func (ListRooms) isQuery()         {}
func (ListMembers) isQuery()       {}

// Listing answers these queries.
type Listing struct {
	Conversations []chat.Summary
	Members       []chat.RoomMember
	More          bool
}

// Author is the name of who wrote Messages[i].
func (t *Thread) Author(i int) string {
	switch {
	case t.Room != "":
		return t.Authors[i]
	case t.Messages[i].Author == t.Members[0]:
		return t.Names[0]
	}
	return t.Names[1]
}
