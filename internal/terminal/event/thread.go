package event

import "parley/core/chat"

// Root returns the root of the thread that the message is a reply in, or 0 if it is not in a thread.
func (e *Event) Root() uint64 {
	if e.Placement == chat.InConversation {
		return 0
	}
	return e.ReplyTo
}

// SetReplyTo records that this message replies to quoted, which is either the quoted message or the root of its thread.
func (e *Event) SetReplyTo(quoted *Event) {
	e.Quote = quoted.AsQuote()
	e.QuotedUID = quoted.From
	switch {
	case e.Own():
	case e.Root() == 0:
		e.QuotesMe = e.InRoom() && quoted.Own() && !quoted.Notice
		e.Mention = e.Mention || e.QuotesMe
	case quoted.Activity != nil:
		e.Followed = quoted.Activity.Following
	default: // the root has no activity yet, so only its author follows it
		e.Followed = quoted.Own()
	}
}

// MessageID identifies a message by conversation ID and sequence number, as commands and live changes do.
type MessageID struct {
	Conversation chat.ConversationID
	Seq          uint64
}

// ThreadMarks maps each thread's root to the last reply that the user has been shown or has read.
type ThreadMarks map[MessageID]uint64

// With advances the marks to the other users' replies in events, and returns the map. m may be nil.
func (m ThreadMarks) With(events ...Event) ThreadMarks {
	if m == nil {
		m = ThreadMarks{}
	}
	for _, e := range events {
		if e.Kind == KindMessage && e.Root() != 0 && !e.Own() && !e.Former {
			root := MessageID{e.Conversation, e.Root()}
			m[root] = max(m[root], e.Seq)
		}
	}
	return m
}

// MarksOf returns the read marks of the threads with the given roots. Each root must have an Activity.
func MarksOf(roots []Event) ThreadMarks {
	m := ThreadMarks{}
	for _, e := range roots {
		m[MessageID{e.Conversation, e.Seq}] = e.Activity.Read
	}
	return m
}

// Unread reports whether a message is a reply in one of these threads and comes after that thread's read marker.
func (m ThreadMarks) Unread(e *Event) bool {
	mark, found := m[MessageID{e.Conversation, e.Root()}]
	return found && e.Seq > mark
}
