package replica

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/session"
)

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

// maxListing is how many lines a Listing has at most.
const maxListing = 1000

// size is about how many bytes a Listing has.
func (l *Listing) size() int {
	n := perName * len(l.Members)
	for i := range l.Conversations {
		n += perMessage + len(l.Conversations[i].Topic)
	}
	return n
}

// NeedsRooms says whether a command or a query needs feature level chat.Rooms.
func NeedsRooms(cmd chat.Command, q Query) bool {
	switch q := q.(type) {
	case ListConversations, ListRooms, ListMembers:
		return true
	case History:
		return q.Conversation != 0 || chat.IsRoom(q.With)
	}
	if send, ok := cmd.(chat.Send); ok {
		return chat.IsRoom(send.To)
	}
	return chat.LevelOf(cmd) == chat.Rooms
}

// refuseReading answers a query or a MarkRead while rooms are not in force. These do not raise the level: that cannot be
// undone, and programs give them in the background.
func (m *Machine) refuseReading(c *Call, out *Output) {
	why := m.whoIsBehind(chat.Rooms)
	if why == "" && max(m.cfg.Level, m.levels.asked) >= chat.Rooms {
		if m.leads() {
			m.refuseFor(c, Busy, busyAfter, out)
		} else { // the leader may have heard less: then the level does not come, and it says who is missing
			m.redirect(c, out)
		}
		return
	}
	why = cmp.Or(why, "this cluster has no rooms and read marks yet: run parleyd upgrade on one of its servers")
	m.reply(c, Reply{Class: session.NotApplied, Code: string(OlderServer), Pos: m.pos(m.applied), Why: why}, out)
}

// readRooms answers a query that needs rooms.
func (m *Machine) readRooms(f fetch, c *Call, uid chat.UID, out *Output) {
	if m.chat.Level() < chat.Rooms {
		m.refuseReading(c, out)
		return
	}
	if q, ok := c.Query.(History); ok {
		m.roomHistory(f, c, q, uid, out)
		return
	}
	l, code := m.listing(c.Query, uid)
	if code != chat.OK {
		m.rejectQuery(c, code, out)
		return
	}
	m.charge(&m.turns.people[f.place], reading, time.Duration(l.size())*costOfReading)
	m.reply(c, Reply{Class: session.Applied, Pos: m.pos(m.applied), Listing: &l}, out)
}

func (m *Machine) listing(q Query, uid chat.UID) (l Listing, code chat.Code) {
	l.Conversations = make([]chat.Summary, 1)
	switch q := q.(type) {
	case ListConversations:
		if q.Only != (chat.Where{}) {
			l.Conversations[0], code = m.chat.Find(uid, q.Only)
		} else {
			l.Conversations, l.More = m.chat.Conversations(uid, q.After, clampPage(q.Limit, maxListing, maxListing))
		}
	case ListRooms:
		l.Conversations, l.More = m.chat.ListRooms(uid, q.After, clampPage(q.Limit, maxListing, maxListing))
	case ListMembers:
		l.Conversations[0], l.Members, code = m.chat.RoomMembers(uid, q.Room)
	}
	return l, code
}

// roomHistory begins to answer a History that names a room or an id.
func (m *Machine) roomHistory(f fetch, c *Call, q History, uid chat.UID, out *Output) {
	in, code := m.chat.Find(uid, chat.Where{Name: q.With, ID: q.Conversation})
	switch {
	case code != chat.OK && q.Conversation == 0:
		m.rejectQuery(c, code, out)
	case code != chat.OK: // a catch-up that comes too late is empty
		m.page(f, c, q, &Thread{Conversation: q.Conversation}, out)
	case in.Partner != 0:
		q.Members, _ = m.chat.Members(in.ID)
		m.thread(f, c, q, uid, out)
	default:
		q.After = max(q.After, in.First-1)
		m.page(f, c, q, &Thread{Conversation: in.ID, Room: in.Name, First: in.First, Last: in.Last}, out)
	}
}

// perEvent is how many bytes of an entry one event of a room counts for, when work is shared out and saves are sized.
const perEvent = 16

// fanOut is what a command counts for beside its own bytes.
func (m *Machine) fanOut(uid chat.UID, cmd chat.Command) int {
	var in chat.Where
	switch c := cmd.(type) {
	case chat.Send:
		in.Name = c.To
	case chat.Edit:
		in = c.In
	case chat.Unsend:
		in = c.In
	case chat.ChangeRoom:
		if c.Op == chat.SetTopic {
			in = c.Room
		}
	}
	if in.ID == 0 && !chat.IsRoom(in.Name) {
		return 0
	}
	room, _ := m.chat.Find(uid, in)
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
		if m.pushRead(e.Account, e.Conversation, out); e.Account == caller {
			caller = 0
		}
	}
	m.pushRead(caller, o.Result.Conversation, out)
}

func (m *Machine) pushRead(uid chat.UID, id chat.ConversationID, out *Output) {
	for _, sub := range m.feeds.hub.Subs(uint64(uid)) {
		if s := m.feeds.find(sub); s.reads {
			state, _ := m.chat.Find(uid, chat.Where{ID: id})
			state.ID = id // and nothing else, of a private room that the account has left
			out.Pushes = append(out.Pushes, Push{Conn: s.conn, Sub: s.client, Pos: m.pos(m.applied), Read: &state})
		}
	}
}

// asDirectMessage is the event of a room or an edit for a device that knows neither. Such a device ends its stream at an
// unknown kind, and takes a missing number for a gap.
func (m *Machine) asDirectMessage(p Push) Push {
	e := p.Event
	from, name := chat.UID(e.Conversation), cmp.Or(p.Room, "system") // no account has a conversation's id, or such a name
	msg := chat.Message{Index: e.Index, Seq: e.N, Author: from, Date: m.date,
		Body: m.inWords(&p) + " [upgrade parley to use rooms and edits]"}
	if p.Message != nil {
		msg.Time, msg.Date = p.Message.Time, p.Message.Date
		if p.Message.Author == e.Account { // else a program that answers each message would answer itself
			msg.Author = e.Account
		}
	}
	old := Push{
		Event: chat.Event{Account: e.Account, N: e.N, Kind: chat.MessageEvent, Index: e.Index, From: e.N, To: e.N},
		Pos:   p.Pos, Message: &msg, Members: [2]chat.UID{from, e.Account}, Names: [2]string{name, m.chat.ShownName(e.Account)},
	}
	if from > e.Account {
		slices.Reverse(old.Members[:])
		slices.Reverse(old.Names[:])
	}
	return old
}

func (m *Machine) inWords(p *Push) string {
	switch e := p.Event; e.Kind {
	case chat.CatchUpEvent:
		return fmt.Sprintf("you missed messages %d to %d", e.From, e.To)
	case chat.JoinedEvent:
		return "you are a member now"
	case chat.LeftEvent, chat.RemovedEvent:
		return "you are no longer a member"
	case chat.OwnerEvent:
		return "you are an owner now"
	case chat.MemberEvent:
		return "you are no longer an owner"
	}
	msg, author := p.Message, m.chat.ShownName(p.Message.Author)
	switch {
	case msg.Unsent():
		return author + " took back a message"
	case p.Event.Kind == chat.EditEvent:
		return author + " edited a message: " + msg.Body
	case msg.Notice:
		return author + " " + msg.Body
	}
	return author + ": " + msg.Body
}
