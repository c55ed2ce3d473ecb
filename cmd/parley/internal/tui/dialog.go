package tui

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	tea "charm.land/bubbletea/v2"

	"parley/internal/terminal/editor"
	"parley/internal/terminal/event"
)

// dialog is a prompt or a list that temporarily replaces the draft field.
type dialog struct {
	kind      dialogKind
	title     string
	note      string // shown if there are no items
	field     editor.Field
	prefilled bool // typing replaces the field's initial text

	header    []string // sanitised lines above the items
	fieldRows int      // if greater than 1, the field is multi-line

	enterLabel string // label for Enter, where "ok" would mislead

	// typingAccepts makes any typed text choose the first item, close the dialog and continue in the draft.
	typingAccepts bool

	height        int // rows reserved for items, to keep the layout stable
	items         []item
	selectedIndex int

	filter func(text string) []item // returns the items for the typed text; may be nil
	// onEnter is called when the user presses Enter in a dialog without items, or confirms a yes/no question. It may be
	// nil.
	onEnter  func(text string)
	onCancel func() // may be nil
	// completesAs is a slash command. If it is set, Tab completes the field as if it held that command's arguments.
	completesAs string

	// unsent returns the message text that the dialog holds for a conversation that isn't open yet. It may be nil.
	unsent func() string
	// awaits is the running command, without its slash, that opens the conversation called destination.
	awaits, destination string

	messageIDs []event.MessageID // in a list of messages, the message for each item
	// pendingHits identifies the dialog's latest request for a list of messages. Responses to earlier requests are
	// dropped.
	pendingHits *resultList
}

type dialogKind uint8

const (
	textDialog dialogKind = iota
	secretDialog
	listDialog // has no text field
	confirmDialog
)

// item is a selectable row of a list dialog or of the sidebar.
type item struct {
	left, right string
	choose      func()
}

func (m *model) dialog() *dialog {
	if len(m.dialogs) == 0 {
		return nil
	}
	return m.dialogs[len(m.dialogs)-1]
}

func (m *model) pushDialog(d *dialog) {
	d.refresh()
	m.dialogs = append(m.dialogs, d)
}

func (m *model) closeDialog(d *dialog) {
	m.dialogs = slices.DeleteFunc(m.dialogs, func(open *dialog) bool { return open == d })
}

func (d *dialog) unsentText() string {
	if d.unsent == nil {
		return ""
	}
	return d.unsent()
}

func (d *dialog) refresh() {
	if d.filter != nil {
		d.items = d.filter(d.field.Text())
		d.selectedIndex = 0
	}
}

func (d *dialog) move(step int) { d.selectedIndex = max(0, min(d.selectedIndex+step, len(d.items)-1)) }

func (m *model) confirm(question string, yes func()) {
	m.pushDialog(&dialog{kind: confirmDialog, note: question, onEnter: func(string) { yes() }})
}

func (m *model) acceptDialog() {
	switch d := m.dialog(); {
	case len(d.items) > 0:
		m.closeDialog(d)
		d.items[d.selectedIndex].choose()
	case d.kind == confirmDialog:
		m.closeDialog(d)
		d.onEnter("y")
	case d.onEnter != nil:
		d.onEnter(d.field.Text())
	}
}

func (m *model) cancelDialog() {
	d := m.dialog()
	m.closeDialog(d)
	m.keepUnsent(d)
	if d.onCancel != nil {
		d.onCancel()
	}
}

// focusTextInput prepares for typed or pasted text. It reports whether a text field has focus, and shows a hint if not.
func (m *model) focusTextInput() bool {
	if d := m.dialog(); d != nil && d.typingAccepts {
		d.selectedIndex = 0
		m.acceptDialog()
	}
	if d := m.dialog(); d != nil && (d.kind == listDialog || d.kind == confirmDialog) {
		m.flash("You cannot type here. Press " + m.keys.keyName("back") + " to go back.")
		return false
	}
	return true
}

func (d *dialog) insert(text string) {
	if d.prefilled {
		d.change((*editor.Field).Clear)
	}
	d.change(func(f *editor.Field) { f.Insert(text) })
}

// change edits the field, if the dialog has one.
func (d *dialog) change(edit func(*editor.Field)) {
	before := d.field.Text()
	if d.kind == textDialog || d.kind == secretDialog {
		edit(&d.field)
		d.prefilled = false
	}
	if d.field.Text() != before {
		d.refresh()
	}
}

// renderedBox is a drawn dialog or draft field.
type renderedBox struct {
	lines     []string
	cursor    *tea.Position
	itemsFrom int // line of the first visible item
	firstItem int
}

// drawHeader draws the lines above a list dialog's items, followed by a blank row, in at most height rows.
func (m *model) drawHeader(d *dialog, width, height int) (rows []string) {
	if len(d.header) == 0 || height < 2 {
		return nil
	}
	rows = m.ruler.wrap(strings.Join(d.header, "\n"), width)
	return append(rows[:min(len(rows), height-1, shortListRows)], "")
}

func (m *model) isMultilineDialog() bool { return m.dialog().fieldRows > 1 }

func (m *model) moveInDialog(step int) {
	m.ruler.moveInField(&m.dialog().field, m.width-m.layout.sidebar-2*boxMargin-2, step)
}

// drawDialog renders a dialog as a box of at most height rows.
func (m *model) drawDialog(d *dialog, width, height int) (s renderedBox) {
	inner := width - 2*boxMargin
	var lines []string
	switch d.kind {
	case textDialog:
		text, cursor := m.ruler.drawField(&d.field, inner-2, max(1, min(d.fieldRows, height-2)))
		if d.prefilled {
			text[0] = reversed(text[0])
		}
		lines = []string{accent("› ") + text[0]}
		for _, row := range text[1:] {
			lines = append(lines, "  "+row)
		}
		s.cursor = &tea.Position{X: boxMargin + 2 + cursor.X, Y: 1 + cursor.Y}
	case listDialog:
		lines = m.drawHeader(d, inner, height-2-len(d.items))
	case secretDialog:
		lines = []string{accent("› ") + faint("(hidden)")}
		s.cursor = &tea.Position{X: boxMargin + 2, Y: 1}
	}
	fixed := len(lines)
	room := max(1, min(d.height, height-2-len(lines)))
	s.itemsFrom = 1 + fixed
	s.firstItem = d.selectedIndex / room * room
	for i := s.firstItem; i < min(len(d.items), s.firstItem+room); i++ {
		lines = append(lines, m.drawItem(d.items[i], inner, i == d.selectedIndex))
	}
	if note := cmp.Or(m.ruler.cut(m.completion.view(m.userGroups), inner), d.note); len(d.items) == 0 && note != "" {
		lines = append(lines, m.ruler.wrap(note, inner)...)
	}
	title := bold(d.title)
	if len(d.items) > room {
		title += faint(fmt.Sprintf(" %d of %d", d.selectedIndex+1, len(d.items)))
	} else if d.title == "" {
		title = ""
	}
	s.lines = m.ruler.box(title, padded(lines, min(height-2, max(len(lines), fixed+d.height))), width, accent)
	return s
}
