package tui

import (
	"cmp"

	tea "charm.land/bubbletea/v2"

	"parley/internal/terminal/event"
)

// action is a command that can be bound to a key. Key handling, the key hint bar, the F1 help, the mouse and the key
// bindings file are all driven by the table of actions.
type action struct {
	// name identifies the action in the key bindings file. Users' files depend on it, so it must not change.
	name   string
	keys   string // default keys, in Bubble Tea's notation
	scopes scope
	help   string // description in the F1 help

	do      func(*model)
	enabled func(*model) bool // nil means always enabled
	// hint returns the action's label in the key hint bar, or "" to omit it. It may be nil.
	hint func(*model) string
	// pairedWith names another action whose key shares this action's entry in the key hint bar.
	pairedWith string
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

	inPanes     = inField | onMessage
	inTextInput = inField | inDialog
	everywhere  = inPanes | inDialog | inQuestion
)

// actionTable lists all actions. If two have the same default key, the first enabled one gets it. The key hint bar uses
// the same order, and drops the last entries if it is too narrow.
//
// No action on a message has a plain letter as its default key. Users press ↑ out of habit and keep typing, and that
// must never modify a message.
func actionTable() []action {
	return []action{
		{name: "yes", keys: "y Y ctrl+y", scopes: inQuestion, help: "confirm", hint: staticHint("yes"), do: (*model).acceptDialog},
		{name: "no", keys: "n", scopes: inQuestion, help: "cancel (any other key also cancels)", hint: staticHint("no"),
			do: (*model).cancelDialog},
		{name: "choose", keys: "enter", scopes: inDialog, help: "choose the selected item", do: (*model).acceptDialog,
			enabled: func(m *model) bool { return m.hasItems() || m.dialog().onEnter != nil },
			hint:    func(m *model) string { return cmp.Or(m.dialog().enterLabel, "ok") }},
		{name: "send", keys: "enter", scopes: inField, help: "send the message or run the command", do: (*model).submit,
			hint: hintIf((*model).hasTyped, "send")},
		{name: "new-line", keys: "ctrl+j alt+enter shift+enter", scopes: inField, help: "insert a new line",
			hint:    staticHint("new line"),
			enabled: (*model).hasTyped, do: func(m *model) { m.draft().Insert("\n") }},
		{name: "send-later", keys: "alt+e", scopes: inField, help: "schedule the message", do: (*model).sendLater,
			hint: hintIf((*model).hasTyped, "later")},
		{name: "send-file-later", keys: "alt+e", scopes: inDialog, help: "schedule the file whose path you typed",
			do: (*model).sendFileLater, enabled: (*model).hasFileDialogInput, hint: staticHint("later")},
		{name: "text-new-line", keys: "ctrl+j alt+enter shift+enter", scopes: inDialog,
			help: "insert a new line in a scheduled message or form",
			hint: staticHint("new line"), enabled: (*model).isMultilineDialog, do: func(m *model) { m.dialog().insert("\n") }},
		{name: "text-up", keys: "up", scopes: inDialog, help: "move up in a scheduled message or form",
			enabled: (*model).isMultilineDialog,
			do:      func(m *model) { m.moveInDialog(-1) }},
		{name: "text-down", keys: "down", scopes: inDialog, help: "move down in a scheduled message or form",
			enabled: (*model).isMultilineDialog,
			do:      func(m *model) { m.moveInDialog(1) }},
		{name: "complete", keys: "tab", scopes: inTextInput, help: "complete @name, #room, :emoji or commands",
			enabled: (*model).canComplete, do: func(m *model) { m.completion.next() },
			hint: hintIf(func(m *model) bool { return m.dialog() != nil }, "complete")},
		{name: "choice-down", keys: "down ctrl+n tab", scopes: inDialog, help: "select the next item",
			hint: staticHint("choose"), pairedWith: "choice-up",
			enabled: (*model).hasItems, do: func(m *model) { m.dialog().move(1) }},
		{name: "choice-up", keys: "up ctrl+p shift+tab", scopes: inDialog, help: "select the previous item",
			do: func(m *model) { m.dialog().move(-1) }},
		{name: "recall", keys: "ctrl+p ctrl+up", scopes: inField, help: "recall earlier input",
			do: func(m *model) { m.draft().stepThroughHistory(1) }},
		{name: "recall-next", keys: "ctrl+n ctrl+down", scopes: inField, help: "recall later input",
			enabled: func(m *model) bool { return m.draft().historyDepth() > 0 },
			do:      func(m *model) { m.draft().stepThroughHistory(-1) }},
		{name: "back", keys: "esc", scopes: inPanes | inDialog, help: "close a list, the output, a quote or the thread",
			do: (*model).handleBackKey, hint: (*model).backHint},
		{name: "close-help", keys: "q", scopes: inHelp, help: "close this help", do: func(m *model) {
			m.output = output{}
		}},
		{name: "up", keys: "up", scopes: inField, help: "move up a line, then select a message", do: (*model).upInField,
			hint: hintIf(func(m *model) bool { return !m.hasTyped() }, "select")},
		{name: "down", keys: "down", scopes: inField, help: "move down a line", do: func(m *model) { m.moveInDraft(1) }},
		{name: "stop", keys: "ctrl+c", scopes: inPanes | inDialog, help: "stop a transfer, or clear the field",
			do:   (*model).handleStopKey,
			hint: hintIf(func(m *model) bool { return m.state.Transfer && m.dialog() == nil }, "stop")},
		{name: "leave-if-empty", keys: "ctrl+d", scopes: inField, help: "quit if the field is empty",
			enabled: func(m *model) bool { return !m.hasTyped() }, do: (*model).leave},

		{name: "unsent", keys: "alt+w", scopes: inPanes, help: "show drafts, or withdraw pending messages",
			do: (*model).showUnsent, hint: hintIf(func(m *model) bool {
				return m.state.Outage != "" && m.countPending() > 0
			}, "not sent")},
		{name: "next-hit", keys: "alt+n f3", scopes: inPanes, help: "go to the next search or list result",
			pairedWith: "previous-hit",
			hint:       hintIf((*model).isAtHit, "hits"), enabled: (*model).hasHits, do: func(m *model) {
				m.stepThroughHits(1)
			}},
		{name: "previous-hit", keys: "alt+p shift+f3", scopes: inPanes, help: "go to the previous result",
			enabled: (*model).hasHits, do: func(m *model) { m.stepThroughHits(-1) }},

		{name: "select-up", keys: "up", scopes: onMessage, help: "select the previous message", do: func(m *model) {
			m.active.moveSelection(-1)
		}},
		{name: "select-down", keys: "down", scopes: onMessage, help: "select the next message", do: func(m *model) {
			m.active.moveSelection(1)
		}},
		{name: "click", keys: "alt+c", scopes: onMessage, help: "click one of its buttons", hint: staticHint("click"),
			enabled: whenSelected(hasButtons), do: onSelected((*model).askForButton)},
		{name: "thread", keys: "enter", scopes: onMessage, help: "open its thread", hint: staticHint("thread"),
			enabled: func(m *model) bool { return whenSelected(isUserMessage)(m) && m.active.root == 0 },
			do:      onSelected((*model).replyInThread)},
		{name: "open", keys: "ctrl+o", scopes: onMessage, help: "open its link or file", hint: staticHint("open"),
			enabled: whenSelected(hasLinksOrFiles), do: onSelected((*model).openLinkOrFile)},
		{name: "copy-link", keys: "ctrl+u", scopes: onMessage, help: "copy its link", hint: staticHint("copy link"),
			enabled: whenSelected(hasLinks), do: onSelected((*model).copyLinkOf)},
		{name: "save-files", keys: "ctrl+s", scopes: onMessage, help: "save its files in the current folder",
			hint:    staticHint("save"),
			enabled: (*model).showsFiles, do: (*model).saveShownFiles},
		{name: "reply", keys: "ctrl+r", scopes: onMessage, help: "reply with a quote", hint: staticHint("reply"),
			enabled: whenSelected(hasText), do: onSelected((*model).replyWithQuote)},
		{name: "react", keys: "+", scopes: onMessage, help: "add or remove a reaction", hint: staticHint("react"),
			enabled: whenSelected(hasText), do: onSelected((*model).askForReaction)},
		{name: "edit", keys: "ctrl+e", scopes: onMessage, help: "edit it", hint: staticHint("edit"),
			enabled: whenSelected(hasOwnText), do: onSelected((*model).edit)},
		{name: "take-back", keys: "ctrl+d delete", scopes: onMessage, help: "delete it", hint: staticHint("delete"),
			enabled: whenSelected(hasOwnText), do: onSelected((*model).confirmDelete)},
		{name: "copy", keys: "ctrl+y", scopes: onMessage, help: "copy its text", hint: staticHint("copy"),
			enabled: whenSelected(hasText), do: onSelected((*model).copyText)},
		{name: "pin", keys: "ctrl+p", scopes: onMessage, help: "pin or unpin it", hint: staticHint("pin"),
			enabled: whenSelected(hasText), do: onSelected((*model).togglePin)},
		{name: "save-for-later", keys: "alt+b", scopes: onMessage, help: "save or unsave it",
			enabled: whenSelected(hasText), do: onSelected((*model).toggleSaved)},
		{name: "remind", keys: "alt+r", scopes: onMessage, help: "set, complete or snooze a reminder",
			hint: staticHint("remind"), enabled: whenSelected(hasText), do: onSelected((*model).askForReminder)},
		{name: "mark-unread", keys: "alt+m", scopes: onMessage, help: "mark it as unread",
			enabled: whenSelected(hasText), do: onSelected((*model).markUnread)},

		{name: "go-to", keys: "ctrl+k", scopes: inPanes, help: "go to a conversation, a person or a room",
			hint: staticHint("go to"),
			do:   (*model).askWhereTo},
		{name: "next-unread", keys: "ctrl+n", scopes: inPanes, help: "go to the next unread conversation or thread",
			hint: staticHint("unread"),
			do:   (*model).openNextUnread},
		{name: "other-pane", keys: "shift+tab tab", scopes: inPanes, help: "switch between conversation and thread",
			hint: staticHint("other pane"), enabled: func(m *model) bool { return m.thread != nil }, do: (*model).switchPane},
		{name: "search", keys: "ctrl+f", scopes: inPanes, help: "search", hint: staticHint("search"),
			do: (*model).askForSearch},
		{name: "mentions", keys: "ctrl+g", scopes: inPanes, help: "show your mentions", hint: staticHint("mentions"),
			do: (*model).showMentions},
		{name: "threads", keys: "ctrl+t", scopes: inPanes, help: "show followed threads", hint: staticHint("threads"),
			do: (*model).showThreads},
		{name: "saved", keys: "alt+v", scopes: inPanes, help: "show saved messages", do: (*model).showSaved},
		{name: "later", keys: "alt+a", scopes: inPanes, help: "show scheduled messages and reminders",
			do: (*model).showLater},
		{name: "star", keys: "alt+s", scopes: inPanes, help: "star or unstar the conversation",
			enabled: (*model).isMember, do: (*model).toggleStar},
		{name: "collapse", keys: "alt+z", scopes: inPanes, help: "collapse or expand the sidebar section",
			enabled: (*model).isMember, do: (*model).toggleOpenSection},
		{name: "close", keys: "alt+x", scopes: inPanes, help: "close or reopen the DM or group DM",
			enabled: (*model).isMember, do: (*model).toggleClosed},
		{name: "send-file", keys: "ctrl+o", scopes: inPanes, help: "send a file", hint: staticHint("file"),
			enabled: func(m *model) bool { return m.main.in.Name != "" }, do: (*model).askForFile},
		{name: "editor", keys: "ctrl+x", scopes: inPanes, help: "write in $EDITOR", hint: staticHint("editor"),
			do: (*model).openEditor},
		{name: "links", keys: "alt+u", scopes: inPanes, help: "open or copy a link on the screen",
			do: (*model).showLinks},
		{name: "hide-list", keys: "alt+l", scopes: inPanes, help: "hide or show the sidebar",
			do: func(m *model) { m.listHidden = !m.listHidden }},
		{name: "previous", keys: "alt+o ctrl+^ ctrl+6", scopes: inPanes, help: "return to the previous conversation",
			do: (*model).openPrevious},
		{name: "conversation-up", keys: "alt+up", scopes: inPanes, help: "open the conversation above",
			do: func(m *model) { m.openNeighbour(-1) }},
		{name: "conversation-down", keys: "alt+down", scopes: inPanes, help: "open the conversation below",
			do: func(m *model) { m.openNeighbour(1) }},
		{name: "page-up", keys: "pgup", scopes: inPanes | inDialog, help: "scroll up",
			do: func(m *model) { m.turnPage(-1) }},
		{name: "page-down", keys: "pgdown", scopes: inPanes | inDialog, help: "scroll down",
			do: func(m *model) { m.turnPage(1) }},
		{name: "end", keys: "end", scopes: inPanes, help: "skip to the newest message, from the end of the field",
			enabled: (*model).isAtEndOfField, do: func(m *model) { m.active.toEnd() }},
		{name: "newest", keys: "ctrl+end", scopes: inPanes, help: "skip to the newest message",
			do: func(m *model) { m.active.toEnd() }},

		{name: "help", keys: "f1", scopes: everywhere, help: "show this help", hint: staticHint("help"),
			do: (*model).showHelp},
		{name: "leave", keys: "ctrl+q", scopes: everywhere, help: "quit without signing out", do: (*model).leave,
			hint: hintIf(func(m *model) bool { return m.scope()&inField != 0 && m.width >= twoPaneMinWidth }, "quit")},
		{name: "suspend", keys: "ctrl+z", scopes: everywhere, help: "suspend",
			do: func(m *model) { m.cmds = append(m.cmds, tea.Exec(suspendCommand{}, nil)) }},
		{name: "redraw", keys: "ctrl+l", scopes: everywhere, help: "redraw the screen",
			do: func(m *model) { m.cmds = append(m.cmds, tea.ClearScreen) }},

		editAction("left", "left ctrl+b", "a character left"),
		editAction("right", "right", "a character right"),
		editAction("word-left", "alt+b ctrl+left alt+left", "a word left"),
		editAction("word-right", "alt+f ctrl+right alt+right", "a word right"),
		editAction("line-start", "ctrl+a home", "to the start"),
		editAction("line-end", "ctrl+e end", "to the end"),
		editAction("erase", "backspace shift+backspace ctrl+h", "delete the previous character"),
		editAction("delete", "delete ctrl+d", "delete the next character"),
		editAction("cut-to-space", "ctrl+w", "cut back to a space"),
		editAction("cut-word", "alt+backspace ctrl+backspace", "cut a word"),
		editAction("cut-next-word", "alt+d", "cut the next word"),
		editAction("cut-to-start", "ctrl+u", "cut back to the start"),
		editAction("put-back", "ctrl+y", "paste the last text cut or cleared"),
		editAction("undo", "ctrl+_ ctrl+/ ctrl+shift+-", "undo"),
	}
}

// editAction returns the action for the editor.Field operation with the given name.
func editAction(name, keys, help string) action {
	return action{name: name, keys: keys, scopes: inTextInput, help: help, do: func(m *model) { m.editField(name) }}
}

func staticHint(word string) func(*model) string { return func(*model) string { return word } }

func hintIf(holds func(*model) bool, word string) func(*model) string {
	return func(m *model) string {
		if holds(m) {
			return word
		}
		return ""
	}
}

// whenSelected turns a predicate on a message into a condition on the selected message.
func whenSelected(fits func(*event.Event) bool) func(*model) bool {
	return func(m *model) bool { return m.selection() != nil && fits(m.selection()) }
}

func onSelected(do func(*model, event.Event)) func(*model) {
	return func(m *model) { do(m, *m.selection()) }
}

func isUserMessage(e *event.Event) bool { return !e.Notice }
func hasText(e *event.Event) bool       { return isUserMessage(e) && !e.Unsent() }
func hasOwnText(e *event.Event) bool    { return hasText(e) && e.Own() }
func hasFiles(e *event.Event) bool      { return len(e.Files) > 0 }

func (m *model) hasTyped() bool { return m.draft().Text() != "" }
func (m *model) hasItems() bool { return len(m.dialog().items) > 0 }

func (m *model) canComplete() bool {
	if d := m.dialog(); d != nil {
		return d.completesAs != "" && len(d.items) == 0
	}
	return m.hasTyped()
}

// isAtEndOfField reports whether End should scroll the pane instead of moving the cursor: a message is selected, the
// draft is empty, or the cursor is already at the end while the pane is scrolled up.
func (m *model) isAtEndOfField() bool {
	d := m.draft()
	atEnd := d.Pos() == len(d.Text())
	return m.active.selected != 0 || !m.hasTyped() || (atEnd && m.active.top.seq != 0)
}

func (m *model) handleBackKey() {
	switch {
	case m.dialog() != nil:
		m.cancelDialog()
	case len(m.layout.output) > 0:
		m.output = output{}
	case m.active.selected != 0:
		m.active.selected = 0
	case m.draft().target != nil:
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
	case m.draft().target != nil:
		return "cancel"
	case m.thread != nil:
		return "close"
	}
	return ""
}

func (m *model) handleStopKey() {
	switch {
	case m.dialog() != nil:
		m.cancelDialog()
	case m.state.Transfer:
		m.backend.Interrupt()
	case m.active.selected != 0:
		m.active.selected = 0
	case m.hasTyped():
		m.draft().Clear()
	default:
		// Don't quit, because the key may have been intended for a transfer that just finished.
		m.flash(m.keys.keyName("leave") + " quits.")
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
	if len(m.recentPanes) < 2 {
		m.flash("No previous conversation.")
		return
	}
	m.open(m.recentPanes[1].in)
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
