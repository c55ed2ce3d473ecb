package tui

import (
	"slices"
	"time"

	"parley/cmd/parley/internal/event"
	"parley/cmd/parley/internal/linemode"
	"parley/cmd/parley/internal/safe"
	"parley/core/chat"
	"parley/core/replica"
)

// typist is somebody who was seen typing.
type typist struct {
	replica.Typist
	until time.Time
}

// panes lists all that follow the feed.
func (m *model) panes() []*pane {
	if m.thread == nil {
		return m.recent
	}
	return append([]*pane{m.thread}, m.recent...)
}

// inPanes calls do for the panes of a conversation.
func (m *model) inPanes(id chat.ConversationID, do func(*pane)) {
	for _, p := range m.panes() {
		if p.in.ID == id {
			do(p)
		}
	}
}

func (m *model) received(r linemode.Received) {
	for _, push := range r.Live { // a message ends its author's typing, so that comes first
		if t := push.Typist; t != nil {
			m.stopsTyping(t.Name)
			m.typists = append(m.typists, typist{*t, m.now.Add(2 * replica.TypingEvery)})
		}
	}
	for _, e := range r.Events {
		if !e.Former && e.Conversation != 0 {
			m.takeEvent(e)
		}
	}
	for _, push := range r.Live {
		m.takeChange(push)
	}
}

func (m *model) stopsTyping(name string) {
	m.typists = slices.DeleteFunc(m.typists, func(t typist) bool { return t.Name == name })
}

func (m *model) takeEvent(e event.Event) {
	m.list.stale.add(e.Conversation)
	switch e.Kind {
	case event.KindMessage:
		m.stopsTyping(e.Author())
		m.list.stale.threads = m.list.stale.threads || e.Root() != 0
		m.inPanes(e.Conversation, func(p *pane) { p.add(e) })
	case event.KindEdit:
		m.inPanes(e.Conversation, func(p *pane) { p.change(func(old *event.Event) bool { return followEdit(old, e) }) })
	case event.KindMembership:
		m.list.stale.all = true
		m.inPanes(e.Conversation, (*pane).reload)
	case event.KindSkipped:
		m.inPanes(e.Conversation, (*pane).reload)
	}
}

func followEdit(old *event.Event, edit event.Event) (changed bool) {
	old.Follow(&edit)
	return old.Seq == edit.Seq || old.ReplyTo == edit.Seq
}

func (m *model) takeChange(push replica.Push) {
	switch c := push.Activity; {
	case c != nil:
		m.list.stale.threads = m.list.stale.threads || c.Activity.Replies > 0
		m.inPanes(c.Conversation, func(p *pane) { p.change(func(e *event.Event) bool { return followActivity(e, c) }) })
	case push.Erased, push.Read != nil && push.Read.ID == 0: // the second follows a change of server
		m.reloadAll()
	case push.Read != nil:
		m.list.stale.add(push.Read.ID)
	case push.NotifyChanged:
		m.list.stale.all = true
	}
}

func followActivity(e *event.Event, c *replica.ActivityChange) (changed bool) {
	if e.Seq != c.Seq || (e.Activity != nil && e.Activity.Changed > c.Activity.Changed) {
		return false
	}
	e.Activity = &c.Activity
	return true
}

func (m *model) reloadAll() {
	m.list.stale.all = true
	m.list.stale.threads = true
	for _, p := range m.panes() {
		p.reload()
	}
}

// restored forgets all that goes by a number. Conversations are found again by their names.
func (m *model) restored() {
	m.history++
	interrupted := m.active.root != 0 || m.draft().about != nil || len(m.dialogs) > 0
	for at, d := range m.drafts {
		if (at.root != 0 || d.editing) && d.Text() != "" {
			m.print("not sent, because messages may have other numbers now: " + safe.Text(d.Text()))
		}
		d.cancel()
		if at.root != 0 {
			delete(m.drafts, at)
		}
	}
	for _, c := range m.list.all {
		c.ID = 0
		c.Read = 0
		c.Last = 0
		c.Unread = 0
		c.UnreadReplies = 0
	}
	m.outgoing = slices.DeleteFunc(m.outgoing, func(o *outgoing) bool { return o.seq != 0 })
	m.dialogs = slices.DeleteFunc(m.dialogs, func(d *dialog) bool { return d.cancelled == nil })
	m.marks = newReadMarks()
	m.completion = completion{}
	m.recent = nil
	m.typists = nil
	m.list.requests = throttle{}
	m.list.threads = nil
	m.open(m.main.in)
	m.reloadAll()
	if interrupted { // what is being typed was not meant for the conversation itself
		m.push(&dialog{title: "The cluster was restored. Press " + m.keys.spelled("back") + " to go on", kind: choice})
	}
}
