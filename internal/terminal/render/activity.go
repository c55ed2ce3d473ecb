package render

// This file formats a message's activity (its thread, reactions and pin) as text and as JSON.

import (
	"fmt"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/internal/terminal/event"
	"parley/internal/terminal/format"
	"parley/internal/terminal/safe"
	"parley/realnet/emoji"
)

// Emoji resolves an emoji or its name, such as tada, :tada: or :+1::skin-tone-3:. It returns "" for an unknown name.
func Emoji(word string) string {
	if !safe.PlainASCII(word) {
		return word // the servers validate it
	}
	if found := emoji.Typed(strings.ToLower(word)); !safe.PlainASCII(found) {
		return found
	}
	return ""
}

// EmojiNames lists the names of emoji that begin with prefix.
func EmojiNames(prefix string) []string { return emoji.Names(prefix) }

// threadPrefix returns the prefix for a reply in the thread of message root. q is nil if the root cannot be read.
func (p Painter) threadPrefix(root uint64, q *event.Quote) string {
	switch {
	case root == p.Thread:
		return ""
	case q == nil:
		return fmt.Sprintf("(thread %d) ", root)
	}
	return fmt.Sprintf("(thread %d, %s) ", root, p.quote(q))
}

// activityPrefix starts the activity row below a message. A message's continuation rows are indented further, so
// message text can't imitate it.
const activityPrefix = "   + "

// ActivityRow returns the row shown below a message that has a thread, pin or reactions. It returns "" for other
// messages, and in output for scripts.
func (p Painter) ActivityRow(e *event.Event) string {
	text := ActivityText(e)
	if text == "" || !p.HumanReadable {
		return ""
	}
	if p.on {
		text = paint(faintText, text)
	}
	return activityPrefix + text
}

// ActivityText summarises a message's thread, pin and reactions on one line.
func ActivityText(e *event.Event) string {
	a := e.Activity
	if a == nil {
		return ""
	}
	var parts []string
	if a.Replies > 0 {
		parts = append(parts, fmt.Sprintf("thread %d: %s", e.Seq, repliesSummary(a)))
	}
	if a.PinnedBy != "" {
		parts = append(parts, "pinned by "+a.PinnedBy)
	}
	for _, r := range a.Reactions {
		parts = append(parts, r.Emoji+" "+abbreviateNames(r.Names, r.Count))
	}
	return safe.Text(strings.Join(strings.Fields(strings.Join(parts, "; ")), " "))
}

func repliesSummary(a *chat.Activity) string {
	text := fmt.Sprintf("%d replies", a.Replies)
	if a.Replies == 1 {
		text = "1 reply"
	}
	if a.Unread >= chat.MaxRememberedSeqs {
		text += fmt.Sprintf(" (%d or more new)", a.Unread)
	} else if a.Unread > 0 {
		text += fmt.Sprintf(" (%d new)", a.Unread)
	}
	return fmt.Sprintf("%s from %s, last %s", text, strings.Join(a.Repliers, ", "), format.Clock(a.LastReplyDate))
}

// abbreviateNames lists up to three names, followed by "and N more" if count is larger.
func abbreviateNames(names []string, count int) string {
	names = names[:min(len(names), 3)]
	if count > len(names) {
		return fmt.Sprintf("%s and %d more", strings.Join(names, ", "), count-len(names))
	}
	return strings.Join(names, ", ")
}

// ActivityChanges returns a line for each reaction or pin change that other users have made to a message since its
// previous state. For another user's message, it reports only the first use of each emoji, so that a large room does
// not flood the screen.
func (p Painter) ActivityChanges(e *event.Event, before chat.Activity) (lines []string) {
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
			tell(abbreviateNames(names, len(names)) + " reacted " + r.Emoji + " to")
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

// ActivityNow describes a message's current pin and reactions, for use when the previous state is unknown. e must have
// an Activity.
func (p Painter) ActivityNow(e *event.Event) string {
	has := " has no pin and no reactions"
	if text := ActivityText(
		&event.Event{Activity: &chat.Activity{PinnedBy: e.Activity.PinnedBy, Reactions: e.Activity.Reactions}},
	); text != "" {
		has = ": " + text
	}
	return fmt.Sprintf("%s: message %d (%s) now%s", p.Address(e.Peer()), e.Seq, p.quote(e.AsQuote()), has)
}

// ActivityFields holds the JSON fields for a message's reactions, pin and thread.
type ActivityFields struct {
	Reactions []ReactionJSON `json:"reactions,omitempty"`
	PinnedBy  string         `json:"pinned_by,omitempty"`

	Replies       uint64   `json:"replies,omitempty"` // in the thread rooted at this message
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
	Names []string `json:"names"` // the first users who reacted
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

// ActivityJSON is the JSON object for a message's reactions, pin and thread summary after a change.
type ActivityJSON struct {
	V    int    `json:"v"`
	T    string `json:"t"` // always "activity"
	Pos  uint64 `json:"pos"`
	Conv string `json:"conv"`
	Seq  uint64 `json:"seq"`
	ActivityFields
}

// ActivityObject returns the JSON object for a message's reactions, pin and thread summary. The event's Activity must
// not be nil.
func ActivityObject(e *event.Event) ActivityJSON {
	return ActivityJSON{1, "activity", e.Activity.Changed, format.Address(e.Peer()), e.Seq, activityFields(e.Activity)}
}

// TypingJSON is the JSON object for a typing indicator.
type TypingJSON struct {
	V      int    `json:"v"`
	T      string `json:"t"` // always "typing"
	Conv   string `json:"conv"`
	From   string `json:"from"`
	Thread uint64 `json:"thread,omitempty"`
}

// Typists returns the typing indicator for names, or "" if nobody is typing.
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
