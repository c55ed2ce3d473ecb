package chatmodel

import (
	"slices"
	"sort"

	"parley/core/chat"
	"parley/sim/internal/coverage"
)

// feed holds all of an account's events, including those that servers have dropped.
type feed struct {
	events []chat.Event
	cursor versioned[uint64] // the last event that any device has acknowledged
	// dropped is the number of the last event that servers have discarded. They keep only later events.
	dropped versioned[uint64]
}

// Waiting counts the events that no device has acknowledged.
func (f *feed) Waiting() uint64 { return uint64(len(f.events)) - f.cursor.now() }

// Length returns the number of the last event at a log position.
func (f *feed) Length(pos uint64) uint64 {
	return uint64(sort.Search(len(f.events), func(i int) bool { return f.events[i].Index > pos }))
}

// hasFeedSpace reports whether the account's backlog is short enough to accept room and edit events.
func (m *Model) hasFeedSpace(a *Account) bool {
	return a.Waiting() < uint64(m.sizes.RoomQueue) && 2*a.Waiting() < uint64(m.settings.maxQueue)
}

func (member *Membership) isFeedUpToDate() bool {
	return member.hasJoinEvent && member.lastSeqInFeed == member.Conversation.Last()
}

func (m *Model) addEvent(a *Account, v *Conversation, kind chat.EventKind, from, to uint64) {
	e := chat.Event{Kind: kind, Conversation: v.ID, From: from, To: to}
	if kind == chat.EditEvent {
		e.Said = v.Messages[from-1].Index
		e.NewMention = a.IsIntegration() && slices.Contains(m.expected.newlyMentioned, a)
		e.Date = valueIf(a.IsIntegration(), m.stamp.Date)
		m.markIf(e.NewMention, coverage.MentionAddedByEdit)
	}
	m.appendEvent(a, e)
}

func (m *Model) appendEvent(a *Account, e chat.Event) {
	e.Account = a.UID
	e.N = uint64(len(a.events)) + 1
	e.Index = m.stamp.Index
	a.events = append(a.events, e)
	m.expected.events = append(m.expected.events, e)
}

// queueLimit returns how much of the recipient's queue a direct message in v may use. v is nil for the first message.
func (m *Model) queueLimit(v *Conversation, to *Account) uint64 {
	places := uint64(m.settings.maxQueue)
	if v == nil {
		return places
	}
	undelivered := v.Last() - v.Member(to, Now).delivered
	share := max(places/2, 1000)
	if undelivered > places/1000 {
		places -= places / 10
	}
	if m.settings.sendRate != 0 && undelivered >= share {
		return min(places, share)
	}
	return places
}

// addDirectEvents adds an event for the last message to both accounts' feeds. The sender's event is deferred if their
// queue is full, and the recipient's is dropped if they block the sender.
func (m *Model) addDirectEvents(v *Conversation, by, to *Account) {
	seq := v.Last()
	author := v.Member(by, Now)
	if author.delivered == seq-1 {
		author.delivered = seq
	}
	if by.Waiting() < uint64(m.settings.maxQueue) {
		author.lastSeqInFeed = seq
		m.addEvent(by, v, chat.MessageEvent, seq, seq)
	}
	if to == by {
		return
	}
	v.Member(to, Now).lastSeqInFeed = seq
	if !to.Blocks(by, Now) {
		m.addEvent(to, v, chat.MessageEvent, seq, seq)
	}
}

// addEditEvents adds an edit event for each member who may read the message. It skips members whose backlog is long,
// room members who have deferred events, and a direct conversation's member who blocks the author. A moderator's
// removal is reported despite a block.
func (m *Model) addEditEvents(v *Conversation, by *Account, msg *Message) {
	for _, member := range v.Members {
		a := member.Account
		due := member.isFeedUpToDate() && msg.Seq >= v.FirstReadableSeq(a, Now)
		if v.IsDirect() {
			due = a.Exists() && (!a.Blocks(by, Now) || msg.At(Now).RemovedBy != "")
		}
		if due && m.hasFeedSpace(a) {
			m.addEvent(a, v, chat.EditEvent, msg.Seq, msg.Seq)
		}
	}
}

// addDeferredEvents adds the join event and the catch-up event that a member's feed is missing.
func (m *Model) addDeferredEvents(member *Membership) {
	a := member.Account
	v := member.Conversation
	if !member.hasJoinEvent {
		if member.since < m.stamp.Index {
			m.observer.RecordMark(coverage.RoomJoinDeferred)
		}
		m.addEvent(a, v, chat.JoinedEvent, member.Joined, member.Joined)
	}
	if member.lastSeqInFeed < v.Last() {
		if !v.IsDirect() {
			m.observer.RecordMark(coverage.RoomCatchUp)
		}
		m.addEvent(a, v, chat.CatchUpEvent, member.lastSeqInFeed+1, v.Last())
	}
	member.hasJoinEvent = true
	member.lastSeqInFeed = v.Last()
}

// addAllDeferredEvents adds deferred events while the feed has space: direct conversations before rooms, and oldest first.
func (m *Model) addAllDeferredEvents(a *Account) {
	for _, v := range a.directConversations {
		if a.Waiting() < uint64(m.settings.maxQueue) {
			m.addDeferredEvents(v.Member(a, Now))
		}
	}
	for _, member := range a.rooms {
		if m.hasFeedSpace(a) {
			m.addDeferredEvents(member)
		}
	}
}

// applyAcks applies acknowledgements, capped at the last event or message that exists. It ignores devices that have
// since been closed, fenced or signed in again.
func (m *Model) applyAcks(c chat.Heard) {
	for _, item := range c.Items {
		d := m.Device(item.Device)
		if !d.MayRead(Now) || d.login.now().epoch != item.Epoch {
			continue
		}
		a := d.Account
		for _, mark := range item.Marks {
			if v := m.Conversation(mark.Conversation); v.readableBy(a, Now) && v.IsDirect() {
				member := v.Member(a, Now)
				member.delivered = max(member.delivered, min(mark.Seq, v.Last()))
			}
		}
		if n := min(item.Cursor, a.Length(Now)); n > m.cursorOf(d, Now) {
			d.cursor.set(m.stamp.Index, n)
			a.cursor.set(m.stamp.Index, max(n, a.cursor.now()))
			m.dropAcknowledged(a)
			m.addAllDeferredEvents(a)
		}
		m.renewLease(d)
	}
}

// dropAcknowledged drops the feed events that all of an account's open devices have acknowledged, in steps of several
// 16-event blocks. From feature level Upkeep on, accounts are staggered by up to one step.
func (m *Model) dropAcknowledged(a *Account) {
	all := a.cursor.now()
	step := 16 * uint64(m.sizes.TrimmedBlocks)
	for _, d := range a.Devices {
		all = min(all, m.cursorOf(d, Now))
	}
	all -= min(all, uint64(a.UID)%(step-1))
	a.dropped.set(m.stamp.Index, max(all/step*step, a.dropped.now()))
}

// Stored checks an event that a server is about to store.
func (m *Model) Stored(server string, e *chat.Event) {
	if want := m.Event(e.Account, e.N); want == nil || *want != *e {
		m.reportWrongEvent(server+" stored a feed event that the log did not produce", e, want)
	}
}

// Event returns event n of an account's feed, or nil.
func (m *Model) Event(uid chat.UID, n uint64) *chat.Event {
	if a := m.Account(uid); a != nil && n-1 < uint64(len(a.events)) {
		return &a.events[n-1]
	}
	return nil
}

func (m *Model) reportWrongEvent(rule string, got, want *chat.Event) {
	diff := textDifference(m.eventText(got), "no event with that number")
	cause := got.Index
	if want != nil {
		diff = knownDifference(got, want, m.eventText(got), m.eventText(want))
		cause = want.Index
	}
	m.mismatch(ofFeed, rule, diff, "entry", m.entryText(cause), "feed", m.feedText(got.Account))
}
