package tui

import (
	"slices"
	"strings"

	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/safe"
)

// From the moment the user chooses a conversation, typed text belongs to it. Opening it may have to wait for a server,
// so a dialog collects the text in the meantime and then moves it to that conversation's draft. If the conversation
// can't be opened, the dialog stays, because the user may still be typing.

const openingRows = 4

// showOpening opens the dialog that collects text for the named conversation.
func (m *model) showOpening(name, text string) *dialog {
	label := m.conversationLabel(name)
	d := &dialog{title: "Opening " + label + "…", fieldRows: openingRows, enterLabel: "new line"}
	d.field.Set(text)
	d.unsent = func() string { return strings.TrimRight(d.field.Text(), "\n") }
	d.onEnter = func(text string) {
		if text != "" && !strings.HasSuffix(text, "\n") {
			d.insert("\n")
			d.note = "Not sent, because " + label + " isn't open yet. Your text will be in its draft."
		}
	}
	m.pushDialog(d)
	return d
}

// failOpening tells the user that the dialog's conversation can't be opened, and offers to choose another one.
func (m *model) failOpening(d *dialog, name, why string) {
	d.title = "Cannot open " + m.conversationLabel(name)
	d.note = strings.TrimSpace(why + "\nText that you type here is not sent. " + m.keys.keyName("choose") +
		" chooses another conversation for it.")
	d.enterLabel = "go to"
	d.awaits = ""
	d.onEnter = func(text string) {
		m.closeDialog(d)
		if isVerb(text, "join", "create") { // the error's hint suggests these
			m.runSwitchingCommand(text)
		} else {
			m.offerDestinations("Go to", format.WithoutMe(name, m.paint.Me), d.unsent())
		}
	}
}

// openNamed calls open with the named conversation, and adds text to the draft that then has focus.
func (m *model) openNamed(name, text string, open func(*conversation)) {
	name = format.WholeGroup(name, m.paint.Me)
	c := m.findNamed(name)
	// While offline, accept the name. The servers validate it when a message is sent.
	if c == nil && m.startsOffline() && cluster.CheckRecipient(name) == nil {
		c = m.mergeSummaries(chat.Summary{Name: name, Member: true})
	}
	if c != nil {
		open(c)
		m.addToDraft(text)
		return
	}
	waiting := m.showOpening(name, text)
	queryAsync(m, func() (chat.Summary, error) { return m.backend.summary(name) }, func(s chat.Summary, err error) {
		switch {
		case !slices.Contains(m.dialogs, waiting):
		case err == nil:
			m.closeDialog(waiting)
			open(m.mergeSummaries(s))
			m.addToDraft(waiting.unsent())
		case waiting.unsent() == "":
			m.closeDialog(waiting)
			m.offerDestinations("Go to: "+oneLine(problem.From(err).Text), format.WithoutMe(name, m.paint.Me), "")
		default:
			m.failOpening(waiting, name, oneLine(problem.From(err).Text))
		}
	})
}

// addToDraft appends text to the focused draft. It ends any edit first, so that the text becomes a new message.
func (m *model) addToDraft(text string) {
	if text == "" {
		return
	}
	d := m.draft()
	if d.editing {
		d.cancel()
	}
	if d.Text() != "" {
		text = d.Text() + "\n" + text
	}
	d.Set(text)
	m.saving.due = true
}

// keepUnsent shows the text that a dialog was holding when it closed, and makes it available to the recall key.
func (m *model) keepUnsent(d *dialog) {
	if text := d.unsentText(); text != "" {
		m.draft().remember(text)
		m.print("not sent (" + m.keys.keyName("recall") + " restores the text): " + safe.Text(text))
	}
}

// isVerb reports whether line is a slash command with one of the given verbs.
func isVerb(line string, verbs ...string) bool {
	word, _ := linemode.CutWord(line)
	return strings.IndexAny(word, `\/`) == 0 && slices.Contains(verbs, word[1:])
}

// destinationOf returns the conversation that a command switches to, or "" if it doesn't switch.
func (m *model) destinationOf(line string) string {
	words := slices.DeleteFunc(strings.Fields(line)[1:], func(word string) bool { return word == "--private" })
	isAddressed := len(words) > 0 && strings.IndexAny(words[0], "#@") == 0
	switch {
	case isVerb(line, "join", "create") && len(words) > 0:
		return format.Room(words[0])
	case !isVerb(line, "thread"):
	case isAddressed && len(words) <= 2:
		return format.Bare(words[0])
	case len(words) == 1, len(words) == 0 && m.active.root != 0:
		return m.active.in.FullName()
	}
	return ""
}

// runSwitchingCommand runs a command and, if it switches to another conversation or thread, collects the text that is
// typed until it has finished.
func (m *model) runSwitchingCommand(line string) {
	if name := m.destinationOf(line); name != "" {
		d := m.showOpening(name, "")
		d.awaits = line[1:]
		d.destination = name
	}
	m.runCommand(line)
}

// finishSwitch opens the conversation that a command has switched to, and reports whether it did. If the user has
// cancelled the dialog, it does nothing, because a late result must not redirect their input.
func (m *model) finishSwitch(p linemode.CommandOutput) (moved bool) {
	i := slices.IndexFunc(m.dialogs, func(d *dialog) bool {
		return p.Ends != nil && d.awaits != "" && d.awaits == p.Ends.Line[1:]
	})
	if i < 0 {
		return false
	}
	d := m.dialogs[i]
	switch {
	case p.Moves != nil:
		m.closeDialog(d)
		m.output = output{}
		m.openNamed(p.Moves.Name, d.unsent(), func(c *conversation) {
			m.open(c)
			if p.Moves.Root != 0 {
				m.openThread(p.Moves.Root, nil)
			}
		})
	case p.Failed || p.Deselects:
		m.failOpening(d, d.destination, "")
	default: // it is already open
		m.closeDialog(d)
		m.addToDraft(d.unsent())
	}
	return p.Moves != nil
}

// openRecipients handles the arguments of /dm and /query, and reports false if they are a message that can be sent
// immediately. The text after several names waits in the draft, because "@bob @cy is leaving" might not be for cy.
func (m *model) openRecipients(rest string, sends bool) bool {
	rest = strings.TrimLeft(rest, " ")
	name, text := format.CutSeveralNames(rest, m.paint.Me)
	if name == "" {
		name, text = linemode.CutWord(rest)
	} else {
		sends = false
	}
	switch {
	case name == "":
		m.askWhereTo()
	case strings.TrimSpace(text) == "":
		m.openNamed(format.Bare(name), "", m.open)
	case sends:
		return false
	default:
		m.openNamed(format.Bare(name), m.asDraft(text), func(c *conversation) {
			m.open(c)
			m.print("Not sent yet. Press " + m.keys.keyName("send") + " to send your text to " + c.label + ".")
		})
	}
	return true
}
