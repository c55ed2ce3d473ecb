package event

import "parley/core/chat"

// Root is the first message of the thread that the event's message is a reply in; 0: it is none.
func (e *Event) Root() uint64 {
	if e.Placement == chat.InConversation {
		return 0
	}
	return e.ReplyTo
}

// Answers notes the message that a reply quotes, or that its thread begins with.
func (e *Event) Answers(quoted *Event) {
	e.Quote = quoted.AsQuote()
	e.QuotedUID = quoted.From
	switch {
	case e.Own():
	case e.Root() == 0:
		e.QuotesMe = e.InRoom() && quoted.Own() && !quoted.Notice
		e.Mention = e.Mention || e.QuotesMe
	case quoted.Activity != nil:
		e.Followed = quoted.Activity.Following
	default: // the root has only just come, and its author follows
		e.Followed = quoted.Own()
	}
}

// MessageID names a message by the id of its conversation, as commands and live changes do.
type MessageID struct {
	Conversation chat.ConversationID
	Seq          uint64
}

// ThreadMarks holds, by root, the last reply of each thread that somebody was shown, or has read.
type ThreadMarks map[MessageID]uint64

// With moves the marks to the replies that others wrote among the events. m may be nil.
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

// MarksOf gives the read marks of the threads that begin with these messages, each of which has an activity.
func MarksOf(roots []Event) ThreadMarks {
	m := ThreadMarks{}
	for _, e := range roots {
		m[MessageID{e.Conversation, e.Seq}] = e.Activity.Read
	}
	return m
}

// Unread reports whether a message is a reply in one of these threads, and behind its mark.
func (m ThreadMarks) Unread(e *Event) bool {
	mark, found := m[MessageID{e.Conversation, e.Root()}]
	return found && e.Seq > mark
}
