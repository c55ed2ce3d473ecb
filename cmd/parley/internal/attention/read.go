// Package attention implements the terminal client's rules for when a message counts as read (read.go) and which unread
// indicators to show (signs.go). It also reads the account's stars, closed conversations and saved messages
// (choices.go). Line mode, parley tui and the one-shot commands all use it.
//
// The web app implements the same rules in chat/read_marks.js and chat/signs.js, and the test cases in package
// attentiontest cover all three clients. This package does no I/O and reads no clock: package cluster fetches its
// inputs from the servers.
package attention

import (
	"cmp"
	"maps"
	"time"

	"parley/cmd/parley/internal/event"
	"parley/core/chat"
)

// The rule: a message is read when it was on the screen, and a person was there. A read mark is one number, so it stops
// before the first message that was not shown. That also keeps a message unread that was marked so, on whichever
// device.

// PresentFor is how long after a key or a click a person is taken to be still there.
const PresentFor = time.Minute

// Presence is what a screen knows of the person at it. Line mode needs none, because it moves the marks only at a key.
type Presence struct {
	lastInput time.Time
	Blurred   bool // the terminal has reported that it has no focus
}

// NoteInput notes something that only a person does, such as pressing a key.
func (p *Presence) NoteInput(now time.Time) { p.lastInput = now }

// IsPresent reports whether somebody is looking.
func (p Presence) IsPresent(now time.Time) bool {
	return !p.Blurred && now.Sub(p.lastInput).Abs() <= PresentFor
}

// Place is a conversation, or its thread of message Root. Each has a read mark of its own.
type Place struct {
	Conversation chat.ConversationID
	Root         uint64
}

// Reader collects what a person was shown, until the read marks are moved. The zero value is ready.
type Reader struct {
	visits  map[Place]*Visit
	replies Replies
	paused  map[chat.ConversationID]Stop   // the marks that stand before a mention in a thread
	kept    map[chat.ConversationID]uint64 // the first message that was marked as unread since the last Take
}

// Replies are those that this run has shown. A thread has no read mark for those who do not follow it.
type Replies map[event.MessageID]bool

// mostReplies bounds Reader.replies. When it is reached, they are forgotten.
const mostReplies = 10000

// Visit is what was shown of one place.
type Visit struct {
	shown  map[uint64]bool
	skipTo uint64 // the person wants to pass all messages up to here
	resume Stop

	Last uint64 // the mark goes no further
	// Last, but for the replies that only their thread has shown. A script's mark goes here, whatever lies before
	Here uint64
}

// Batch is what a Reader hands over, to move the marks.
type Batch struct {
	Visits  map[Place]*Visit
	Replies Replies
}

// Stop says that a mark has stopped before a message that was not shown.
type Stop struct {
	Place
	Name    string // of the conversation
	Seq     uint64
	Left    uint64 // so many of the conversation's last messages reach back to it, at most
	Mention uint64 // if the message is a mention that only a thread shows: the root of that thread
	Clear   uint64 // then: nothing but such mentions keeps the mark from this number
}

func (r *Reader) visit(at Place) *Visit {
	if r.visits == nil {
		r.visits = map[Place]*Visit{}
	}
	if r.visits[at] == nil {
		r.visits[at] = &Visit{shown: map[uint64]bool{}}
	}
	return r.visits[at]
}

func (r *Reader) note(at Place, seq uint64, here bool) {
	v := r.visit(at)
	v.shown[seq] = true
	v.Last = max(v.Last, seq)
	if here {
		v.Here = max(v.Here, seq)
	}
}

func canBeUnread(e *event.Event) bool {
	return e.Kind == event.KindMessage && !e.Own() && e.Conversation != 0 && !e.Former
}

// Show notes messages that were shown as a part of their conversation.
func (r *Reader) Show(events ...event.Event) {
	for _, e := range events {
		if canBeUnread(&e) {
			r.note(Place{Conversation: e.Conversation}, e.Seq, true)
		}
	}
}

// ShowInThread notes replies that were shown as a part of their thread. The conversation's mark may pass them too,
// which tells other devices that a mention was seen.
func (r *Reader) ShowInThread(events ...event.Event) {
	for _, e := range events {
		if !canBeUnread(&e) || e.Root() == 0 {
			continue
		}
		if r.replies == nil {
			r.replies = Replies{}
		}
		r.replies[event.MessageID{Conversation: e.Conversation, Seq: e.Seq}] = true
		r.note(Place{e.Conversation, e.Root()}, e.Seq, true)
		r.note(Place{Conversation: e.Conversation}, e.Seq, false)
	}
}

// Skip notes that the person has passed over the messages up to seq. That does not pass a mention in a thread.
func (r *Reader) Skip(at Place, seq uint64) {
	v := r.visit(at)
	v.skipTo = max(v.skipTo, seq)
	v.Last = max(v.Last, seq)
}

// KeepUnread notes that the person has marked a conversation as unread from a message on. The servers cannot tell of
// that while the mark stands further back, as it does before a mention in a thread.
func (r *Reader) KeepUnread(from event.MessageID) {
	id := from.Conversation
	if r.kept == nil {
		r.kept = map[chat.ConversationID]uint64{}
	}
	r.kept[id] = min(cmp.Or(r.kept[id], from.Seq), from.Seq)
	if stop, found := r.paused[id]; found {
		r.pause(stop)
	}
	if v := r.visits[Place{Conversation: id}]; v != nil {
		maps.DeleteFunc(v.shown, func(seq uint64, _ bool) bool { return seq >= from.Seq })
		v.skipTo = min(v.skipTo, from.Seq-1)
	}
}

// pause notes a mark that stands before a mention. The stop may be from a batch that is older than KeepUnread.
func (r *Reader) pause(stop Stop) {
	if seq, found := r.kept[stop.Conversation]; found {
		stop.Clear = min(stop.Clear, seq-1)
	}
	if r.paused == nil {
		r.paused = map[chat.ConversationID]Stop{}
	}
	r.paused[stop.Conversation] = stop
}

// Retry has a mark try again that stands before a mention, which an edit may have removed.
func (r *Reader) Retry(id chat.ConversationID) {
	if _, found := r.paused[id]; found {
		r.visit(Place{Conversation: id})
	}
}

// Replies gives those that were shown. The caller must not change them.
func (r *Reader) Replies() Replies { return r.replies }

// IsDue reports whether a mark may have to move.
func (r *Reader) IsDue() bool { return len(r.visits) > 0 }

// Take hands over what was shown since the last call. Another goroutine may read it.
func (r *Reader) Take() Batch {
	b := Batch{Visits: r.visits}
	if !r.IsDue() {
		return b
	}
	b.Replies = maps.Clone(r.replies)
	r.visits = nil
	r.kept = nil
	if len(r.replies) >= mostReplies {
		r.replies = nil
	}
	for at, v := range b.Visits {
		if stop, found := r.paused[at.Conversation]; found && at.Root == 0 {
			v.resume = stop
			v.Last = max(v.Last, stop.Clear)
		}
	}
	return b
}

// Done takes the outcome of a batch.
func (r *Reader) Done(b Batch, stops []Stop) {
	for at := range b.Visits {
		if at.Root == 0 {
			delete(r.paused, at.Conversation)
		}
	}
	for _, stop := range stops {
		if stop.Mention != 0 {
			r.pause(stop)
		}
	}
}

// PutBack takes a batch again that has not reached the servers.
func (r *Reader) PutBack(b Batch) {
	for at, old := range b.Visits {
		v := r.visit(at)
		maps.Copy(v.shown, old.shown)
		v.skipTo = max(v.skipTo, old.skipTo)
		v.Last = max(v.Last, old.Last)
		v.Here = max(v.Here, old.Here)
	}
}

// Printed gives the marks for a script, which has read whatever was printed.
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

// Passes says how far a mark that stands at read may go without a look at the history. Behind that,
// FirstUnseen decides.
func (v *Visit) Passes(read uint64) uint64 {
	at := max(read, v.skipTo)
	if v.resume.Seq == read+1 { // else somebody has moved the mark since
		at = max(at, v.resume.Clear)
	}
	for v.shown[at+1] {
		at++
	}
	return at
}

// FirstUnseen finds the message of a page of the place's history that the mark must not pass; 0: there is none.
func (v *Visit) FirstUnseen(page []event.Event) uint64 {
	for _, e := range page {
		mattersToReader := canBeUnread(&e) && !e.Unsent() && !e.Notice
		if mattersToReader && e.Seq <= v.Last && !v.shown[e.Seq] {
			return e.Seq
		}
	}
	return 0
}
