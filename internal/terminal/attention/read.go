// Package attention implements the terminal client's rules for when a message counts as read (read.go) and which unread
// indicators to show (indicators.go). It also reads the account's stars, closed conversations and saved messages
// (preferences.go). Line mode, parley tui and the one-shot commands all use it.
//
// The web app implements the same rules in chat/read_marks.js and chat/signs.js, and the test cases in package
// attentiontest cover all three clients. This package does no I/O and reads no clock: package cluster fetches its
// inputs from the servers.
package attention

import (
	"cmp"
	"maps"
	"time"

	"parley/core/chat"
	"parley/internal/terminal/event"
)

// A message counts as read once it has been on the screen while the user was present. A read mark is a single sequence
// number, so it stops before the first message that was not shown. This also preserves "mark as unread", whichever
// device it was done on.

// PresenceTimeout is how long the user is assumed to be present after a key press or click.
const PresenceTimeout = time.Minute

// Presence tracks whether the user is at the terminal. Line mode doesn't need it, because it advances read marks only
// on a key press.
type Presence struct {
	lastInput time.Time
	Blurred   bool // the terminal reported losing focus
}

// NoteInput records user activity, such as a key press.
func (p *Presence) NoteInput(now time.Time) { p.lastInput = now }

// IsPresent reports whether the terminal has focus and the user was recently active.
func (p Presence) IsPresent(now time.Time) bool {
	return !p.Blurred && now.Sub(p.lastInput).Abs() <= PresenceTimeout
}

// Place identifies a conversation or, if Root is not 0, one of its threads. Each has its own read mark.
type Place struct {
	Conversation chat.ConversationID
	Root         uint64
}

// Reader accumulates the messages shown to the user until the read marks are advanced. The zero value is ready to use.
type Reader struct {
	visits       map[Place]*ShownMessages
	shownReplies Replies
	// stoppedMarks holds, for each conversation, a read marker that could not advance past an unseen mention in a
	// thread.
	stoppedMarks map[chat.ConversationID]ReadStop
	// markedUnreadFrom holds the first message that the user has marked as unread since the last Take.
	markedUnreadFrom map[chat.ConversationID]uint64
}

// Replies is the set of replies that this process has shown. It is needed because a thread has no read mark for users
// who don't follow it.
type Replies map[event.MessageID]bool

// maxReplies limits how many shown replies a Reader remembers. The set is cleared when it reaches this size.
const maxReplies = 10000

// ShownMessages records which messages of one conversation or thread were shown.
type ShownMessages struct {
	shown map[uint64]bool
	// skipTo is the sequence number up to which the user chose to skip messages.
	skipTo       uint64
	previousStop ReadStop

	// Last is the highest sequence number that was shown or skipped. The read marker never advances beyond it.
	Last uint64
	// Here is the highest sequence number shown, not counting replies that were shown only in their thread. For a
	// script, the read marker moves to it even if earlier messages were not shown.
	Here uint64
}

// Batch is the result of Reader.Take: everything needed to advance the read marks.
type Batch struct {
	Visits  map[Place]*ShownMessages
	Replies Replies
}

// ReadStop describes a read mark that stopped before a message that was not shown.
type ReadStop struct {
	Place
	Name string // the conversation's name
	Seq  uint64
	// Left is an upper bound on the number of messages from Seq to the end of the conversation.
	Left uint64
	// Mention is set if the read marker stopped before a mention that appears only in a thread. It is the sequence
	// number of that thread's root message.
	Mention uint64
	// Clear is the position that the read marker would have reached if unseen mentions in threads had not stopped it.
	// It is set together with Mention.
	Clear uint64
}

func (r *Reader) findOrAddVisit(at Place) *ShownMessages {
	if r.visits == nil {
		r.visits = map[Place]*ShownMessages{}
	}
	if r.visits[at] == nil {
		r.visits[at] = &ShownMessages{shown: map[uint64]bool{}}
	}
	return r.visits[at]
}

func (r *Reader) recordShown(at Place, seq uint64, here bool) {
	v := r.findOrAddVisit(at)
	v.shown[seq] = true
	v.Last = max(v.Last, seq)
	if here {
		v.Here = max(v.Here, seq)
	}
}

func canBeUnread(e *event.Event) bool {
	return e.Kind == event.KindMessage && !e.Own() && e.Conversation != 0 && !e.Former
}

// Show records messages that were shown in their conversation.
func (r *Reader) Show(events ...event.Event) {
	for _, e := range events {
		if canBeUnread(&e) {
			r.recordShown(Place{Conversation: e.Conversation}, e.Seq, true)
		}
	}
}

// ShowInThread records replies that were shown in their thread. The conversation's read mark may then pass them too,
// which tells other devices that a mention was seen.
func (r *Reader) ShowInThread(events ...event.Event) {
	for _, e := range events {
		if !canBeUnread(&e) || e.Root() == 0 {
			continue
		}
		if r.shownReplies == nil {
			r.shownReplies = Replies{}
		}
		r.shownReplies[event.MessageID{Conversation: e.Conversation, Seq: e.Seq}] = true
		r.recordShown(Place{e.Conversation, e.Root()}, e.Seq, true)
		r.recordShown(Place{Conversation: e.Conversation}, e.Seq, false)
	}
}

// Skip records that the user skipped the messages up to seq. Mentions in threads are not skipped.
func (r *Reader) Skip(at Place, seq uint64) {
	v := r.findOrAddVisit(at)
	v.skipTo = max(v.skipTo, seq)
	v.Last = max(v.Last, seq)
}

// KeepUnread records that the user marked a conversation as unread, starting at a message. The servers can't reflect
// this while the read mark is already further back, as it is when it has stopped before a mention in a thread.
func (r *Reader) KeepUnread(from event.MessageID) {
	id := from.Conversation
	if r.markedUnreadFrom == nil {
		r.markedUnreadFrom = map[chat.ConversationID]uint64{}
	}
	r.markedUnreadFrom[id] = min(cmp.Or(r.markedUnreadFrom[id], from.Seq), from.Seq)
	if stop, found := r.stoppedMarks[id]; found {
		r.recordStop(stop)
	}
	if v := r.visits[Place{Conversation: id}]; v != nil {
		maps.DeleteFunc(v.shown, func(seq uint64, _ bool) bool { return seq >= from.Seq })
		v.skipTo = min(v.skipTo, from.Seq-1)
	}
}

// recordStop remembers a read marker that stopped before a mention. The user may have marked messages as unread since
// the stop was computed, so its target position is clamped to keep them unread.
func (r *Reader) recordStop(stop ReadStop) {
	if seq, found := r.markedUnreadFrom[stop.Conversation]; found {
		stop.Clear = min(stop.Clear, seq-1)
	}
	if r.stoppedMarks == nil {
		r.stoppedMarks = map[chat.ConversationID]ReadStop{}
	}
	r.stoppedMarks[stop.Conversation] = stop
}

// Retry makes the next batch reconsider a read mark that stopped before a mention, because an edit may have removed the
// mention.
func (r *Reader) Retry(id chat.ConversationID) {
	if _, found := r.stoppedMarks[id]; found {
		r.findOrAddVisit(Place{Conversation: id})
	}
}

// Replies returns the replies that were shown. The caller must not modify the set.
func (r *Reader) Replies() Replies { return r.shownReplies }

// IsDue reports whether any read mark may need to advance.
func (r *Reader) IsDue() bool { return len(r.visits) > 0 }

// Take returns what was shown since the last call. The batch is safe to read from another goroutine.
func (r *Reader) Take() Batch {
	b := Batch{Visits: r.visits}
	if !r.IsDue() {
		return b
	}
	b.Replies = maps.Clone(r.shownReplies)
	r.visits = nil
	r.markedUnreadFrom = nil
	if len(r.shownReplies) >= maxReplies {
		r.shownReplies = nil
	}
	for at, v := range b.Visits {
		if stop, found := r.stoppedMarks[at.Conversation]; found && at.Root == 0 {
			v.previousStop = stop
			v.Last = max(v.Last, stop.Clear)
		}
	}
	return b
}

// Done records the outcome of a batch: the places where read marks stopped early.
func (r *Reader) Done(b Batch, stops []ReadStop) {
	for at := range b.Visits {
		if at.Root == 0 {
			delete(r.stoppedMarks, at.Conversation)
		}
	}
	for _, stop := range stops {
		if stop.Mention != 0 {
			r.recordStop(stop)
		}
	}
}

// PutBack merges a batch that could not be sent back into the Reader.
func (r *Reader) PutBack(b Batch) {
	for at, old := range b.Visits {
		v := r.findOrAddVisit(at)
		maps.Copy(v.shown, old.shown)
		v.skipTo = max(v.skipTo, old.skipTo)
		v.Last = max(v.Last, old.Last)
		v.Here = max(v.Here, old.Here)
	}
}

// Printed returns the read marks for a script, which is assumed to have read everything that was printed.
func (b Batch) Printed() (event.ReadMarks, event.ThreadMarks) {
	marks := event.ReadMarks{}
	inThreads := event.ThreadMarks{}
	for at, v := range b.Visits {
		switch {
		case v.Here == 0:
		case at.Root == 0:
			marks[at.Conversation] = v.Here
		default:
			inThreads[event.MessageID{Conversation: at.Conversation, Seq: at.Root}] = v.Here
		}
	}
	return marks, inThreads
}

// AdvanceLimit returns how far a read mark at position read can advance without fetching history. Beyond that point, use
// FirstUnseen.
func (v *ShownMessages) AdvanceLimit(read uint64) uint64 {
	at := max(read, v.skipTo)
	// Resume from an earlier stop only if the read marker has not moved since.
	if v.previousStop.Seq == read+1 {
		at = max(at, v.previousStop.Clear)
	}
	for v.shown[at+1] {
		at++
	}
	return at
}

// FirstUnseen returns the first message in a page of history that the read mark must not pass, or 0 if there is none.
func (v *ShownMessages) FirstUnseen(page []event.Event) uint64 {
	for _, e := range page {
		mattersToReader := canBeUnread(&e) && !e.Unsent() && !e.Notice
		if mattersToReader && e.Seq <= v.Last && !v.shown[e.Seq] {
			return e.Seq
		}
	}
	return 0
}
