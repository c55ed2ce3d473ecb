package chat

import "parley/core/checksum"

// What a room writes into the feeds of its members. A feed has each message once and in order: as an event of its own,
// or within a catch-up event.

func (s *State) sendToRoom(at Stamp, from *account, c *Send, out *Outcome) {
	r := s.room(Where{Name: c.To})
	switch out.Result.Code = s.refuseRoomSend(r, from, c); {
	case out.Result.Code != OK:
	case c.Placement != InThread && s.repliesOnly(from, r):
		out.Result = Result{Code: NotAllowed, Label: OwnersOnlyLabel}
	default:
		s.post(at, r, from, Message{Body: c.Body, ReplyTo: c.ReplyTo, Placement: c.Placement}, out)
		s.mention(at, r, from, out)
	}
}

func (s *State) refuseRoomSend(r *room, from *account, c *Send) Code {
	if r == nil || !r.readableBy(from) || (c.ToUID != 0 && c.ToUID != UID(r.thread.id)) {
		return NoSuchRoom
	}
	m := r.member(from)
	if m == nil {
		return NotMember
	}
	if code := s.refuseBody(c.Body); code != OK {
		return code
	}
	if c.ReplyTo != 0 && (c.ReplyTo < m.first() || c.ReplyTo > r.thread.last) {
		return NoSuchMessage
	}
	return OK
}

// write makes msg the next message of a conversation.
func (s *State) write(at Stamp, t *conversation, from *account, msg Message, out *Outcome) {
	t.last++
	s.chained = appendLink(s.chained[:0], t.chain, t.last, from.uid, msg.Body)
	t.chain = checksum.Of(s.chained).Bytes()
	s.place(t, at.Index, out)
	msg.Index = at.Index
	msg.Time = at.Time
	msg.Date = at.Date
	msg.Program = from.program
	msg.Conversation = t.id
	msg.Seq = t.last
	msg.Author = from.uid
	msg.Chain = t.chain
	out.Message = &out.said
	out.said = msg
	out.Effects = append(out.Effects, s.insertMessage(out.Message))
}

// post makes msg the room's next message, and tells the members.
func (s *State) post(at Stamp, r *room, from *account, msg Message, out *Outcome) {
	t := &r.thread
	s.write(at, t, from, msg, out)
	s.touchRoom(r)
	out.Result = Result{Conversation: t.id, Seq: t.last, Date: at.Date, Chain: t.chain, Sent: true}
	if m := r.member(from); m != nil { // an administrator need not be one
		m.wrote(s.sizes.KeptNumbers, t.last)
		s.touchMark(from, t.id)
	}
	e := r.event(at, MessageEvent, t.last, t.last)
	for _, m := range r.members {
		switch {
		case s.follows(m):
			s.tell(m.account, e, out)
		case m.deferred == 0:
			m.deferFrom(t.last)
			s.touchMembership(m)
		}
	}
}

func (r *room) event(at Stamp, kind EventKind, from, to uint64) Event {
	return Event{Kind: kind, Index: at.Index, Conversation: r.thread.id, From: from, To: to}
}

// feedOpen says whether rooms and edits may write into the feed of a. They leave at least half of a queue
// to direct messages.
func (s *State) feedOpen(a *account) bool {
	return a.queued() < min(uint64(s.sizes.RoomQueue), (s.queueLimit()+1)/2)
}

// follows says whether a member gets the room's next event at once.
func (s *State) follows(m *membership) bool { return m.deferred == 0 && s.feedOpen(m.account) }

// deferFrom sets m.deferred, and keeps the account's count.
func (m *membership) deferFrom(seq uint64) {
	if m.deferred != 0 {
		m.account.roomsDeferred--
	}
	m.deferred = seq
	if seq != 0 {
		m.account.roomsDeferred++
	}
}

func (s *State) tellJoined(at Stamp, m *membership, out *Outcome) {
	m.unannounced = true
	m.deferFrom(m.joined + 1)
	if s.feedOpen(m.account) {
		s.tellDeferred(at, m, out)
	}
}

// tellLeft cannot wait for space, as the membership ends. Inviting and removing somebody again and again still fills no
// queue: who was not told of the join is not told of its end.
func (s *State) tellLeft(at Stamp, m *membership, removed bool, out *Outcome) {
	if m.unannounced {
		return
	}
	s.tellDeferred(at, m, out)
	e := m.room.event(at, LeftEvent, m.room.thread.last, m.room.thread.last)
	if removed {
		e.Kind = RemovedEvent
	}
	s.tell(m.account, e, out)
}

func (s *State) tellRole(at Stamp, m *membership, out *Outcome) {
	e := m.room.event(at, MemberEvent, m.room.thread.last, m.room.thread.last)
	if m.owner {
		e.Kind = OwnerEvent
	}
	if s.follows(m) {
		s.tell(m.account, e, out)
	}
}

func (s *State) tellDeferred(at Stamp, m *membership, out *Outcome) {
	if m.deferred == 0 {
		return
	}
	if m.unannounced {
		s.tell(m.account, m.room.event(at, JoinedEvent, m.joined, m.joined), out)
	}
	if last := m.room.thread.last; m.deferred <= last {
		s.tell(m.account, m.room.event(at, CatchUpEvent, m.deferred, last), out)
	}
	m.unannounced = false
	m.deferFrom(0)
	s.touchMembership(m)
}

// catchUpRooms tells what rooms have deferred, as far as there is space.
func (s *State) catchUpRooms(at Stamp, a *account, out *Outcome) {
	for i := 0; a.roomsDeferred > 0 && s.feedOpen(a); i++ {
		s.tellDeferred(at, a.rooms[i], out)
	}
}
