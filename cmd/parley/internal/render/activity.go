package render

// Threads, reactions and pins, for people and as JSON.

import (
	"fmt"
	"slices"
	"strings"

	"parley/cmd/parley/internal/event"
	"parley/cmd/parley/internal/format"
	"parley/cmd/parley/internal/safe"
	"parley/core/chat"
	"parley/realnet/emoji"
)

// Emoji gives the emoji that a word stands for: itself, tada, :tada: or :+1::skin-tone-3:. It is empty
// for an unknown name.
func Emoji(word string) string {
	if !safe.PlainASCII(word) {
		return word // the servers say whether it is one
	}
	if found := emoji.Typed(strings.ToLower(word)); !safe.PlainASCII(found) {
		return found
	}
	return ""
}

// EmojiNames lists the names of emoji that begin with prefix.
func EmojiNames(prefix string) []string { return emoji.Names(prefix) }

// inThread is what stands before the text of a reply in the thread of message root; q is nil if that cannot be read.
func (p Painter) inThread(root uint64, q *event.Quote) string {
	switch {
	case root == p.Thread:
		return ""
	case q == nil:
		return fmt.Sprintf("(thread %d) ", root)
	}
	return fmt.Sprintf("(thread %d, %s) ", root, p.quote(q))
}

// activityMark begins the row below a message. The further rows of a text are indented more, so none can pose as it.
const activityMark = "   + "

// ActivityRow is the row that people get below a message with a thread, a pin or reactions. It is empty
// for other messages.
func (p Painter) ActivityRow(e *event.Event) string {
	text := ActivityText(e)
	if text == "" || !p.People {
		return ""
	}
	if p.on {
		text = paint(faintText, text)
	}
	return activityMark + text
}

// ActivityText puts all that is attached to a message on one line.
func ActivityText(e *event.Event) string {
	a := e.Activity
	if a == nil {
		return ""
	}
	var parts []string
	if a.Replies > 0 {
		parts = append(parts, fmt.Sprintf("thread %d: %s", e.Seq, replies(a)))
	}
	if a.PinnedBy != "" {
		parts = append(parts, "pinned by "+a.PinnedBy)
	}
	for _, r := range a.Reactions {
		parts = append(parts, r.Emoji+" "+someNames(r.Names, r.Count))
	}
	return safe.Text(strings.Join(strings.Fields(strings.Join(parts, "; ")), " "))
}

func replies(a *chat.Activity) string {
	text := fmt.Sprintf("%d replies", a.Replies)
	if a.Replies == 1 {
		text = "1 reply"
	}
	if a.Unread >= chat.KeptNumbers {
		text += fmt.Sprintf(" (%d or more new)", a.Unread)
	} else if a.Unread > 0 {
		text += fmt.Sprintf(" (%d new)", a.Unread)
	}
	return fmt.Sprintf("%s from %s, last %s", text, strings.Join(a.Repliers, ", "), format.Clock(a.LastReplyDate))
}

// someNames names the first few of so many people.
func someNames(names []string, count int) string {
	names = names[:min(len(names), 3)]
	if count > len(names) {
		return fmt.Sprintf("%s and %d more", strings.Join(names, ", "), count-len(names))
	}
	return strings.Join(names, ", ")
}

// ActivityNews says what others have attached to a message since before, a line each. Of somebody else's message it
// tells only the first use of each emoji, so a large room does not fill the screen.
func (p Painter) ActivityNews(e *event.Event, before chat.Activity) (lines []string) {
	tell := func(words string) {
		lines = append(lines, fmt.Sprintf("%s: %s message %d (%s)",
			p.Address(e.Peer()), safe.Text(words), e.Seq, p.quote(e.AsQuote())))
	}
	for _, r := range e.Activity.Reactions {
		var had []string
		if i := slices.IndexFunc(before.Reactions, func(old chat.Reaction) bool {
			return old.Emoji == r.Emoji
		}); i >= 0 {
			had = before.Reactions[i].Names
		}
		names := slices.DeleteFunc(slices.Clone(r.Names), func(name string) bool {
			return name == p.Me || slices.Contains(had, name)
		})
		if len(names) > 0 && (had == nil || e.Own()) {
			tell(someNames(names, len(names)) + " reacted " + r.Emoji + " to")
		}
	}
	switch by := e.Activity.PinnedBy; {
	case by == before.PinnedBy, by == p.Me:
	case by == "":
		tell("somebody unpinned")
	default:
		tell(by + " pinned")
	}
	return lines
}

// ActivityNow says which pin and reactions a message has, after a change of which no more is known. e
// must have an activity.
func (p Painter) ActivityNow(e *event.Event) string {
	has := " has no pin and no reactions"
	if text := ActivityText(
		&event.Event{Activity: &chat.Activity{PinnedBy: e.Activity.PinnedBy, Reactions: e.Activity.Reactions}},
	); text != "" {
		has = ": " + text
	}
	return fmt.Sprintf("%s: message %d (%s) now%s", p.Address(e.Peer()), e.Seq, p.quote(e.AsQuote()), has)
}

// ActivityFields are what a message has in JSON if something is attached to it.
type ActivityFields struct {
	Reactions []ReactionJSON `json:"reactions,omitempty"`
	PinnedBy  string         `json:"pinned_by,omitempty"`

	Replies       uint64   `json:"replies,omitempty"` // in the thread that begins with the message
	LastReply     uint64   `json:"last_reply,omitempty"`
	LastReplyAt   string   `json:"last_reply_at,omitempty"`
	Repliers      []string `json:"repliers,omitempty"`
	Following     bool     `json:"following,omitempty"`
	UnreadReplies uint64   `json:"unread_replies,omitempty"`
}

// ReactionJSON is one emoji on a message.
type ReactionJSON struct {
	Emoji string   `json:"emoji"`
	Count int      `json:"count"`
	Names []string `json:"names"` // of the first who gave it
	Mine  bool     `json:"mine,omitempty"`
}

func activityFields(a *chat.Activity) (f ActivityFields) {
	if a == nil {
		return f
	}
	f = ActivityFields{PinnedBy: a.PinnedBy, Replies: a.Replies, LastReply: a.LastReply, Repliers: a.Repliers,
		Following: a.Following, UnreadReplies: a.Unread}
	if a.Replies > 0 {
		f.LastReplyAt = TimeJSON(a.LastReplyDate)
	}
	for _, r := range a.Reactions {
		f.Reactions = append(f.Reactions, ReactionJSON{r.Emoji, r.Count, r.Names, r.Mine})
	}
	return f
}

// ActivityJSON is all that is attached to a message after a change.
type ActivityJSON struct {
	V    int    `json:"v"`
	T    string `json:"t"` // activity
	Pos  uint64 `json:"pos"`
	Conv string `json:"conv"`
	Seq  uint64 `json:"seq"`
	ActivityFields
}

// ActivityObject is the activity of a message, which must have one.
func ActivityObject(e *event.Event) ActivityJSON {
	return ActivityJSON{1, "activity", e.Activity.Changed, format.Address(e.Peer()), e.Seq, activityFields(e.Activity)}
}

// TypingJSON says that somebody is typing.
type TypingJSON struct {
	V      int    `json:"v"`
	T      string `json:"t"` // typing
	Conv   string `json:"conv"`
	From   string `json:"from"`
	Thread uint64 `json:"thread,omitempty"`
}

// Typists says who is typing. It is empty if nobody is.
func (p Painter) Typists(names []string) string {
	var text string
	switch len(names) {
	case 0:
		return ""
	case 1:
		text = "(" + names[0] + " is typing)"
	case 2:
		text = "(" + names[0] + " and " + names[1] + " are typing)"
	default:
		text = "(several people are typing)"
	}
	if p.on {
		return paint(faintText, text)
	}
	return safe.Text(text)
}
