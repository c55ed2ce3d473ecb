package replica

import (
	"time"

	"parley/core/chat"
)

type (
	// ListConversations asks for a page of the account's direct conversations and rooms, with IDs greater than After.
	// If Only is set, it asks for that one conversation, which may be any room that the account can read.
	ListConversations struct {
		Only  chat.Where
		After chat.ConversationID
		Limit int

		// Groups includes group conversations, which an older client would mistake for rooms.
		Groups bool
	}
	// ListRooms asks for a page of the public rooms and the account's private rooms, with names that sort after After.
	ListRooms struct {
		After string
		Limit int

		// Archived lists the archived rooms instead, ordered by ID. After is then a chat.Summary.FullName.
		Archived bool
	}
	// ListMembers asks for a room and all of its members, sorted by name.
	ListMembers struct{ Room chat.Where }
)

func (ListConversations) price(*Machine) (messages, bytes int) { return 0, maxListingBytes }
func (ListRooms) price(*Machine) (messages, bytes int)         { return 0, maxListingBytes }
func (ListMembers) price(*Machine) (messages, bytes int)       { return 0, maxListingBytes }

func (q ListConversations) answer(m *Machine, a asking) {
	if q.Only != (chat.Where{}) {
		one, code := m.chat.Describe(a.uid, q.Only)
		m.respondWithListing(a, Listing{Conversations: []chat.Summary{one}}, code)
		return
	}
	list, more := m.chat.ListConversations(a.uid, q.After, m.listLimit(q.Limit), q.Groups)
	m.respondWithListing(a, Listing{Conversations: list, More: more}, chat.OK)
}

func (q ListRooms) answer(m *Machine, a asking) {
	if q.Archived {
		list, more := m.chat.Rooms().ListArchived(a.uid, chat.ParseWhere(q.After).ID, m.listLimit(q.Limit))
		m.respondWithListing(a, Listing{Conversations: list, More: more}, chat.OK)
		return
	}
	list, more := m.chat.Rooms().ListRooms(a.uid, q.After, m.listLimit(q.Limit))
	m.respondWithListing(a, Listing{Conversations: list, More: more}, chat.OK)
}

func (q ListMembers) answer(m *Machine, a asking) {
	room, members, code := m.chat.RoomMembers(a.uid, q.Room)
	m.respondWithListing(a, Listing{Conversations: []chat.Summary{room}, Members: members,
		OldNames: m.chat.Rooms().OldNames(room.ID)}, code)
}

func (m *Machine) respondWithListing(a asking, l Listing, code chat.Code) {
	if code != chat.OK {
		m.rejectQuery(a.call, code, a.out)
		return
	}
	m.shares.chargeRead(m, a.fetch.place, time.Duration(l.size())*costOfReading)
	m.respondNow(a, Reply{Listing: &l})
}

// Listing is the response to ListConversations, ListRooms and ListMembers.
type Listing struct {
	Conversations []chat.Summary
	Members       []chat.RoomMember
	More          bool

	OldNames []string // for ListMembers, former names that still resolve to the room
}

// Author returns the name of the author of Messages[i].
func (t *Thread) Author(i int) string {
	switch {
	case t.Room != "":
		return t.Authors[i]
	case t.Messages[i].Author == t.Members[0]:
		return t.Names[0]
	}
	return t.Names[1]
}

// These are the maximum number of items in a list response, and the approximate maximum size of a Listing.
const (
	maxListItems    = chat.MaxListItems
	maxListingBytes = maxListItems * (perMessage + chat.MaxTopic)
)

// listLimit returns the size of a page of a list, given the limit that the query asks for.
func (m *Machine) listLimit(asked int) int {
	most := m.chat.Sizes().ListedItems
	return clampPage(asked, most, most)
}

// size estimates the size of a Listing in bytes.
func (l *Listing) size() int {
	n := perName * (len(l.Members) + len(l.OldNames))
	for i := range l.Conversations {
		n += perMessage + len(l.Conversations[i].Topic)
	}
	return n
}

// perEvent is the cost of delivering an event to one room member, expressed as an equivalent number of log entry bytes.
// It is used for quotas and for sizing saves.
const perEvent = 16

// fanOut returns the cost in bytes of the events that a command creates for a room's members, in addition to the size
// of the command itself.
func (m *Machine) fanOut(uid chat.UID, info *chat.Info) int {
	mayAnnounce := info.Name == "changeroom"
	if info.Quiet && !mayAnnounce {
		return 0
	}
	mayNameRoom := info.In.ID != 0 || chat.IsRoom(info.In.Name) || chat.IsGroup(info.In.Name)
	if !mayNameRoom {
		return 0
	}
	room, _ := m.chat.Describe(uid, info.In)
	// Private rooms announce membership changes, and public rooms announce a bot's join.
	isBotJoining := !room.Member && m.chat.Bots().IsIntegration(uid)
	if info.Quiet && !room.Private && !isBotJoining {
		return 0
	}
	return perEvent * room.Members
}
