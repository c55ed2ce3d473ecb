package tui

import (
	"slices"

	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
	"parley/internal/terminal/event"
	"parley/internal/terminal/format"
)

// This file removes message text from the screen once the account can no longer read it. The text may be in a pane, in
// a draft's quote, in a list of messages or in command output.

// revokeAccess clears a conversation that is no longer readable, and shows the reason.
func (m *model) revokeAccess(c *conversation, why error) {
	c.accessErr = why
	c.Summary = chat.Summary{ID: c.ID, Name: c.Name, Partner: c.Partner, Archived: c.Archived}
	m.list.changed = true
	for _, p := range m.panes() {
		if p.in == c {
			p.discard()
			p.stale = false
			p.selected = 0
			p.top = position{}
			p.failure = why
		}
	}
	m.list.directory = slices.DeleteFunc(slices.Clone(m.list.directory), func(l directoryEntry) bool {
		return l.name == c.FullName()
	})
	if c.ID != 0 {
		m.redact(func(id event.MessageID) bool { return id.Conversation == c.ID }, true)
	}
}

// dropBefore removes the messages before first, which were erased or which a private room hides from newer members.
func (m *model) dropBefore(c *conversation, first uint64) {
	m.forEachPaneOf(c.ID, func(p *pane) {
		p.messages = slices.DeleteFunc(p.messages, func(msg *message) bool { return msg.Seq < first })
		p.reload() // refresh quotes of the removed messages
	})
	m.redact(func(id event.MessageID) bool { return id.Conversation == c.ID && id.Seq < first }, true)
}

// applyErasure handles an erasure whose scope is unknown. It discards the hidden panes, which would otherwise show
// their old messages until reloaded.
func (m *model) applyErasure() {
	for _, p := range m.recentPanes {
		if p != m.main {
			p.discard()
		}
	}
	m.redact(func(event.MessageID) bool { return true }, false)
}

// applyEdit applies a message's edit or deletion to everything outside the panes.
func (m *model) applyEdit(e event.Event) {
	for _, d := range m.drafts {
		if d.target != nil && d.target.Conversation == e.Conversation && d.target.Seq == e.Seq {
			m.updateQuote(d, e)
		}
	}
	hit := func(id event.MessageID) bool { return id == event.MessageID{Conversation: e.Conversation, Seq: e.Seq} }
	m.closeOutput(hit)
	m.refreshListRows(hit)
}

// redact removes the text of the matching messages from command output, open lists and drafts' quotes. Unless the loss
// of access is certain, quoted messages are refetched instead of being dropped.
func (m *model) redact(hit func(event.MessageID) bool, certain bool) {
	m.closeOutput(hit)
	m.refreshListRows(hit)
	for _, d := range m.drafts {
		switch {
		case d.target == nil || !hit(idOf(d.target)):
		case certain:
			m.updateQuote(d, event.Event{})
		default:
			m.refetchQuote(d)
		}
	}
}

func idOf(e *event.Event) event.MessageID {
	return event.MessageID{Conversation: e.Conversation, Seq: e.Seq}
}

// refetchQuote refetches the message that a draft quotes or edits, because an event may have been missed.
func (m *model) refetchQuote(d *draft) {
	about := d.target
	id := idOf(about)
	queryAsync(m, func() (event.Event, error) { return m.backend.message(id) }, func(e event.Event, err error) {
		if err == nil && d.target == about {
			m.updateQuote(d, e)
		}
	})
}

// updateQuote applies the current state of the message that a draft quotes or edits. now is zero if the message is
// gone. The user's own text is kept.
func (m *model) updateQuote(d *draft, now event.Event) {
	old := d.target.TypedText()
	isGone := now.Seq == 0
	switch {
	case d.editing && (isGone || now.Unsent()) && d.Text() == old:
		d.cancel()
	case d.editing:
	case isGone:
		d.cancel()
	default:
		about := *d.target
		about.Body = now.Body
		about.Files = now.Files
		about.Edited = now.Edited
		about.RemovedBy = now.RemovedBy
		about.AuthorErased = now.AuthorErased
		d.target = &about
	}
}

// noteQuoted records the messages whose text appears in command output.
func (m *model) noteQuoted(list []linemode.MessageRef) {
	if len(list) == 0 {
		return
	}
	ids := map[string]chat.ConversationID{}
	for _, c := range m.list.all {
		ids[format.Address(c.FullName())] = c.ID
	}
	for _, q := range list {
		m.printedMessages = append(m.printedMessages, event.MessageID{Conversation: ids[q.In], Seq: q.Seq})
	}
}

// closeOutput closes the command output if it contains a matching message, because its lines can't be updated.
func (m *model) closeOutput(hit func(event.MessageID) bool) {
	if slices.ContainsFunc(m.printedMessages, hit) && !m.output.isHelp {
		m.output = output{}
		m.printedMessages = nil
		m.flash("The list was closed because its messages changed.")
	}
}

// refreshListRows blanks the rows of the matching messages in open lists and refetches them. Rows don't move, because
// the user may be about to press Enter.
func (m *model) refreshListRows(hit func(event.MessageID) bool) {
	for _, d := range m.dialogs {
		for i, id := range d.messageIDs {
			if i >= len(d.items) || !hit(id) {
				continue
			}
			row := &d.items[i]
			row.left = faint("…")
			queryAsync(m, func() (event.Event, error) { return m.backend.message(id) }, func(e event.Event, err error) {
				switch {
				case e.Seq != 0:
					row.left = bold(m.conversationLabel(e.Peer())) + " " + m.quote(e.AsQuote())
				case err == nil:
					row.left = faint("(this message was erased, or you no longer have access)")
				}
			})
		}
	}
}
