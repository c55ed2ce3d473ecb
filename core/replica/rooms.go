package replica

import (
	"time"

	"parley/core/chat"
)

type (
	// ListConversations asks for the direct conversations and rooms of the device's account, by id from behind After.
	// If Only is set it asks for that one, which may be any room that the account can read.
	ListConversations struct {
		Only  chat.Where
		After chat.ConversationID
		Limit int

		Groups bool // list them too. A client that does not know groups would take them for rooms
	}
	// ListRooms asks for the public rooms and the account's private ones, by name from behind After.
	ListRooms struct {
		After string
		Limit int

		Archived bool // the archived ones instead, by id. After is then a chat.Summary.FullName
	}
	// ListMembers asks for a room and all its members, by name.
	ListMembers struct{ Room chat.Where }
)

func (ListConversations) level() uint8 { return chat.Rooms }
func (ListMembers) level() uint8       { return chat.Rooms }

func (ListConversations) price(*Machine) (messages, bytes int) { return 0, longestListing }
func (ListRooms) price(*Machine) (messages, bytes int)         { return 0, longestListing }
func (ListMembers) price(*Machine) (messages, bytes int)       { return 0, longestListing }

func (q ListConversations) answer(m *Machine, a asking) {
	if q.Only != (chat.Where{}) {
		one, code := m.chat.Find(a.uid, q.Only)
		m.answerListing(a, Listing{Conversations: []chat.Summary{one}}, code)
		return
	}
	list, more := m.chat.ListConversations(a.uid, q.After, clampPage(q.Limit, maxListing, maxListing), q.Groups)
	m.answerListing(a, Listing{Conversations: list, More: more}, chat.OK)
}

func (q ListRooms) level() uint8 {
	if q.Archived {
		return chat.Upkeep
	}
	return chat.Rooms
}

func (q ListRooms) answer(m *Machine, a asking) {
	if q.Archived {
		list, more := m.chat.ListArchivedRooms(a.uid, chat.ParseWhere(q.After).ID,
			clampPage(q.Limit, maxListing, maxListing))
		m.answerListing(a, Listing{Conversations: list, More: more}, chat.OK)
		return
	}
	list, more := m.chat.ListRooms(a.uid, q.After, clampPage(q.Limit, maxListing, maxListing))
	m.answerListing(a, Listing{Conversations: list, More: more}, chat.OK)
}

func (q ListMembers) answer(m *Machine, a asking) {
	room, members, code := m.chat.RoomMembers(a.uid, q.Room)
	m.answerListing(a, Listing{Conversations: []chat.Summary{room}, Members: members,
		OldNames: m.chat.OldNames(room.ID)}, code)
}

func (m *Machine) answerListing(a asking, l Listing, code chat.Code) {
	if code != chat.OK {
		m.rejectQuery(a.call, code, a.out)
		return
	}
	m.charge(&m.turns.people[a.fetch.place], reading, time.Duration(l.size())*costOfReading)
	m.answerNow(a, Reply{Listing: &l})
}

// Listing answers these queries.
type Listing struct {
	Conversations []chat.Summary
	Members       []chat.RoomMember
	More          bool

	OldNames []string // ListMembers: earlier names that still lead to the room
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

// A Listing has at most so many lines, and about so many bytes.
const (
	maxListing     = 1000
	longestListing = maxListing * (perMessage + chat.MaxTopic)
)

// size is about how many bytes a Listing has.
func (l *Listing) size() int {
	n := perName * (len(l.Members) + len(l.OldNames))
	for i := range l.Conversations {
		n += perMessage + len(l.Conversations[i].Topic)
	}
	return n
}

// NeedsRooms says whether a command or a query needs feature level chat.Rooms.
func NeedsRooms(cmd chat.Command, q Query) bool {
	_, own := q.(shellQuery)
	return !own && LevelOf(cmd, q) == chat.Rooms
}

// perEvent is how many bytes of an entry one event of a room counts for, when work is shared out and saves are sized.
const perEvent = 16

// fanOut is what a command counts for beside its own bytes.
func (m *Machine) fanOut(uid chat.UID, info *chat.Info) int {
	mayAnnounce := info.Name == "changeroom" && m.chat.Level() >= chat.Teams
	if info.Quiet && !mayAnnounce {
		return 0
	}
	mayNameRoom := info.In.ID != 0 || chat.IsRoom(info.In.Name) || chat.IsGroup(info.In.Name)
	if !mayNameRoom {
		return 0
	}
	room, _ := m.chat.Find(uid, info.In)
	if info.Quiet && !room.Private { // only a private room announces its members
		return 0
	}
	return perEvent * room.Members
}

// pushReads tells devices of the unread counts that the entry just applied may have changed.
func (m *Machine) pushReads(out *Output) {
	o := &m.outcome
	if !m.feeds.anyReads || m.chat.Level() < chat.Rooms {
		return
	}
	caller := o.Reader
	if o.Message != nil {
		caller = o.Message.Author
	}
	for _, e := range o.Events {
		m.pushRead(e.Account, e.Conversation, out)
		if e.Account == caller {
			caller = 0
		}
	}
	m.pushRead(caller, o.Result.Conversation, out)
	for _, uid := range o.Joined {
		m.pushRead(uid, o.Result.Conversation, out)
	}
}

func (m *Machine) pushRead(uid chat.UID, id chat.ConversationID, out *Output) {
	for _, sub := range m.feeds.hub.Subs(uint64(uid)) {
		if s := m.feeds.find(sub); s.reads {
			state, _ := m.chat.Find(uid, chat.Where{ID: id})
			if state.Group && s.level < chat.Teams {
				continue
			}
			state.ID = id // and nothing else, of a private room that the account has left
			out.Pushes = append(out.Pushes, Push{Conn: s.conn, Sub: s.client, Pos: m.pos(m.applied), Read: &state})
		}
	}
}
