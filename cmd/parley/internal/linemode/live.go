package linemode

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/event"
	"parley/internal/terminal/format"
)

// This file shows live reactions, pins and typing indicators at a terminal. None of them are written to a pipe.

// A live update carries all of a message's reactions, its pin and its thread summary (its "activity"), so line mode
// compares it with the previous one to find what changed. If there is no previous one, it prints the current state.

// maxActivities limits the number of messages whose reactions and pin are cached. The cache is cleared when it reaches
// this size.
const maxActivities = 10000

// noteActivity caches a message's reactions, pin and thread summary unless newer ones are cached, and returns the
// previous entry.
func (d *Dialogue) noteActivity(id event.MessageID, a chat.Activity) (before chat.Activity, known bool) {
	if d.activities == nil || len(d.activities) >= maxActivities {
		d.activities = map[event.MessageID]chat.Activity{}
	}
	if before, known = d.activities[id]; !known || a.Changed > before.Changed {
		d.activities[id] = a
	}
	return before, known
}

// noteActivities caches the reactions, pin and thread summary of each message. A message that has none, such as a new
// one, gets an empty entry.
func (d *Dialogue) noteActivities(events ...event.Event) {
	for _, e := range events {
		d.noteActivity(event.MessageID{Conversation: e.Conversation, Seq: e.Seq}, *cmp.Or(e.Activity, &chat.Activity{}))
	}
}

// sameReactionsAndPin reports whether two states of a message have the same reactions and pin. Their thread summaries
// may differ.
func sameReactionsAndPin(a, b chat.Activity) bool {
	same := func(a, b chat.Reaction) bool { return a.Emoji == b.Emoji && slices.Equal(a.Names, b.Names) }
	return a.PinnedBy == b.PinnedBy && slices.EqualFunc(a.Reactions, b.Reactions, same)
}

// showChange prints a reaction or pin change. It skips changes that affect only a thread, or that a verb has already
// printed as its result.
func (m *shell) showChange(ctx context.Context, c *replica.ActivityChange) {
	d := &m.dialogue
	now := c.Activity
	before, known := d.noteActivity(event.MessageID{Conversation: c.Conversation, Seq: c.Seq}, now)
	switch {
	case now.Changed <= before.Changed, slices.Contains(d.told, now.Changed):
		return
	case known && sameReactionsAndPin(before, now), !known && m.reader.MayBeReply(ctx, c):
		return
	}
	switch e, found := m.reader.Changed(ctx, c); {
	case !found || e.Unsent():
	case known:
		m.tell(d.paint.ActivityChanges(&e, before)...)
	default:
		m.tell(d.paint.ActivityNow(&e))
	}
}

// showLive processes the live updates received from the feed.
func (m *shell) showLive() {
	ctx, cancel := context.WithTimeout(m.ctx, m.Settings.Scaled(missedWithin))
	defer cancel()
	d := &m.dialogue
	for _, p := range m.reader.TakeLive() {
		switch c, t := p.Activity, p.Typist; {
		case d.me == "" || m.away > 0: // signed out, or missed messages aren't printed yet
		case t != nil && d.to != "":
			m.typists = append(m.typists.without(t.Name),
				typist{t.Name, m.reader.NameOf(ctx, t.Conversation), t.Root, time.Now().Add(typingIndicatorTTL)})
			time.AfterFunc(typingIndicatorTTL, func() { m.tasks.post(func() {}) }) // wake the loop to expire the indicator
		case c != nil:
			m.showChange(ctx, c)
		}
	}
}

// typingIndicatorTTL is how long a user is shown as typing.
const typingIndicatorTTL = 2 * replica.TypingEvery

// typist is a user who is typing in a conversation, or in its thread with the given root.
type typist struct {
	name, in string
	root     uint64
	until    time.Time
}

// typists holds one entry per user, for the place where they last typed.
type typists []typist

func (list typists) without(name string) typists {
	return slices.DeleteFunc(list, func(t typist) bool { return t.name == name })
}

// at returns the users who are typing in the current conversation or thread at time now.
func (list typists) at(d *Dialogue, now time.Time) (names []string) {
	for _, t := range list {
		if now.Before(t.until) && d.mode == atWork && format.SameName(t.in, d.to) && t.root == d.thread.root {
			names = append(names, t.name)
		}
	}
	slices.Sort(names)
	return names
}

// typesMessage reports whether an unfinished line will be a message to the current conversation.
func (d Dialogue) typesMessage(line string) bool {
	if d.mode != atWork || d.to == "" || line == "" {
		return false
	}
	escaped := strings.HasPrefix(line, `\\`) || strings.HasPrefix(line, "//")
	return escaped || d.callsMembers(line) || !strings.ContainsAny(line[:1], `\/@#`)
}

// announceTyping returns the callback for edits of the input line, which sends typing indicators on a best-effort
// basis.
func (m *shell) announceTyping() func(line string) {
	d := m.dialogue
	link := m.Link
	var last time.Time
	return func(line string) {
		if !d.typesMessage(line) || time.Since(last) < replica.TypingEvery {
			return
		}
		last = time.Now()
		go func() {
			ctx, cancel := context.WithTimeout(m.ctx, replica.TypingEvery)
			defer cancel()
			_, _ = link.Ask(ctx, replica.Typing{In: chat.Where{Name: d.to}, Root: d.thread.root}, true)
		}()
	}
}
