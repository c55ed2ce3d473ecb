package tui

import (
	"slices"
	"time"

	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/attention"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/event"
	"parley/internal/terminal/safe"
)

// typist is a user with an active typing indicator.
type typist struct {
	replica.Typist
	until time.Time
}

// panes returns all panes that the feed keeps up to date.
func (m *model) panes() []*pane {
	if m.thread == nil {
		return m.recentPanes
	}
	return append([]*pane{m.thread}, m.recentPanes...)
}

// forEachPaneOf calls do for every cached pane of a conversation, including its open thread.
func (m *model) forEachPaneOf(id chat.ConversationID, do func(*pane)) {
	for _, p := range m.panes() {
		if p.in.ID == id {
			do(p)
		}
	}
}

func (m *model) handleReceived(r linemode.FeedUpdate) {
	// Apply typing indicators first, so that a message clears its author's indicator.
	for _, push := range r.Live {
		if t := push.Typist; t != nil {
			m.clearTyping(t.Name)
			m.typists = append(m.typists, typist{*t, m.now.Add(2 * replica.TypingEvery)})
		}
	}
	for _, e := range r.Events {
		if !e.Former && e.Conversation != 0 {
			m.applyEvent(e)
		}
	}
	for _, push := range r.Live {
		m.applyLiveUpdate(push)
	}
}

func (m *model) clearTyping(name string) {
	m.typists = slices.DeleteFunc(m.typists, func(t typist) bool { return t.Name == name })
}

func (m *model) applyEvent(e event.Event) {
	l := &m.list
	l.stale.add(e.Conversation)
	l.facts.ApplyEvent(&e)
	switch e.Kind {
	case event.KindMessage:
		m.clearTyping(e.Author())
		m.peopleCache.noteMessageFrom(e.Author())
		l.stale.threads = l.stale.threads || e.Root() != 0
		m.forEachPaneOf(e.Conversation, func(p *pane) { p.add(e) })
	case event.KindEdit:
		m.forEachPaneOf(e.Conversation, func(p *pane) {
			p.updateMessages(func(old *event.Event) bool { return followEdit(old, e) })
		})
		m.applyEdit(e)
		if e.Root() != 0 && e.Unsent() { // the servers push no new thread summary
			m.forEachPaneOf(e.Conversation, (*pane).reload)
		}
		if e.Root() != 0 { // the edit may have added or removed a mention
			l.lastChecked = nil
			l.stale.threads = true
			m.marks.Retry(e.Conversation)
		}
	case event.KindMembership:
		m.applyMembership(e)
	case event.KindSkipped:
		m.forEachPaneOf(e.Conversation, (*pane).reload)
		l.forgetFacts(e.Conversation)
		l.stale.threads = true
	}
}

// applyMembership handles a membership event. If access to a room is certainly lost, it clears the room from the screen
// without waiting for a server.
func (m *model) applyMembership(e event.Event) {
	m.list.stale = allStale
	c := m.list.byID(e.Conversation)
	isOut := e.Change == chat.RemovedEvent || e.Change == chat.LeftEvent
	switch {
	case c != nil && isOut && (e.Erased || c.Private):
		m.revokeAccess(c, cluster.LostRoom(e.Erased))
	case isOut: // a guest loses access even to a public room
		m.redact(func(id event.MessageID) bool { return id.Conversation == e.Conversation }, false)
	}
	m.forEachPaneOf(e.Conversation, (*pane).reload)
}

func followEdit(old *event.Event, edit event.Event) (changed bool) {
	old.Follow(&edit)
	return old.Seq == edit.Seq || old.ReplyTo == edit.Seq
}

func (m *model) applyLiveUpdate(push replica.Push) {
	switch c := push.Activity; {
	case c != nil:
		m.list.stale.threads = m.list.stale.threads || c.Activity.Replies > 0
		m.list.facts.SetFollowing(attention.Place{Conversation: c.Conversation, Root: c.Seq}, c.Activity.Following)
		m.forEachPaneOf(c.Conversation, func(p *pane) {
			p.updateMessages(func(e *event.Event) bool { return followActivity(e, c) })
		})
	case push.Erased:
		m.applyErasure()
		m.reloadAll()
	case push.Read != nil && push.Read.ID == 0:
		// A read marker update without a conversation is sent after switching servers, when changes may have been
		// missed.
		m.reloadAll()
	case push.Read != nil:
		m.list.stale.add(push.Read.ID)
	case push.NotifyChanged:
		m.list.stale.preferences = true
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
	m.list.stale = allStale
	m.list.forgetFacts(0)
	for _, p := range m.panes() {
		p.reload()
	}
	for _, d := range m.drafts {
		if d.target != nil {
			m.refetchQuote(d)
		}
	}
}

// previewPollInterval is how often an open room is refetched if the account hasn't joined it, since such a room sends
// no events.
const previewPollInterval = 10 * time.Second

func (m *model) refreshPreview() {
	c := m.main.in
	if c.Member || c.accessErr != nil || c.ID == 0 || m.now.Sub(m.previewedAt) < previewPollInterval {
		return
	}
	m.previewedAt = m.now
	m.forEachPaneOf(c.ID, (*pane).reload)
}

// resetAfterRestore discards all state that depends on IDs or sequence numbers, after the cluster was restored from a
// backup. Conversations are matched again by name.
func (m *model) resetAfterRestore() {
	m.restoreEpoch++
	interrupted := m.active.root != 0 || m.draft().target != nil || len(m.dialogs) > 0
	for at, d := range m.drafts {
		if (at.root != 0 || d.editing) && d.Text() != "" {
			m.print("not sent, because message numbers may have changed: " + safe.Text(d.Text()))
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
		c.Mentions = 0
	}
	m.outgoing = slices.DeleteFunc(m.outgoing, func(o *outgoingMessage) bool { return o.seq != 0 })
	for _, d := range m.dialogs {
		m.keepUnsent(d)
	}
	m.dialogs = slices.DeleteFunc(m.dialogs, func(d *dialog) bool { return d.onCancel == nil })
	m.marks = readMarks{}
	m.completion = completion{}
	m.recentPanes = nil
	m.typists = nil
	m.privateItems = nil
	m.scheduling.items = nil
	m.list.requests = throttle{}
	m.list.unreadState = unreadState{changed: true}
	m.list.facts = attention.UnreadState{}
	m.peopleCache.requests = throttle{}
	m.open(m.main.in)
	m.reloadAll()
	// Capture further typing, which was intended for a thread, quote or dialog and not for the conversation.
	if interrupted {
		m.pushDialog(&dialog{title: "The cluster was restored. Press " + m.keys.keyName("back") + " to continue",
			kind: listDialog})
	}
}
