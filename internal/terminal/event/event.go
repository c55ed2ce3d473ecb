// Package event holds what a feed or a history tells, in the form that the inbox stores and the screen shows.
package event

import (
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/format"
)

// Event is one thing that the feed told, with all that is needed to show it. Its JSON is the format
// of the inbox file. In a room, Members are 0 and the room's id, and Names are those of the room and the author.
type Event struct {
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
	Notice       bool                `json:"notice,omitempty"`  // the message tells what its author did to the room
	Edited       bool                `json:"edited,omitempty"`  // without a body: taken back
	Mention      bool                `json:"mention,omitempty"` // a guess, by the text and the quote. See MentionsMe
	Quote        *Quote              `json:"quote,omitempty"`
	Change       chat.EventKind      `json:"change,omitempty"` // of a membership
	Placement    chat.Placement      `json:"placement,omitempty"`
	QuotesMe     bool                `json:"quotes_me,omitempty"` // so it is a mention, whatever an edit makes of its text
	Files        []File              `json:"files,omitempty"`
	Program      bool                `json:"program,omitempty"` // a bot or a webhook wrote it
	Buttons      []Button            `json:"buttons,omitempty"`
	Version      uint64              `json:"version,omitempty"` // the version of the message that Buttons belong to

	MentionTold chat.Mention `json:"mention_told,omitempty"` // what the server says, which counts before Mention
	MentionedAs string       `json:"mentioned_as,omitempty"` // see chat.Message

	RemovedBy    string `json:"removed_by,omitempty"`    // it has lost its text to this owner or administrator …
	AuthorErased bool   `json:"author_erased,omitempty"` // … or with its author's account
	QuotedUID    uint64 `json:"quoted_uid,omitempty"`    // the author of Quote
	Erased       bool   `json:"erased,omitempty"`        // skipped: the messages are erased. membership: the room is deleted

	// These are true only for a while, so the inbox does not store them.
	Activity    *chat.Activity `json:"-"` // only messages of a history or a list have one
	DisplayName string         `json:"-"` // of the author, for people
	Followed    bool           `json:"-"` // somebody else wrote it in a thread that the account follows
	Blocked     bool           `json:"-"` // the account blocks the author. It is looked up only where the message would notify

	// These describe the message that a reminder is about, for people. The inbox does not store them either.
	SubjectAuthor string `json:"-"`
	SubjectDate   int64  `json:"-"`

	// Former says that the event came before a restore or a rollback. Its numbers may belong to something else by now.
	Former bool `json:"former,omitempty"`
}

// The kinds of events.
const (
	KindMessage       = "msg"
	KindUndeliverable = "undeliverable"
	KindEdit          = "edit"
	KindMembership    = "membership"
	KindSkipped       = "skipped" // messages of a room that are too many for a terminal, or any that are erased
)

// MembersOf gives Event.Members, which tells conversations apart.
func MembersOf(members [2]chat.UID, id chat.ConversationID) [2]uint64 {
	if members[0] == 0 {
		return [2]uint64{0, uint64(id)}
	}
	return [2]uint64{uint64(members[0]), uint64(members[1])}
}

// InRoom reports whether the event belongs to a room or a group.
func (e *Event) InRoom() bool { return format.HasMembers(e.Names[0]) }

// IsIn reports whether the event belongs to the conversation of that name.
func (e *Event) IsIn(name string) bool {
	if id := chat.ParseWhere(name).ID; id != 0 {
		return e.Conversation == id
	}
	return format.SameName(e.Peer(), name)
}

// HasText reports whether the event shows a message: as it was said, or as an edit left it.
func (e *Event) HasText() bool { return e.Kind == KindMessage || e.Kind == KindEdit }

// Unsent reports whether the message has lost its text: it was taken back or removed, or its author was erased.
func (e *Event) Unsent() bool { return e.Edited && e.Body == "" }

// Peer is the name of whom the conversation is with: one's own, of a note to oneself.
func (e *Event) Peer() string {
	if e.Members[0] == e.Me {
		return e.Names[1]
	}
	return e.Names[0]
}

// Mine reports whether I said it; a note to oneself counts as received.
func (e *Event) Mine() bool { return e.From == e.Me && e.Members[0] != e.Members[1] }

// Own reports whether this account wrote it, be it to itself.
func (e *Event) Own() bool { return e.HasText() && e.From == e.Me }

// ServersName is the author of reminders. No account can have this name.
const ServersName = "parley"

// FromServers reports whether it is a reminder, or a notice about a scheduled message. Those come as notes to oneself without an author.
func (e *Event) FromServers() bool {
	isToOneself := e.Members[0] != 0 && e.Members[0] == e.Members[1]
	isHit := e.Members[0] == 0 && e.Names[1] == ServersName // a search result has no members
	return e.HasText() && e.From == 0 && (isToOneself || isHit)
}

// Author is the name of who said it.
func (e *Event) Author() string {
	if e.FromServers() {
		return ServersName
	}
	if e.From == e.Members[0] && e.From != 0 { // in a room or a hit, both are 0 if the servers said it
		return e.Names[0]
	}
	return e.Names[1]
}

// Place is where a message stands.
type Place struct {
	Members [2]uint64
	Seq     uint64
}

// Quote is the message that a reply answers. A reply holds only its number, so the quote follows edits and the reader's rights.
type Quote struct {
	From string `json:"from"`
	Body string `json:"body"` // empty: it has lost its text

	RemovedBy    string `json:"removed_by,omitempty"`
	AuthorErased bool   `json:"author_erased,omitempty"`
}

// AsQuote is the message as a reply quotes it.
func (e *Event) AsQuote() *Quote { return &Quote{e.Author(), e.Body, e.RemovedBy, e.AuthorErased} }

// HistoryQuery asks for the event's conversation. Old inboxes know a direct one only by its members.
func (e *Event) HistoryQuery() replica.History {
	if e.Members[0] == 0 {
		return replica.History{Conversation: e.Conversation}
	}
	return replica.History{Members: [2]chat.UID{chat.UID(e.Members[0]), chat.UID(e.Members[1])}}
}

// Follow takes the newer text of a message, if the event shows or quotes it. It says whether that replaces another text.
func (e *Event) Follow(edit *Event) (replaced bool) {
	switch {
	case e.Members != edit.Members, e.Epoch != edit.Epoch, e.Former != edit.Former:
	case e.Seq == edit.Seq && e.HasText():
		replaced = e.Body != edit.Body
		e.Body, e.Files, e.Edited, e.Mention = edit.Body, edit.Files, true, edit.Mention || e.QuotesMe
		e.RemovedBy, e.AuthorErased = edit.RemovedBy, edit.AuthorErased
		replaced = replaced || !sameButtons(e.Buttons, edit.Buttons)
		e.Buttons = edit.Buttons
		e.Version = edit.Version
		e.MentionTold = edit.MentionTold
		e.MentionedAs = edit.MentionedAs
	case e.ReplyTo == edit.Seq && e.Quote != nil:
		replaced, e.Quote = e.Quote.Body != edit.Body, edit.AsQuote()
	}
	return replaced
}

// DropUnsent takes the text out of the events that show or quote a message which a later one of them takes back.
func DropUnsent(events []Event) {
	unsent := map[Place]*Event{}
	for i := len(events) - 1; i >= 0; i-- {
		e := &events[i]
		for _, seq := range [...]uint64{e.Seq, e.ReplyTo} {
			if edit := unsent[Place{e.Members, seq}]; edit != nil {
				e.Follow(edit)
			}
		}
		if e.Kind == KindEdit && e.Unsent() {
			unsent[Place{e.Members, e.Seq}] = e
		}
	}
}

// WithoutSeenEdits leaves out the edits whose text an earlier one of the events shows already, and joins those of erased messages.
func WithoutSeenEdits(events []Event) []Event {
	seen := map[Place]bool{}
	var list []Event
	for _, e := range events {
		at := Place{e.Members, e.Seq}
		if e.Kind != KindEdit || !seen[at] {
			list = append(list, e)
		}
		if e.Edited && !(e.Mine() && e.RemovedBy != "") { // one's own message may not be shown, and its removal is news
			seen[at] = true
		}
	}
	return JoinErased(list)
}

// ReadMarks holds the last message of each conversation that somebody was shown.
type ReadMarks map[chat.ConversationID]uint64

// With moves the marks to the messages that others wrote among the events. m may be nil.
func (m ReadMarks) With(events ...Event) ReadMarks {
	if m == nil {
		m = ReadMarks{}
	}
	for _, e := range events {
		if e.Kind == KindMessage && !e.Own() && e.Conversation != 0 && !e.Former {
			m[e.Conversation] = max(m[e.Conversation], e.Seq)
		}
	}
	return m
}
