package chat

import "parley/core/checksum"

// This file writes room events to the members' feeds. A feed covers each message exactly once and in order, either with
// its own event or as part of a catch-up event.

func (s *State) sendToRoom(at Stamp, from *account, c *Send, out *Outcome) {
	r := s.rooms.find(Where{Name: c.To})
	switch out.Result.Code = s.refuseRoomSend(r, from, c); {
	case out.Result.Code != OK:
	case c.Placement != InThread && s.rooms.mayOnlyReply(from, r):
		out.Result = Result{Code: NotAllowed, Label: OwnersOnlyLabel}
	default:
		s.postToRoom(at, r, from, Message{Body: c.Body, ReplyTo: c.ReplyTo, Placement: c.Placement}, out)
		s.recordMentions(at, r, from, out)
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
	if c.ReplyTo != 0 && (c.ReplyTo < m.firstReadableSeq() || c.ReplyTo > r.thread.last) {
		return NoSuchMessage
	}
	return OK
}

// appendMessage appends msg to a conversation, assigning its sequence number and extending the hash chain.
func (s *State) appendMessage(at Stamp, t *conversation, from *account, msg Message, out *Outcome) {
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

// postToRoom appends a message to a room. It adds an event to each member's feed, or defers that event if the feed is
// too full.
func (s *State) postToRoom(at Stamp, r *room, from *account, msg Message, out *Outcome) {
	t := &r.thread
	s.appendMessage(at, t, from, msg, out)
	s.rooms.touch(r)
	out.Result = Result{Conversation: t.id, Seq: t.last, Date: at.Date, Chain: t.chain, Sent: true}
	if m := r.member(from); m != nil { // an administrator or webhook can post without being a member
		m.recordOwnMessages(s.sizes.KeptNumbers, t.last)
		s.touchReadMarker(from, t.id)
		s.rooms.clearOnlyNoticesRead(m)
	}
	e := r.event(at, MessageEvent, t.last, t.last)
	for _, m := range r.members {
		switch {
		case s.receivesLiveEvents(m):
			s.tell(m.account, e, out)
		case m.firstDeferredSeq == 0:
			m.deferEventsFrom(t.last)
			s.rooms.touchMembership(m)
		}
	}
}

func (r *room) event(at Stamp, kind EventKind, from, to uint64) Event {
	return Event{Kind: kind, Index: at.Index, Conversation: r.thread.id, From: from, To: to}
}

// feedHasSpace reports whether an account's event feed has space for room and edit events. Those may use at most half
// of the queue, which leaves the rest for direct messages.
func (s *State) feedHasSpace(a *account) bool {
	return a.queued() < min(uint64(s.sizes.RoomQueue), (s.queueLimit()+1)/2)
}

// receivesLiveEvents reports whether a member receives the room's next event immediately, instead of in a later
// catch-up.
func (s *State) receivesLiveEvents(m *membership) bool {
	return m.firstDeferredSeq == 0 && s.feedHasSpace(m.account)
}

// deferEventsFrom records that the room's events from message seq on are held back from the member's feed, or that none
// are if seq is 0. It also updates the account's count of rooms with held-back events.
func (m *membership) deferEventsFrom(seq uint64) {
	if m.firstDeferredSeq != 0 {
		m.account.roomsDeferred--
	}
	m.firstDeferredSeq = seq
	if seq != 0 {
		m.account.roomsDeferred++
	}
}

func (s *State) emitJoined(at Stamp, m *membership, out *Outcome) {
	m.joinEventPending = true
	m.deferEventsFrom(m.joinedAtSeq + 1)
	if s.feedHasSpace(m.account) {
		s.emitDeferred(at, m, out)
	}
}

// emitLeft adds the event for the end of a membership. It ignores the queue limit, because there will be no membership
// to defer the event on. Repeatedly inviting and removing a user still cannot fill the queue, because no event is added
// if the join was never announced.
func (s *State) emitLeft(at Stamp, m *membership, removed bool, out *Outcome) {
	if m.joinEventPending {
		return
	}
	s.emitDeferred(at, m, out)
	e := m.room.event(at, LeftEvent, m.room.thread.last, m.room.thread.last)
	if removed {
		e.Kind = RemovedEvent
	}
	s.tell(m.account, e, out)
}

func (s *State) emitRoleChange(at Stamp, m *membership, out *Outcome) {
	e := m.room.event(at, MemberEvent, m.room.thread.last, m.room.thread.last)
	if m.owner {
		e.Kind = OwnerEvent
	}
	if s.receivesLiveEvents(m) {
		s.tell(m.account, e, out)
	}
}

func (s *State) emitDeferred(at Stamp, m *membership, out *Outcome) {
	if m.firstDeferredSeq == 0 {
		return
	}
	if m.joinEventPending {
		s.tell(m.account, m.room.event(at, JoinedEvent, m.joinedAtSeq, m.joinedAtSeq), out)
	}
	if last := m.room.thread.last; m.firstDeferredSeq <= last {
		s.tell(m.account, m.room.event(at, CatchUpEvent, m.firstDeferredSeq, last), out)
	}
	m.joinEventPending = false
	m.deferEventsFrom(0)
	s.rooms.touchMembership(m)
}

// catchUpRooms adds an account's deferred room events to its feed while there is space.
func (s *State) catchUpRooms(at Stamp, a *account, out *Outcome) {
	for i := 0; a.roomsDeferred > 0 && s.feedHasSpace(a); i++ {
		s.emitDeferred(at, a.rooms[i], out)
	}
}
