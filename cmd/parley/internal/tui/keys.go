package tui

import (
	"slices"
	"strings"

	"charm.land/bubbles/v2/help"
	"charm.land/bubbles/v2/key"
	tea "charm.land/bubbletea/v2"
	"charm.land/lipgloss/v2"

	"parley/internal/terminal/editor"
	"parley/internal/terminal/safe"
)

// scope returns the context that has keyboard focus.
func (m *model) scope() scope {
	s := inField
	switch d := m.dialog(); {
	case d != nil && d.kind == confirmDialog:
		return inQuestion
	case d != nil:
		return inDialog
	case m.active.selected != 0:
		s = onMessage
	}
	if m.output.isHelp && len(m.layout.output) > 0 && !m.hasTyped() {
		s |= inHelp
	}
	return s
}

// enabledBindings returns the bindings whose actions are currently available.
func (m *model) enabledBindings() (list bindings) {
	here := m.scope()
	for _, b := range m.keys.bindings {
		if b.scopes&here != 0 && (b.enabled == nil || b.enabled(m)) {
			list = append(list, b)
		}
	}
	return list
}

func (m *model) handleKeyPress(k tea.KeyPressMsg) {
	possible := m.enabledBindings()
	for _, name := range keyNames(k.Key(), m.scope() == inQuestion) {
		if b := possible.forKey(name); b != nil {
			b.do(m)
			return
		}
	}
	switch d := m.dialog(); {
	case isInUnknownLayout(k.Key()):
		m.usePlainKeys()
	case d != nil && d.kind == confirmDialog:
		m.cancelDialog()
	case k.Text != "":
		m.typeText(k.Text)
	}
}

func (m *model) typeText(text string) {
	takes := m.focusTextInput()
	switch d := m.dialog(); {
	case !takes:
	case d != nil:
		d.insert(text)
	default:
		m.active.selected = 0
		m.draft().Insert(text)
		m.announceTyping()
	}
}

// editField applies the named editor.Field operation to the focused field.
func (m *model) editField(name string) {
	if d := m.dialog(); d != nil {
		d.change(func(f *editor.Field) { f.Do(name) })
	} else {
		m.draft().Do(name)
	}
}

// helpSection returns the index in helpTitles of the section for a scope's actions.
func helpSection(where scope) int {
	switch {
	case where == inField:
		return 1
	case where == onMessage:
		return 2
	case where == inTextInput:
		return 3
	case where&(inPanes|inHelp) == 0:
		return 4
	}
	return 0
}

var helpTitles = []string{"Anywhere (^ is Ctrl)", "While writing", "With a message selected", "In any field",
	"In a list or prompt"}

func (m *model) showHelp() {
	m.output = output{isHelp: true}
	for section, title := range helpTitles {
		m.print(bold(title))
		for _, b := range m.keys.bindings {
			if helpSection(b.scopes) == section {
				m.print(m.helpLine(b))
			}
		}
		m.print("")
	}
	if m.keys.path != "" {
		m.print("Action names are in brackets. To change a key, add a line such as go-to = alt+k to " +
			safe.Text(m.keys.path))
	}
	m.print(`/help lists the commands. Hold Shift to select text with the mouse.`)
}

// helpLine formats an action for the F1 help: its first key, description, other keys and name.
func (m *model) helpLine(b *binding) string {
	const keyColumns = 9
	labels := []string{"no key"}
	if len(b.boundKeys) > 0 {
		labels = nil
	}
	for _, k := range b.boundKeys {
		labels = append(labels, shortLabel(k))
	}
	text := b.help
	if len(labels) > 1 {
		text += "; also " + strings.Join(labels[1:], ", ")
	}
	gap := strings.Repeat(" ", max(1, keyColumns-m.ruler.width(labels[0])))
	lead := accent(labels[0]) + gap
	width := m.width - m.layout.sidebar - 2*boxMargin - m.ruler.width(lead)
	rows := m.ruler.wrap(text+" "+faint("("+b.name+")"), max(width, minWidth))
	return lead + strings.Join(rows, "\n"+strings.Repeat(" ", m.ruler.width(lead)))
}

// keyHint is an entry in the key hint bar on the last line.
type keyHint struct {
	label, word string
	do          func()
	alwaysShown bool // kept even if the bar is too narrow
}

const keyGap = "  "

func (h keyHint) columns() int { return lipgloss.Width(h.label + " " + h.word + keyGap) }

// visibleKeyHints returns the entries that fit in the key hint bar. It includes only keys that currently trigger their
// action.
func (m *model) visibleKeyHints() (list []keyHint) {
	possible := m.enabledBindings()
	width := 1 - len(keyGap)
	for _, b := range possible {
		if b.hint == nil || b.hint(m) == "" {
			continue
		}
		label := possible.label(b.name)
		if label == "" {
			continue
		}
		if b.pairedWith != "" {
			label = strings.TrimSpace(possible.label(b.pairedWith) + " " + label)
		}
		h := keyHint{label, b.hint(m), func() { b.do(m) }, b.scopes == everywhere}
		list = append(list, h)
		width += h.columns()
	}
	for i := len(list) - 1; i >= 0 && width > m.width; i-- {
		if !list[i].alwaysShown {
			width -= list[i].columns()
			list = slices.Delete(list, i, i+1)
		}
	}
	return list
}

func (m *model) keyHintBar() string {
	var keys []key.Binding
	for _, h := range m.visibleKeyHints() {
		keys = append(keys, key.NewBinding(key.WithKeys(h.label), key.WithHelp(h.label, h.word)))
	}
	line := help.Model{ShortSeparator: keyGap, Styles: help.Styles{ShortKey: boldStyle, ShortDesc: faintStyle}}
	return m.ruler.fit(" "+line.ShortHelpView(keys), m.width)
}
