package linemode

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"parley/cmd/parley/internal/event"
	"parley/cmd/parley/internal/format"
	"parley/core/chat"
	"parley/core/replica"
)

// What a terminal shows beside messages: reactions and pins as they happen, and who is typing. A pipe gets none of it.

// A live change has a message's whole activity. What is new follows from the one before. If that is not known, line
// mode can tell only what the message has now.

// mostActivities bounds Dialogue.activities. When it is reached they are forgotten.
const mostActivities = 10000

// noteActivity remembers a message's activity if it is the newest, and gives the one that was known before.
func (d *Dialogue) noteActivity(id event.MessageID, a chat.Activity) (before chat.Activity, known bool) {
	if d.activities == nil || len(d.activities) >= mostActivities {
		d.activities = map[event.MessageID]chat.Activity{}
	}
	if before, known = d.activities[id]; !known || a.Changed > before.Changed {
		d.activities[id] = a
	}
	return before, known
}

// noteActivities is noteActivity for messages of a history or a list, and for those that were sent just
// now, which have none.
func (d *Dialogue) noteActivities(events ...event.Event) {
	for _, e := range events {
		d.noteActivity(event.MessageID{Conversation: e.Conversation, Seq: e.Seq}, *cmp.Or(e.Activity, &chat.Activity{}))
	}
}

// sameReactionsAndPin reports whether two activities differ at most in their thread.
func sameReactionsAndPin(a, b chat.Activity) bool {
	same := func(a, b chat.Reaction) bool { return a.Emoji == b.Emoji && slices.Equal(a.Names, b.Names) }
	return a.PinnedBy == b.PinnedBy && slices.EqualFunc(a.Reactions, b.Reactions, same)
}

// showChange tells of a change, unless it is only about a thread, or a verb has told it as its result.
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
		m.tell(d.paint.ActivityNews(&e, before)...)
	default:
		m.tell(d.paint.ActivityNow(&e))
	}
}

// showLive takes the live changes that the feed has brought.
func (m *shell) showLive() {
	ctx, cancel := context.WithTimeout(m.ctx, m.Settings.Scaled(missedWithin))
	defer cancel()
	d := &m.dialogue
	for _, p := range m.reader.TakeLive() {
		switch c, t := p.Activity, p.Typist; {
		case d.me == "" || m.away > 0: // the messages are not on the screen yet
		case t != nil && d.to != "":
			m.typists = append(m.typists.without(t.Name),
				typist{t.Name, m.reader.NameOf(ctx, t.Conversation), t.Root, time.Now().Add(typingLasts)})
			time.AfterFunc(typingLasts, func() { m.tasks.post(func() {}) }) // the loop looks at the time
		case c != nil:
			m.showChange(ctx, c)
		}
	}
}

// typingLasts is how long somebody is shown as typing.
const typingLasts = 2 * replica.TypingEvery

// typist is somebody who types in a conversation, or in its thread of message root.
type typist struct {
	name, in string
	root     uint64
	until    time.Time
}

// typists has each person once, with the place where they typed last.
type typists []typist

func (list typists) without(name string) typists {
	return slices.DeleteFunc(list, func(t typist) bool { return t.name == name })
}

// at names those who type at this moment where plain lines go.
func (list typists) at(d *Dialogue, now time.Time) (names []string) {
	for _, t := range list {
		if now.Before(t.until) && d.mode == atWork && format.SameName(t.in, d.to) && t.root == d.thread.root {
			names = append(names, t.name)
		}
	}
	slices.Sort(names)
	return names
}

// typesMessage reports whether a line that is not finished will go where the prompt says.
func (d Dialogue) typesMessage(line string) bool {
	if d.mode != atWork || d.to == "" || line == "" {
		return false
	}
	escaped := strings.HasPrefix(line, `\\`) || strings.HasPrefix(line, "//")
	return escaped || d.callsMembers(line) || !strings.ContainsAny(line[:1], `\/@#`)
}

// announceTyping makes Question.Edited. Nobody waits for the answer: it may be lost.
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
