package check

import (
	"slices"

	"parley/core/chat"
	"parley/core/raft"
	"parley/sim/internal/coverage"
)

// More of the checker "feed": every member's feed gets each message of a room once, whether a device reads it or not. A room
// writes there exactly while few enough events wait.

// hasSpace says that rooms write into the feed of an account.
func (k *Checks) hasSpace(a *Account) bool {
	return a.length-a.cursor < uint64(min(roomQueue, (k.Ledger.Chat.Settings().MaxQueue+1)/2))
}

// fannedOut looks at the events of an entry, and demands that nothing waits for a feed that has space.
func (k *Checks) fannedOut(at raft.Index) {
	k.Looked(ofFeed)
	k.editTold(at)
	events := k.Ledger.outcome.Events
	for i, e := range events {
		if v := k.Rooms.conversation(e.Conversation); v != nil && !v.IsDirect() {
			k.roomEvent(at, v, &e, i > 0 && events[i-1].Kind == chat.JoinedEvent && e.Kind == chat.CatchUpEvent)
		}
		if a := k.Rooms.account(e.Account); a != nil {
			a.length = e.N
		}
	}
	for _, v := range k.Rooms.Conversations {
		if v.IsDirect() {
			continue
		}
		for _, m := range v.Members {
			switch {
			case m.until == 0 && (!m.announced || m.fed < v.Last()) && k.hasSpace(m.Account):
				k.fail(ofFeed, "after entry %d the feed of account %d has space, and lacks the join or a message: it has room %d up to %d of %d", at, m.UID, v.ID, m.fed, v.Last())
			case m.until == at && m.announced && k.Rooms.account(m.UID) != nil:
				k.fail(ofFeed, "entry %d takes account %d out of room %d, and does not tell it", at, m.UID, v.ID)
			}
		}
	}
}

// editTold demands an event of an edit for exactly those who may read the message, have space, and do not block it.
func (k *Checks) editTold(at raft.Index) {
	out := &k.Ledger.outcome
	if out.Edited == nil {
		return
	}
	v := k.Rooms.conversation(out.Edited.Conversation)
	for _, m := range v.Present() {
		due := m.Hidden < out.Edited.Seq && k.hasSpace(m.Account) && !(v.IsDirect() && m.Blocks[out.Edited.Author])
		if told := slices.ContainsFunc(out.Events, func(e chat.Event) bool { return e.Account == m.UID }); told != due {
			k.fail(ofFeed, "entry %d edits message %d of conversation %d; account %d is told: %t, is to be: %t", at, out.Edited.Seq, v.ID, m.UID, told, due)
		}
	}
}

// roomEvent follows an event. A catch-up that comes with its join, or with the leave, needs no space.
func (k *Checks) roomEvent(at raft.Index, v *Conversation, e *chat.Event, withJoin bool) {
	m := firstOf(v.Members, func(m *Member) bool { return m.UID == e.Account && (m.until == 0 || m.until == at) })
	if m == nil {
		k.fail(ofFeed, "entry %d gives account %d an event of room %d, of which it is no member", at, e.Account, v.ID)
		return
	}
	follows := m.announced
	switch e.Kind {
	case chat.JoinedEvent:
		k.markIf(m.since < at, coverage.RoomJoinDeferred)
		follows, m.announced = !m.announced && e.From == m.fed, true
	case chat.MessageEvent, chat.CatchUpEvent:
		k.markIf(e.Kind == chat.CatchUpEvent, coverage.RoomCatchUp)
		k.markIf(m.until != 0, coverage.RoomLeftBehind)
		follows, m.fed = follows && e.From == m.fed+1 && e.To == v.lastFor(m), e.To
	case chat.LeftEvent, chat.RemovedEvent:
		follows, m.announced = follows && m.until == at && m.fed == v.lastFor(m), false
	}
	switch {
	case !follows:
		k.fail(ofFeed, "entry %d gives account %d event %d of room %d, from %d to %d, which does not continue its feed", at, e.Account, e.N, v.ID, e.From, e.To)
	case m.until == 0 && !withJoin && !k.hasSpace(m.Account):
		k.fail(ofFeed, "entry %d gives account %d an event of room %d, though %d events wait", at, e.Account, v.ID, m.length-m.cursor)
	}
}
