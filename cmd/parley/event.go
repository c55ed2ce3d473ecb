package main

import (
	"parley/core/chat"
	"parley/core/replica"
)

// event is one thing that the feed told, with all that is needed to show it. Its JSON is the format
// of the inbox file. In a room, Members are 0 and the room's id, and Names are those of the room and the author.
type event struct {
	N         uint64    `json:"n"` // place in the feed; 0: not from the feed
	Epoch     uint64    `json:"epoch"`
	Pos       uint64    `json:"pos"`
	Kind      string    `json:"kind"`
	Me        uint64    `json:"me"`
	Members   [2]uint64 `json:"members"`
	Names     [2]string `json:"names"`
	Seq       uint64    `json:"seq"`
	To        uint64    `json:"to,omitempty"` // undeliverable, skipped: messages Seq to To
	From      uint64    `json:"from,omitempty"`
	Date      int64     `json:"date,omitempty"`
	Body      string    `json:"body,omitempty"`
	ReplyTo   uint64    `json:"reply,omitempty"`
	Recreated int64     `json:"recreated,omitempty"`
	More      bool      `json:"more,omitempty"` // N is not complete without what follows

	Conversation chat.ConversationID `json:"conv,omitempty"`
	Notice       bool                `json:"notice,omitempty"` // the message tells what its author did to the room
	Edited       bool                `json:"edited,omitempty"` // without a body: taken back
	Mention      bool                `json:"mention,omitempty"`
	Quote        *quote              `json:"quote,omitempty"`
	Change       chat.EventKind      `json:"change,omitempty"` // of a membership
}

// The kinds of events.
const (
	kindMessage       = "msg"
	kindUndeliverable = "undeliverable"
	kindEdit          = "edit"
	kindMembership    = "membership"
	kindSkipped       = "skipped" // messages of a room that are too many for a terminal
)

// membersOf is event.Members, which tells conversations apart.
func membersOf(members [2]chat.UID, id chat.ConversationID) [2]uint64 {
	if members[0] == 0 {
		return [2]uint64{0, uint64(id)}
	}
	return [2]uint64{uint64(members[0]), uint64(members[1])}
}

func (e *event) inRoom() bool { return chat.IsRoom(e.Names[0]) }

// isIn reports whether the event belongs to the conversation of that name.
func (e *event) isIn(name string) bool {
	if id := chat.ParseWhere(name).ID; id != 0 {
		return e.Conversation == id
	}
	return sameName(e.peer(), name)
}

func (e *event) unsent() bool { return e.Edited && e.Body == "" }

// peer is the name of whom the conversation is with: one's own, of a note to oneself.
func (e *event) peer() string {
	if e.Members[0] == e.Me {
		return e.Names[1]
	}
	return e.Names[0]
}

// mine reports whether I said it; a note to oneself counts as received.
func (e *event) mine() bool { return e.From == e.Me && e.Members[0] != e.Members[1] }

// own reports whether this account wrote it, be it to itself.
func (e *event) own() bool { return (e.Kind == kindMessage || e.Kind == kindEdit) && e.From == e.Me }

// author is the name of who said it.
func (e *event) author() string {
	if e.From == e.Members[0] {
		return e.Names[0]
	}
	return e.Names[1]
}

// place is where a message stands.
type place struct {
	members [2]uint64
	seq     uint64
}

// quote is the message that a reply answers. A reply holds only its number, so the quote follows edits and the reader's rights.
type quote struct {
	From string `json:"from"`
	Body string `json:"body"` // empty: it was taken back
}

func (e *event) quoted() *quote { return &quote{e.author(), e.Body} }

// history asks for the event's conversation. Older servers know a direct one only by its members.
func (e *event) history() replica.History {
	if e.Members[0] == 0 {
		return replica.History{Conversation: e.Conversation}
	}
	return replica.History{Members: [2]chat.UID{chat.UID(e.Members[0]), chat.UID(e.Members[1])}}
}

// applyEdit changes the events that still show the older text of a message.
func applyEdit(events []event, edit *event) {
	for i := range events {
		switch e := &events[i]; {
		case e.Members != edit.Members, e.Epoch != edit.Epoch: // a restore gives numbers to other messages
		case e.Seq == edit.Seq && (e.Kind == kindMessage || e.Kind == kindEdit):
			e.Body, e.Edited = edit.Body, true
		case e.ReplyTo == edit.Seq && e.Quote != nil:
			e.Quote = edit.quoted()
		}
	}
}

// withoutSeenEdits leaves out the edits whose text an earlier one of the events shows already.
func withoutSeenEdits(events []event) []event {
	seen := map[place]bool{}
	var list []event
	for _, e := range events {
		at := place{e.Members, e.Seq}
		if e.Kind != kindEdit || !seen[at] {
			list = append(list, e)
		}
		if e.Edited {
			seen[at] = true
		}
	}
	return list
}

// readMarks holds the last message of each conversation that somebody was shown.
type readMarks map[chat.ConversationID]uint64

func (m readMarks) with(events ...event) readMarks {
	if m == nil {
		m = readMarks{}
	}
	for _, e := range events {
		if e.Kind == kindMessage && !e.own() && e.Conversation != 0 {
			m[e.Conversation] = max(m[e.Conversation], e.Seq)
		}
	}
	return m
}
