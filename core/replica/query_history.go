package replica

import (
	"parley/core/chat"
	"parley/core/row"
	"parley/core/session"
)

// History asks for a page of messages from a conversation. With names the other account of a direct conversation,
// unless Members is non-zero and gives both user IDs.
//
// If Before is non-zero, the page contains the Limit messages before it. Otherwise, if Latest is set, it contains the
// last Limit messages. Otherwise it starts at After+1.
type History struct {
	With    string
	Members [2]chat.UID
	After   uint64
	Before  uint64
	Latest  bool
	Limit   int

	// Conversation is an alternative to With. With may also name a room ("#room") or a group.
	Conversation chat.ConversationID

	// Root limits the page to the replies in this message's thread, preceded by the message itself if the account may
	// read it. With Root or WithoutReplies, sequence numbers have gaps, and Thread.More reports whether there is
	// another page.
	Root           uint64
	WithoutReplies bool // omit replies that appear only in their threads

	// AllReactors lists all users of each reaction instead of the first chat.MaxShownReactors. It sets Limit to 1.
	AllReactors bool
}

func (q History) price(m *Machine) (messages, bytes int) {
	n := int(m.pageLimit(q))
	return min(n, m.cfg.Limits.LoadingPerUser), n * m.maxMessageBytes()
}

func (q History) answer(m *Machine, a asking) {
	if q.Conversation != 0 || chat.IsRoom(q.With) || chat.IsGroup(q.With) {
		m.roomHistory(a.fetch, a.call, q, a.uid, a.out)
		return
	}
	m.directHistory(a.fetch, a.call, q, a.uid, a.out)
}

// roomHistory starts handling a History that names a room, a group or a conversation ID.
func (m *Machine) roomHistory(f fetch, c *Call, q History, uid chat.UID, out *Output) {
	in, code := m.chat.Find(uid, chat.Where{Name: q.With, ID: q.Conversation})
	switch {
	case code == chat.NoSuchMessage: // a group that has no messages yet
		m.fetchPage(f, c, q, &Thread{}, out)
	case code != chat.OK && q.Conversation == 0:
		m.rejectQuery(c, code, out)
	case code != chat.OK:
		// A client that catches up after losing access to the conversation gets an empty page.
		m.fetchPage(f, c, q, &Thread{Conversation: q.Conversation}, out)
	case in.Partner != 0:
		q.Members, _ = m.chat.Members(in.ID)
		m.directHistory(f, c, q, uid, out)
	default:
		q.After = max(q.After, in.First-1)
		m.fetchPage(f, c, q, &Thread{Conversation: in.ID, Room: in.Name, First: in.First, Last: in.Last}, out)
	}
}

// directHistory starts handling a History for a direct conversation.
func (m *Machine) directHistory(f fetch, c *Call, q History, uid chat.UID, out *Output) {
	members := q.Members
	if members == ([2]chat.UID{}) {
		other, ok := m.chat.Lookup(q.With)
		if !ok || !m.chat.Sees(uid, other) {
			m.rejectQuery(c, chat.NoSuchUser, out)
			return
		}
		members = [2]chat.UID{min(uid, other), max(uid, other)}
	}
	if members[0] != uid && members[1] != uid {
		m.rejectQuery(c, chat.NotMember, out)
		return
	}
	id, last, _ := m.chat.Conversation(members[0], members[1])
	t := &Thread{Conversation: id, Members: members, Names: m.names(members), Last: last}
	// Only the second member can be an account that reuses an earlier name, because such an account is newer than the
	// viewer.
	t.Namesake = m.chat.NamesakeDeletionDate(uid, members[1])
	if m.chat.IsGuest(uid) && !(m.chat.Sees(uid, members[0]) && m.chat.Sees(uid, members[1])) {
		m.rejectQuery(c, chat.NoSuchUser, out)
		return
	}
	if erased := m.chat.Erasure().ErasedThrough(id); erased > 0 {
		t.First = erased + 1
		q.After = max(q.After, erased)
	}
	m.fetchPage(f, c, q, t, out)
}

// fetchPage fetches the messages of a conversation that a History query asks for. The selection is fixed here, at the
// current applied index.
func (m *Machine) fetchPage(f fetch, c *Call, q History, t *Thread, out *Output) {
	if q.skipsMessages() {
		m.pageWithGaps(f, c, q, t, out)
		return
	}
	id := t.Conversation
	last := t.Last
	r := Reply{Class: session.Applied, Pos: m.pos(m.applied), Thread: t}
	from, to := q.span(last, m.pageLimit(q))
	from = max(from, t.First)
	if from > to {
		m.reply(c, r, out)
		return
	}
	r.Conn = c.Conn
	r.ID = c.ID
	call := *c
	f.call = &call
	f.reply = &r
	f.places = m.chat.Places(id, from, to)
	if stored := to - uint64(len(f.places)); stored >= from {
		f.from, f.to = from, stored
		m.fetch(f, []row.Range{chat.ThreadRange(id, from, stored)}, out)
		return
	}
	m.fetchMessages(f, f.places, out)
}

func (m *Machine) pageLimit(q History) uint64 {
	if q.AllReactors {
		return 1
	}
	return uint64(clampPage(q.Limit, 50, m.chat.Settings().PageMessages))
}

// span returns the sequence numbers that the query asks for, given the conversation's last sequence number. The
// range is empty if from > to.
func (q History) span(last, limit uint64) (from, to uint64) {
	switch {
	case q.Before != 0:
		to = min(last, q.Before-1)
	case q.Latest:
		to = last
	default:
		if q.After >= last {
			return 1, 0
		}
		return q.After + 1, min(last, q.After+limit)
	}
	if to < limit {
		return 1, to
	}
	return to - limit + 1, to
}
