package linemode

import (
	"context"
	"slices"

	"parley/core/chat"
	"parley/internal/sys/onpanic"
	"parley/internal/terminal/event"
	"parley/internal/terminal/render"
)

// No event carries private replies, notices and forms. The shell fetches their whole list whenever the feed says that
// it may have changed, and prints what is new.

// PrivateItems tells a view the account's current private items.
type PrivateItems []event.Private

// FormOpened tells a view that a bot has answered the user's last click or command with this form.
type FormOpened uint64

// privateState is owned by the shell's goroutine.
type privateState struct {
	items    []event.Private
	account  chat.UID // whose items they are; 0 before the first fetch
	unmarked []event.Private

	isFetching, isStale bool
	offered             uint64 // the last interaction whose form was offered
	hasTyped            bool   // the input line is not empty, so a form must not replace it
}

// readPrivateItems fetches the list in the background, one request at a time.
func (m *shell) readPrivateItems() {
	p := &m.private
	p.isStale = p.isFetching
	if p.isFetching || m.Link == nil || !m.Profile.Device.Known() {
		return
	}
	p.isFetching = true
	s := m.Borrow()
	go func() {
		defer onpanic.CleanUp()
		items, err := s.PrivateToShow(m.ctx)
		m.tasks.post(func() {
			p.isFetching = false
			// After a failure, the feed signals a change when it reconnects.
			if d := m.Profile.Device; err == nil && d.Known() && d.UID == s.Profile.Device.UID {
				m.showPrivateItems(items)
			}
			if p.isStale {
				m.readPrivateItems()
			}
		})
	}()
}

func (m *shell) showPrivateItems(items []event.Private) {
	p := &m.private
	before := p.items
	isFirst := p.account != m.Profile.Device.UID
	if isFirst {
		before = nil
		p.unmarked = nil
	}
	p.items = items
	p.account = m.Profile.Device.UID
	if m.screen != nil {
		m.screen.tell(PrivateItems(items))
		return
	}
	for _, item := range items {
		isSame := func(old event.Private) bool {
			return old.ID == item.ID && (old.Version == item.Version || item.Kind == chat.PrivateForm)
		}
		if !slices.ContainsFunc(before, isSame) && !(isFirst && item.Seen) {
			m.step(privateCame{item})
			p.unmarked = append(p.unmarked, item)
		}
	}
	if !m.dialogue.terminal {
		m.markPrivateItems()
	}
}

// markPrivateItems marks the printed items as seen. At a terminal, that waits for a key, as it does for messages.
func (m *shell) markPrivateItems() {
	for _, item := range m.private.unmarked {
		if !item.Seen && item.Kind != chat.PrivateForm {
			m.markSeen(item.ID)
		}
	}
	m.private.unmarked = nil
}

// markSeen ignores failures, after which the item is shown again.
func (m *shell) markSeen(id uint64) {
	if link := m.Link; link != nil {
		go func() {
			defer onpanic.CleanUp()
			_, _ = link.Do(context.WithoutCancel(m.ctx), chat.MarkPrivate{ID: id})
		}()
	}
}

// MarkSeen records that a notice was on screen.
func (s *Screen) MarkSeen(id uint64) { s.shell.tasks.post(func() { s.shell.markSeen(id) }) }

// offerForm starts the form that answers this process's last click or command, unless the user has moved on.
func (m *shell) offerForm() {
	p := &m.private
	last := m.LastInteraction.Load()
	if last == nil || last.Cursor == p.offered || m.dialogue.mode != atWork || !m.dialogue.terminal {
		return
	}
	i := slices.IndexFunc(p.items, func(item event.Private) bool {
		return item.Kind == chat.PrivateForm && item.Trigger == last.Cursor
	})
	if i < 0 {
		return
	}
	p.offered = last.Cursor
	if m.screen != nil {
		m.screen.tell(FormOpened(p.items[i].ID))
	} else if !p.hasTyped {
		m.step(typed{`\form ` + p.items[i].Ref()})
	}
}

// privateCame is the input for a new or replaced item.
type privateCame struct{ item event.Private }

func (privateCame) isInput() {}

func (d *Dialogue) privateCame(item *event.Private) []Action {
	acts := d.dated(item.Date, d.paint.PrivateLine(item), render.PrivateObject(item))
	if item.Kind == chat.PrivateForm {
		return append(acts, d.hint(`\form %s fills it in`, item.Ref())...)
	}
	return acts
}
