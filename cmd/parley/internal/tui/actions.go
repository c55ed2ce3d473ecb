package tui

import (
	"cmp"

	tea "charm.land/bubbletea/v2"

	"parley/cmd/parley/internal/event"
)

// action is a command that can be bound to a key. Key handling, the key hint bar, the F1 help, the mouse and the key
// bindings file are all driven by the table of actions.
type action struct {
	// name identifies the action in the key bindings file. Users' files depend on it, so it must not change.
	name  string
	keys  string // default keys, in Bubble Tea's notation
	where scope
	help  string // description in the F1 help

	do   func(*model)
	when func(*model) bool // nil means always enabled
	// hint returns the action's label in the key hint bar, or "" to omit it. It may be nil.
	hint func(*model) string
	// pairedWith names another action whose key shares this action's entry in the key hint bar.
	pair string
}

// scope is a bit set of the contexts that can have keyboard focus.
type scope uint8

const (
	inField scope = 1 << iota
	onMessage
	inDialog
	inQuestion // a yes/no dialog
	// inHelp is combined with inField or onMessage while the help is shown and the draft is empty.
	inHelp

	inPanes    = inField | onMessage
	whileTyped = inField | inDialog
	everywhere = inPanes | inDialog | inQuestion
)

// actionTable lists all actions. If two have the same default key, the first enabled one gets it. The key hint bar uses
// the same order, and drops the last entries if it is too narrow.
//
// No action on a message has a plain letter as its default key. Users press ↑ out of habit and keep typing, and that
// must never modify a message.
func actionTable() []action {
	return []action{
		{name: "yes", keys: "y Y ctrl+y", where: inQuestion, help: "confirm", hint: says("yes"), do: (*model).accept},
		{name: "no", keys: "n", where: inQuestion, help: "cancel (any other key also cancels)", hint: says("no"),
			do: (*model).dismiss},
		{name: "choose", keys: "enter", where: inDialog, help: "choose the selected item", do: (*model).accept,
			when: func(m *model) bool { return m.hasItems() || m.dialog().entered != nil },
			hint: func(m *model) string { return cmp.Or(m.dialog().enterDoes, "ok") }},
		{name: "send", keys: "enter", where: inField, help: "send the message or run the command", do: (*model).submit,
			hint: saysIf((*model).hasTyped, "send")},
		{name: "new-line", keys: "ctrl+j alt+enter shift+enter", where: inField, help: "insert a new line",
			hint: says("new line"),
			when: (*model).hasTyped, do: func(m *model) { m.draft().Insert("\n") }},
		{name: "send-later", keys: "alt+e", where: inField, help: "schedule the message", do: (*model).sendLater,
			hint: saysIf((*model).hasTyped, "later")},
		{name: "send-file-later", keys: "alt+e", where: inDialog, help: "schedule the file whose path you typed",
			do: (*model).sendFileLater, when: (*model).asksForFile, hint: says("later")},
		{name: "text-new-line", keys: "ctrl+j alt+enter shift+enter", where: inDialog,
			help: "insert a new line in a scheduled message",
			hint: says("new line"), when: (*model).editsLines, do: func(m *model) { m.dialog().insert("\n") }},
		{name: "text-up", keys: "up", where: inDialog, help: "move up in a scheduled message",
			when: (*model).editsLines,
			do:   func(m *model) { m.moveInDialog(-1) }},
		{name: "text-down", keys: "down", where: inDialog, help: "move down in a scheduled message",
			when: (*model).editsLines,
			do:   func(m *model) { m.moveInDialog(1) }},
		{name: "complete", keys: "tab", where: whileTyped, help: "complete @name, #room, :emoji or commands",
			when: (*model).canComplete, do: func(m *model) { m.completion.next() },
			hint: saysIf(func(m *model) bool { return m.dialog() != nil }, "complete")},
		{name: "choice-down", keys: "down ctrl+n tab", where: inDialog, help: "select the next item",
			hint: says("choose"), pair: "choice-up",
			when: (*model).hasItems, do: func(m *model) { m.dialog().move(1) }},
		{name: "choice-up", keys: "up ctrl+p shift+tab", where: inDialog, help: "select the previous item",
			do: func(m *model) { m.dialog().move(-1) }},
		{name: "recall", keys: "ctrl+p ctrl+up", where: inField, help: "recall earlier input",
			do: func(m *model) { m.draft().recall(1) }},
		{name: "recall-next", keys: "ctrl+n ctrl+down", where: inField, help: "recall later input",
			when: func(m *model) bool { return m.draft().recalled() > 0 }, do: func(m *model) { m.draft().recall(-1) }},
		{name: "back", keys: "esc", where: inPanes | inDialog, help: "close a list, the output, a quote or the thread",
			do: (*model).back, hint: (*model).backHint},
		{name: "close-help", keys: "q", where: inHelp, help: "close this help", do: func(m *model) {
			m.output = output{}
		}},
		{name: "up", keys: "up", where: inField, help: "move up a line, then select a message", do: (*model).upInField,
			hint: saysIf(func(m *model) bool { return !m.hasTyped() }, "select")},
		{name: "down", keys: "down", where: inField, help: "move down a line", do: func(m *model) { m.moveInDraft(1) }},
		{name: "stop", keys: "ctrl+c", where: inPanes | inDialog, help: "stop a transfer, or clear the field",
			do:   (*model).stop,
			hint: saysIf(func(m *model) bool { return m.state.Transfer && m.dialog() == nil }, "stop")},
		{name: "leave-if-empty", keys: "ctrl+d", where: inField, help: "quit if the field is empty",
			when: func(m *model) bool { return !m.hasTyped() }, do: (*model).leave},

		{name: "unsent", keys: "alt+w", where: inPanes, help: "show drafts, or withdraw pending messages",
			do: (*model).showUnsent, hint: saysIf(func(m *model) bool {
				return m.state.Trouble != "" && m.pending() > 0
			}, "not sent")},
		{name: "next-hit", keys: "alt+n f3", where: inPanes, help: "go to the next search or list result",
			pair: "previous-hit",
			hint: saysIf((*model).isAtHit, "hits"), when: (*model).hasHits, do: func(m *model) {
				m.stepThroughHits(1)
			}},
		{name: "previous-hit", keys: "alt+p shift+f3", where: inPanes, help: "go to the previous result",
			when: (*model).hasHits, do: func(m *model) { m.stepThroughHits(-1) }},

		{name: "select-up", keys: "up", where: onMessage, help: "select the previous message", do: func(m *model) {
			m.active.moveSelection(-1)
		}},
		{name: "select-down", keys: "down", where: onMessage, help: "select the next message", do: func(m *model) {
			m.active.moveSelection(1)
		}},
		{name: "thread", keys: "enter", where: onMessage, help: "open its thread", hint: says("thread"),
			when: func(m *model) bool { return selected(isWritten)(m) && m.active.root == 0 },
			do:   onSelected((*model).replyInThread)},
		{name: "open", keys: "ctrl+o", where: onMessage, help: "open its link or file", hint: says("open"),
			when: selected(hasLinksOrFiles), do: onSelected((*model).openLinkOrFile)},
		{name: "copy-link", keys: "ctrl+u", where: onMessage, help: "copy its link", hint: says("copy link"),
			when: selected(hasLinks), do: onSelected((*model).copyLinkOf)},
		{name: "save-files", keys: "ctrl+s", where: onMessage, help: "save its files in the current folder",
			hint: says("save"),
			when: (*model).showsFiles, do: (*model).saveShownFiles},
		{name: "reply", keys: "ctrl+r", where: onMessage, help: "reply with a quote", hint: says("reply"),
			when: selected(hasText), do: onSelected((*model).replyWithQuote)},
		{name: "react", keys: "+", where: onMessage, help: "add or remove a reaction", hint: says("react"),
			when: selected(hasText), do: onSelected((*model).askForReaction)},
		{name: "edit", keys: "ctrl+e", where: onMessage, help: "edit it", hint: says("edit"),
			when: selected(hasOwnText), do: onSelected((*model).edit)},
		{name: "take-back", keys: "ctrl+d delete", where: onMessage, help: "delete it", hint: says("delete"),
			when: selected(hasOwnText), do: onSelected((*model).takeBack)},
		{name: "copy", keys: "ctrl+y", where: onMessage, help: "copy its text", hint: says("copy"),
			when: selected(hasText), do: onSelected((*model).copyText)},
		{name: "pin", keys: "ctrl+p", where: onMessage, help: "pin or unpin it", hint: says("pin"),
			when: selected(hasText), do: onSelected((*model).togglePin)},
		{name: "save-for-later", keys: "alt+b", where: onMessage, help: "save or unsave it",
			when: selected(hasText), do: onSelected((*model).toggleSaved)},
		{name: "remind", keys: "alt+r", where: onMessage, help: "set, complete or snooze a reminder",
			hint: says("remind"), when: selected(hasText), do: onSelected((*model).remindOf)},
		{name: "mark-unread", keys: "alt+m", where: onMessage, help: "mark it as unread",
			when: selected(hasText), do: onSelected((*model).markUnread)},

		{name: "go-to", keys: "ctrl+k", where: inPanes, help: "go to a conversation, a person or a room",
			hint: says("go to"),
			do:   (*model).askWhereTo},
		{name: "next-unread", keys: "ctrl+n", where: inPanes, help: "go to the next unread conversation or thread",
			hint: says("unread"),
			do:   (*model).openNextUnread},
		{name: "other-pane", keys: "shift+tab tab", where: inPanes, help: "switch between conversation and thread",
			hint: says("other pane"), when: func(m *model) bool { return m.thread != nil }, do: (*model).switchPane},
		{name: "search", keys: "ctrl+f", where: inPanes, help: "search", hint: says("search"),
			do: (*model).askForSearch},
		{name: "mentions", keys: "ctrl+g", where: inPanes, help: "show your mentions", hint: says("mentions"),
			do: (*model).showMentions},
		{name: "threads", keys: "ctrl+t", where: inPanes, help: "show followed threads", hint: says("threads"),
			do: (*model).showThreads},
		{name: "saved", keys: "alt+v", where: inPanes, help: "show saved messages", do: (*model).showSaved},
		{name: "later", keys: "alt+a", where: inPanes, help: "show scheduled messages and reminders",
			do: (*model).showLater},
		{name: "star", keys: "alt+s", where: inPanes, help: "star or unstar the conversation",
			when: (*model).isMember, do: (*model).toggleStar},
		{name: "collapse", keys: "alt+z", where: inPanes, help: "collapse or expand the sidebar section",
			when: (*model).isMember, do: (*model).toggleOpenSection},
		{name: "close", keys: "alt+x", where: inPanes, help: "close or reopen the DM or group DM",
			when: (*model).isMember, do: (*model).toggleClosed},
		{name: "send-file", keys: "ctrl+o", where: inPanes, help: "send a file", hint: says("file"),
			when: func(m *model) bool { return m.main.in.Name != "" }, do: (*model).askForFile},
		{name: "editor", keys: "ctrl+x", where: inPanes, help: "write in $EDITOR", hint: says("editor"),
			do: (*model).openEditor},
		{name: "links", keys: "alt+u", where: inPanes, help: "open or copy a link on the screen",
			do: (*model).showLinks},
		{name: "hide-list", keys: "alt+l", where: inPanes, help: "hide or show the sidebar",
			do: func(m *model) { m.listHidden = !m.listHidden }},
		{name: "previous", keys: "alt+o ctrl+^ ctrl+6", where: inPanes, help: "return to the previous conversation",
			do: (*model).openPrevious},
		{name: "conversation-up", keys: "alt+up", where: inPanes, help: "open the conversation above",
			do: func(m *model) { m.openNeighbour(-1) }},
		{name: "conversation-down", keys: "alt+down", where: inPanes, help: "open the conversation below",
			do: func(m *model) { m.openNeighbour(1) }},
		{name: "page-up", keys: "pgup", where: inPanes | inDialog, help: "scroll up",
			do: func(m *model) { m.turnPage(-1) }},
		{name: "page-down", keys: "pgdown", where: inPanes | inDialog, help: "scroll down",
			do: func(m *model) { m.turnPage(1) }},
		{name: "end", keys: "end", where: inPanes, help: "skip to the newest message, from the end of the field",
			when: (*model).isAtEndOfField, do: func(m *model) { m.active.toEnd() }},
		{name: "newest", keys: "ctrl+end", where: inPanes, help: "skip to the newest message",
			do: func(m *model) { m.active.toEnd() }},

		{name: "help", keys: "f1", where: everywhere, help: "show this help", hint: says("help"),
			do: (*model).showHelp},
		{name: "leave", keys: "ctrl+q", where: everywhere, help: "quit without signing out", do: (*model).leave,
			hint: saysIf(func(m *model) bool { return m.scope()&inField != 0 && m.width >= onePaneBelow }, "quit")},
		{name: "suspend", keys: "ctrl+z", where: everywhere, help: "suspend",
			do: func(m *model) { m.cmds = append(m.cmds, tea.Exec(suspension{}, nil)) }},
		{name: "redraw", keys: "ctrl+l", where: everywhere, help: "redraw the screen",
			do: func(m *model) { m.cmds = append(m.cmds, tea.ClearScreen) }},

		editing("left", "left ctrl+b", "a character left"),
		editing("right", "right", "a character right"),
		editing("word-left", "alt+b ctrl+left alt+left", "a word left"),
		editing("word-right", "alt+f ctrl+right alt+right", "a word right"),
		editing("line-start", "ctrl+a home", "to the start"),
		editing("line-end", "ctrl+e end", "to the end"),
		editing("erase", "backspace shift+backspace ctrl+h", "delete the previous character"),
		editing("delete", "delete ctrl+d", "delete the next character"),
		editing("cut-to-space", "ctrl+w", "cut back to a space"),
		editing("cut-word", "alt+backspace ctrl+backspace", "cut a word"),
		editing("cut-next-word", "alt+d", "cut the next word"),
		editing("cut-to-start", "ctrl+u", "cut back to the start"),
		editing("put-back", "ctrl+y", "paste the last text cut or cleared"),
		editing("undo", "ctrl+_ ctrl+/ ctrl+shift+-", "undo"),
	}
}

// editAction returns the action for the editor.Field operation with the given name.
func editing(name, keys, help string) action {
	return action{name: name, keys: keys, where: whileTyped, help: help, do: func(m *model) { m.editField(name) }}
}

func says(word string) func(*model) string { return func(*model) string { return word } }

func saysIf(holds func(*model) bool, word string) func(*model) string {
	return func(m *model) string {
		if holds(m) {
			return word
		}
		return ""
	}
}

// whenSelected turns a predicate on a message into a condition on the selected message.
func selected(fits func(*event.Event) bool) func(*model) bool {
	return func(m *model) bool { return m.selection() != nil && fits(m.selection()) }
}

func onSelected(do func(*model, event.Event)) func(*model) {
	return func(m *model) { do(m, *m.selection()) }
}

func isWritten(e *event.Event) bool  { return !e.Notice }
func hasText(e *event.Event) bool    { return isWritten(e) && !e.Unsent() }
func hasOwnText(e *event.Event) bool { return hasText(e) && e.Own() }
func hasFiles(e *event.Event) bool   { return len(e.Files) > 0 }

func (m *model) hasTyped() bool { return m.draft().Text() != "" }
func (m *model) hasItems() bool { return len(m.dialog().items) > 0 }

func (m *model) canComplete() bool {
	if d := m.dialog(); d != nil {
		return d.completesAs != "" && len(d.items) == 0
	}
	return m.hasTyped()
}

// isAtEndOfField reports whether End would have no effect in the draft, or the draft doesn't have focus.
func (m *model) isAtEndOfField() bool {
	d := m.draft()
	atEnd := d.Pos() == len(d.Text())
	return m.active.selected != 0 || !m.hasTyped() || (atEnd && m.active.top.seq != 0)
}

func (m *model) back() {
	switch {
	case m.dialog() != nil:
		m.dismiss()
	case len(m.layout.output) > 0:
		m.output = output{}
	case m.active.selected != 0:
		m.active.selected = 0
	case m.draft().about != nil:
		m.draft().cancel()
	case m.thread != nil:
		m.closeThread()
	}
}

func (m *model) backHint() string {
	switch {
	case m.dialog() != nil:
		return "cancel"
	case m.active.selected != 0:
		return "back"
	case m.draft().about != nil:
		return "cancel"
	case m.thread != nil:
		return "close"
	}
	return ""
}

func (m *model) stop() {
	switch {
	case m.dialog() != nil:
		m.dismiss()
	case m.state.Transfer:
		m.backend.Interrupt()
	case m.active.selected != 0:
		m.active.selected = 0
	case m.hasTyped():
		m.draft().Clear()
	default:
		// Don't quit, because the key may have been intended for a transfer that just finished.
		m.brief(m.keys.spelled("leave") + " quits.")
	}
}

func (m *model) moveInDraft(step int) bool {
	return m.ruler.moveInField(&m.draft().Field, m.active.width-2*boxMargin, step)
}

func (m *model) upInField() {
	moved := m.moveInDraft(-1)
	if !moved {
		m.active.moveSelection(-1)
	}
}

func (m *model) openPrevious() {
	if len(m.recent) < 2 {
		m.brief("No previous conversation.")
		return
	}
	m.open(m.recent[1].in)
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
