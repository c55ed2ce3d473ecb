package tui

import (
	"cmp"
	"slices"
	"strings"

	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
	"parley/internal/terminal/botform"
	"parley/internal/terminal/event"
	"parley/internal/terminal/render"
	"parley/internal/terminal/safe"
)

// This file shows private replies, notices and forms among the messages, and prompts for a form's fields.

// privateItem is an item with the state of its display.
type privateItem struct {
	event.Private
	// isStray keeps a notice at the end of its conversation, because its message wasn't loaded while it was unread.
	isStray bool
}

func (m *model) setPrivateItems(list linemode.PrivateItems) {
	before := m.privateItems
	m.privateItems = nil
	for _, item := range list {
		isStray := slices.ContainsFunc(before, func(old *privateItem) bool { return old.ID == item.ID && old.isStray })
		m.privateItems = append(m.privateItems, &privateItem{item, isStray})
	}
	m.list.changed = true
}

// privateItemsIn returns a pane's items in order. After is seqAfterAll for those at the end.
func (m *model) privateItemsIn(p *pane) (list []event.Private) {
	for _, item := range m.privateItems {
		if !p.loaded || (item.Conversation != p.in.ID && item.Conversation != 0) {
			continue
		}
		isAboveWindow := p.hasOlder && (len(p.messages) == 0 || item.After < p.messages[0].Seq)
		isInPlace := item.Thread == p.root && !isAboveWindow
		isInOpenThread := m.thread != nil && m.thread.root == item.Thread
		isOutOfSight := !isInPlace && p.root == 0 && !isInOpenThread
		item.isStray = item.isStray || (item.IsUnread() && isOutOfSight)
		shown := item.Private
		switch {
		case item.Kind != chat.PrivateForm && isInPlace:
			if item.After <= p.loadedThrough || !p.hasNewer() {
				list = append(list, shown)
			}
		case (item.isStray || item.Kind == chat.PrivateForm) && p.root == 0 && !p.hasNewer():
			shown.After = seqAfterAll
			list = append(list, shown)
		}
	}
	slices.SortStableFunc(list, func(a, b event.Private) int { return cmp.Compare(a.After, b.After) })
	return list
}

// addPrivateItems adds the rows of the items that precede message seq, and returns the other items.
func (m *model) addPrivateItems(p *pane, items []event.Private, seq uint64) []event.Private {
	for ; len(items) > 0 && (items[0].After < seq || seq == seqAfterAll); items = items[1:] {
		item := &items[0]
		author, text := m.describePrivate(item)
		if m.height >= spacedLayoutHeight {
			p.rows = append(p.rows, row{seq: seq})
		}
		heading := bold(author) + "  " + faint(m.timeOf(item.Date).Format("15:04")+" · "+render.OnlyYou)
		p.rows = append(p.rows, row{text: m.ruler.cut(heading, p.width-2), seq: seq})
		for _, line := range m.ruler.wrap(text, p.width-2-len(indent)) {
			p.rows = append(p.rows, row{text: indent + line, seq: seq})
		}
		if item.IsUnread() {
			p.noticeRows[item.ID] = len(p.rows) - 1
		}
	}
	return items
}

func (m *model) describePrivate(item *event.Private) (author, text string) {
	author = m.paint.Name(item.BotName) + " (bot)"
	switch buttons := event.ButtonsOf(item.Buttons()); {
	case item.Kind == chat.PrivateNotice:
		return "Parley", oneLine(item.Text)
	case item.Kind == chat.PrivateForm:
		return author, oneLine(item.Form.Decode().Title) + " " + faint("/form "+item.Ref()+" fills it in")
	case len(buttons) > 0:
		return author, m.formatted(item.Text) + "\n" + formatButtons(buttons) + " " + faint("/click "+item.Ref()+" NUMBER")
	}
	return author, m.formatted(item.Text)
}

// markNoticesSeen marks the notices whose last row is visible.
func (m *model) markNoticesSeen(p *pane) {
	for _, item := range m.privateItems {
		if at, isLaidOut := p.noticeRows[item.ID]; isLaidOut && !item.Seen && at >= p.offset && at < p.offset+p.height {
			item.Seen = true
			m.list.changed = true
			m.backend.MarkSeen(item.ID)
		}
	}
}

func (m *model) countNotices(c *conversation) {
	for _, item := range m.privateItems {
		if item.Conversation == c.ID && item.IsUnread() {
			c.indicator.AddNotice()
		}
	}
}

// offerForm starts a form unless that would interrupt the user, who then finds it at the end of the conversation.
func (m *model) offerForm(id linemode.FormOpened) {
	if m.dialog() == nil && !m.hasTyped() {
		m.runCommand("/form " + event.PrivateRef(uint64(id)))
	}
}

// fieldDialogRows is the height of a multi-line field.
const fieldDialogRows = 6

// showFieldPrompt opens a dialog for a form's field. After Enter, the dialog stays until the next prompt, so that
// further typing can't end up in a message.
func (m *model) showFieldPrompt(q *botform.Question) {
	early := m.closeFieldPrompt()
	d := &dialog{title: strings.TrimSuffix(q.Prompt, ": ")}
	if m.ruler.width(d.title) > m.width/2 {
		d.note = d.title
		d.title = ""
	}
	if q.Multiline {
		d.fieldRows = fieldDialogRows
	}
	d.field.Insert(q.Initial + early)
	d.onCancel = func() { m.backend.PauseForm(d.field.Text()) }
	d.onEnter = func(text string) {
		*d = dialog{note: "Waiting…", onCancel: func() {}}
		m.output = output{}
		m.backend.Answer(text)
	}
	m.fieldPrompt = d
	m.pushDialog(d)
}

// closeFieldPrompt closes the last field's dialog, and returns what was typed there while it was waiting.
func (m *model) closeFieldPrompt() (early string) {
	if d := m.fieldPrompt; d != nil && slices.Contains(m.dialogs, d) {
		early = d.field.Text()
		m.closeDialog(d)
	}
	m.fieldPrompt = nil
	return early
}

// endFieldPrompts is called when a command has ended.
func (m *model) endFieldPrompts() {
	if early := m.closeFieldPrompt(); early != "" {
		m.print("Not sent: " + safe.Text(early))
	}
}
