package tui

import (
	"cmp"
	"slices"
	"strings"

	"charm.land/bubbles/v2/help"
	"charm.land/bubbles/v2/key"
	tea "charm.land/bubbletea/v2"
	"charm.land/lipgloss/v2"

	"parley/cmd/parley/internal/event"
)

// binding is a key with what it does. The key line, the help and the mouse all go by these.
type binding struct {
	key.Binding        // its help is what the key line shows; without a text, the key is not shown there
	long        string // its line in the help; may be empty
	do          func()
}

func bind(keys, label, short, long string, do func()) binding {
	return binding{key.NewBinding(key.WithKeys(strings.Fields(keys)...), key.WithHelp(label, short)), long, do}
}

func (b binding) when(enabled bool) binding {
	b.SetEnabled(enabled)
	return b
}

// bindings are the keys that work now. The first that matches counts.
func (m *model) bindings() []binding {
	switch d := m.dialog(); {
	case d != nil:
		return append(m.dialogKeys(d), m.terminalKeys()...)
	case m.active.selected != 0:
		return slices.Concat(m.outputKeys(), m.messageKeys(), m.movingKeys(), m.terminalKeys())
	}
	return slices.Concat(m.outputKeys(), m.fieldKeys(), m.movingKeys(), m.terminalKeys())
}

func (m *model) press(k tea.KeyPressMsg) {
	for _, b := range m.bindings() {
		if key.Matches(k, b.Binding) {
			b.do()
			return
		}
	}
	switch d := m.dialog(); {
	case d != nil && d.kind == yesOrNo:
		m.dismiss()
	case d != nil:
		d.typeKey(k)
	case m.active.selected == 0 || k.Text != "":
		m.active.selected = 0
		typeInto(&m.draft().Field, k)
		if k.Text != "" {
			m.announceTyping()
		}
	}
}

func (m *model) outputKeys() []binding {
	shown := len(m.layout.output) > 0
	hide := func() { m.output = output{} }
	return []binding{
		bind("esc", "", "", "", hide).when(shown),
		bind("q", "", "", "", hide).when(shown && m.output.isHelp && m.draft().Text() == ""),
	}
}

func (m *model) fieldKeys() []binding {
	p := m.active
	d := m.draft()
	empty := d.Text() == ""
	width := p.width - 2*boxMargin
	up := func() {
		if !m.ruler.moveInField(&d.Field, width, -1) {
			p.moveSelection(-1)
		}
	}
	return []binding{
		bind("enter", "Enter", "send", `send, or do a command`, m.submit).when(!empty),
		bind("enter", "", "", "", m.submit),
		bind("ctrl+j alt+enter shift+enter", "^J", "new line", "new line; also Alt+Enter", func() { d.Insert("\n") }).
			when(!empty),
		bind("tab", "Tab", "", `complete @name, #room, :emoji or commands`, m.completion.next).when(!empty),
		bind("ctrl+p ctrl+up", "^P", "", "what you typed here before; ^N goes forward", func() { d.recall(1) }),
		bind("ctrl+n ctrl+down", "", "", "", func() { d.recall(-1) }).when(d.recalled() > 0),
		bind("esc", "Esc", "cancel", "", d.cancel).when(d.about != nil),
		bind("esc", "Esc", "close", "close the output, the quote or the thread", m.closeThread).
			when(m.thread != nil && d.about == nil),
		bind("up", "↑", "select", "select a message", up).when(empty),
		bind("up", "", "", "", up),
		bind("down", "", "", "", func() { m.ruler.moveInField(&d.Field, width, 1) }),
		bind("end", "", "", "", p.toEnd).when(d.Pos() == len(d.Text()) && (empty || p.top.seq != 0)),
		bind("ctrl+c", "^C", "stop", "", m.backend.Interrupt).when(m.state.Transfer),
		bind("ctrl+c", "^C", "", "clear the field; ^Y brings the text back", d.Clear).when(!empty),
		bind("ctrl+c", "", "", "", func() { m.brief("Ctrl+Q leaves.") }), // it may be meant for a transfer that just ended
		bind("ctrl+d", "^D", "", "leave, if the field is empty", m.leave).when(empty),
	}
}

// messageKeys has no letters: people press ↑ out of habit and type on, and no word may change a message.
func (m *model) messageKeys() []binding {
	p := m.active
	e := *cmp.Or(m.selection(), &event.Event{})
	on := func(do func(event.Event)) func() { return func() { do(e) } }
	hasText := e.Seq != 0 && !e.Unsent() && !e.Notice
	return []binding{
		bind("ctrl+c", "^C", "stop", "", m.backend.Interrupt).when(m.state.Transfer),
		bind("esc ctrl+c", "Esc", "back", "back to the field; typing does that too", func() { p.selected = 0 }),
		bind("up", "↑ ↓", "", "select another", func() { p.moveSelection(-1) }),
		bind("down", "", "", "", func() { p.moveSelection(1) }),
		bind("enter", "Enter", "thread", "open its thread", on(m.replyInThread)).
			when(e.Seq != 0 && !e.Notice && p.root == 0),
		bind("ctrl+s", "^S", "save", "save its files in the current folder", on(m.saveFiles)).when(len(e.Files) > 0),
		bind("ctrl+r", "^R", "reply", "reply with a quote", on(m.replyWithQuote)).when(hasText),
		bind("+", "+", "react", "add or remove a reaction", on(m.askForReaction)).when(hasText),
		bind("ctrl+e", "^E", "edit", "edit it", on(m.edit)).when(hasText && e.Own()),
		bind("ctrl+d delete", "^D", "take back", "take it back", on(m.takeBack)).when(hasText && e.Own()),
		bind("ctrl+y", "^Y", "copy", "copy its text", on(m.copyText)).when(hasText),
		bind("ctrl+p", "^P", "pin", "pin or unpin it", on(m.togglePin)).when(hasText),
		bind("end", "", "", "", p.toEnd),
	}
}

func (m *model) movingKeys() []binding {
	return []binding{
		bind("ctrl+k", "^K", "go to", "go to a conversation, a person or a room", m.askWhereTo),
		bind("ctrl+n", "^N", "unread", "go to the next unread conversation or thread", m.openNextUnread),
		bind("shift+tab tab", "⇧Tab", "other pane", "between the conversation and its thread", m.switchPane).
			when(m.thread != nil),
		bind("ctrl+f", "^F", "search", "search", m.askForSearch),
		bind("ctrl+g", "^G", "mentions", "the messages that mention you", m.showMentions),
		bind("ctrl+t", "^T", "threads", "the threads that you follow", m.showThreads),
		bind("ctrl+o", "^O", "file", "send a file", m.askForFile).when(m.main.in.Name != ""),
		bind("ctrl+x", "^X", "editor", "write in $EDITOR", m.openEditor),
		bind("alt+up", "Alt+↑ ↓", "", "the conversation above or below", func() { m.openNeighbour(-1) }),
		bind("alt+down", "", "", "", func() { m.openNeighbour(1) }),
		bind("pgup", "PgUp PgDn", "", "scroll", func() { m.turnPage(-1) }),
		bind("pgdown", "", "", "", func() { m.turnPage(1) }),
		bind("ctrl+end", "End", "", "skip to the newest message", m.active.toEnd),
	}
}

// terminalKeys work in dialogs too.
func (m *model) terminalKeys() []binding {
	return []binding{
		bind("f1", "F1", "help", "", m.showHelp),
		bind("ctrl+q", "^Q", "leave", "leave, and stay signed in", m.leave),
		bind("ctrl+z", "^Z", "", "suspend", func() { m.cmds = append(m.cmds, tea.Exec(suspension{}, nil)) }),
		bind("ctrl+l", "^L", "", "draw the screen again", func() { m.cmds = append(m.cmds, tea.ClearScreen) }),
	}
}

func (m *model) dialogKeys(d *dialog) []binding {
	if d.kind == yesOrNo {
		return []binding{bind("y Y", "y", "yes", "", m.accept), bind("n", "n", "no", "", m.dismiss)}
	}
	return []binding{
		bind("enter", "Enter", cmp.Or(d.enterDoes, "ok"), "", m.accept).when(len(d.items) > 0 || d.entered != nil),
		bind("tab", "Tab", "complete", "", m.completion.next).when(d.completesAs != "" && len(d.items) == 0),
		bind("down ctrl+n tab", "↑ ↓", "choose", "", func() { d.move(1) }).when(len(d.items) > 0),
		bind("up ctrl+p shift+tab", "", "", "", func() { d.move(-1) }),
		bind("pgdown", "", "", "", func() { m.turnPage(1) }),
		bind("pgup", "", "", "", func() { m.turnPage(-1) }),
		bind("esc ctrl+c", "Esc", "cancel", "", m.dismiss),
	}
}

func (m *model) switchPane() {
	if m.active == m.main {
		m.focus(m.thread)
	} else {
		m.focus(m.main)
	}
}

func (m *model) turnPage(step int) {
	switch d := m.dialog(); {
	case d != nil && len(d.items) > 0:
		d.move(step * d.height)
	case m.output.hidden > 0:
		m.output.offset += step * (len(m.layout.output) - 2)
	default:
		m.active.scroll(step * max(1, m.active.height-2))
	}
}

func (m *model) showHelp() {
	m.output = output{isHelp: true}
	section := func(title string, list []binding) {
		m.print(bold(title))
		for _, b := range list {
			if b.long != "" {
				m.print(accent(m.ruler.fit(b.Help().Key, 10)) + b.long)
			}
		}
		m.print("")
	}
	section("Anywhere (^ is Ctrl)", append(m.movingKeys(), m.terminalKeys()...))
	section("While you write", m.fieldKeys())
	section("With a message selected", m.messageKeys())
	m.print(`/help lists the commands. Hold Shift to select text with the mouse.`)
}

const keyGap = "  "

// keysInSight chooses the keys of the last line. Help always stands there, and in the field also the way out.
func (m *model) keysInSight() []binding {
	list := slices.DeleteFunc(m.bindings(), func(b binding) bool { return !b.Enabled() || b.Help().Desc == "" })
	kept := 2
	if m.active.selected != 0 || m.dialog() != nil || m.width < onePaneBelow {
		list = list[:len(list)-1]
		kept = 1
	}
	width := 1 - len(keyGap)
	for _, b := range list {
		width += b.columns()
	}
	for i := len(list) - kept - 1; i >= 0 && width > m.width; i-- {
		width -= list[i].columns()
		list = slices.Delete(list, i, i+1)
	}
	return list
}

func (b binding) columns() int { return lipgloss.Width(b.Help().Key + " " + b.Help().Desc + keyGap) }

func (m *model) keyLine() string {
	var keys []key.Binding
	for _, b := range m.keysInSight() {
		keys = append(keys, b.Binding)
	}
	line := help.Model{ShortSeparator: keyGap, Styles: help.Styles{ShortKey: boldStyle, ShortDesc: faintStyle}}
	return m.ruler.fit(" "+line.ShortHelpView(keys), m.width)
}
