package tui

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/internal/terminal/event"
	"parley/internal/terminal/format"
)

// This file tracks the user's input that hasn't reached the cluster yet: messages, changes to messages, commands and
// drafts.

// pendingChange is a request started by a key press, such as adding a reaction, that is waiting for the cluster.
type pendingChange struct {
	description string // sanitised text for the list of pending changes
	// in, seq and restoreEpoch identify the affected message. in is nil if there is none.
	in           *conversation
	seq          uint64
	restoreEpoch int
}

// runPendingChange runs a request on another goroutine, and shows it to the user as pending until it finishes.
func (m *model) runPendingChange(c *pendingChange, request func() error, then func(error)) {
	c.restoreEpoch = m.restoreEpoch
	m.pendingChanges = append(m.pendingChanges, c)
	m.runAsync(request, func(err error) {
		m.pendingChanges = slices.DeleteFunc(m.pendingChanges, func(other *pendingChange) bool { return other == c })
		then(err)
	})
}

func (o *outgoingMessage) isPending() bool { return o.seq == 0 }

func (m *model) waitingCommands() []string {
	return strings.FieldsFunc(m.state.Waiting, func(r rune) bool { return r == '\n' })
}

// countPending counts the messages, changes and commands that are waiting for the cluster.
func (m *model) countPending() int {
	return count(m.outgoing, (*outgoingMessage).isPending) + len(m.pendingChanges) + len(m.waitingCommands())
}

// mayLoseChanges reports whether a pending operation may not be in the outbox yet. For example, an edit first has to
// fetch its message.
func (m *model) mayLoseChanges() bool {
	return slices.ContainsFunc(m.pendingChanges, func(c *pendingChange) bool { return c.in != nil }) || m.state.Unsaved
}

// annotationsBelow returns the lines to show below a message: its pending changes, a draft in its closed thread, and
// its reminders.
func (m *model) annotationsBelow(p *pane, seq uint64) (lines []string) {
	for _, c := range m.pendingChanges {
		if c.in == p.in && c.seq == seq && c.restoreEpoch == m.restoreEpoch {
			lines = append(lines, "pending: "+c.description)
		}
	}
	isThreadOpen := m.thread != nil && m.thread.root == seq
	if p.root == 0 && !isThreadOpen && m.drafts[place{p.in, seq}].unsentText() != "" {
		lines = append(lines, "you have a draft in this thread")
	}
	return append(lines, m.remindersAbout(event.MessageID{Conversation: p.in.ID, Seq: seq})...)
}

// showUnsent lists all pending operations and drafts. Enter withdraws a message or opens a draft.
func (m *model) showUnsent() {
	var items []item
	add := func(where, text, state string, choose func()) {
		items = append(items, item{left: strings.TrimSpace(where + " " + text), right: faint(state), choose: choose})
	}
	cannotWithdraw := func() { m.flash("Only messages can be withdrawn.") }
	for _, o := range m.outgoing {
		if o.isPending() {
			add(bold(m.conversationLabel(o.To)), oneLine(o.Body), o.state(), func() { m.askToWithdraw(o) })
		}
	}
	for _, c := range m.pendingChanges {
		where := ""
		if c.in != nil {
			where = bold(c.in.label) + fmt.Sprintf(" message %d:", c.seq)
		}
		add(where, c.description, "pending", cannotWithdraw)
	}
	for _, line := range m.waitingCommands() {
		add("", line, "pending", cannotWithdraw)
	}
	for _, at := range m.draftPlaces() {
		state := "draft"
		if at.root != 0 {
			state = "draft in a thread"
		}
		add(bold(at.in.label), oneLine(m.drafts[at].Text()), state, func() { m.openPlace(at) })
	}
	m.pushDialog(&dialog{kind: listDialog, title: "Not sent yet", items: items, height: min(len(items), longListRows),
		note: "No pending messages or drafts."})
}

// draftPlaces returns the conversations and threads that have a non-empty draft.
func (m *model) draftPlaces() (list []place) {
	for at, d := range m.drafts {
		if at.in.Name != "" && (d.Text() != "" || d.textBeforeEdit != "") {
			list = append(list, at)
		}
	}
	slices.SortFunc(list, func(a, b place) int {
		return cmp.Or(cmp.Compare(a.in.label, b.in.label), cmp.Compare(a.root, b.root))
	})
	return list
}

func (m *model) openPlace(at place) {
	m.open(at.in)
	if at.root != 0 {
		m.openThread(at.root, nil)
	}
}

func (o *outgoingMessage) state() string {
	switch {
	case !o.isPending():
		return "sent"
	case o.withdrawn:
		return "being withdrawn"
	}
	return "pending"
}

func (m *model) askToWithdraw(o *outgoingMessage) {
	if o.withdrawn {
		m.flash("Waiting for the servers to confirm the withdrawal.")
		return
	}
	question := "Withdraw this message? Its text will become a draft."
	if len(o.Files.List()) > 0 {
		question += " You will need to send its files again."
	}
	m.confirm(question, func() { m.withdraw(o) })
}

// withdraw cancels a pending message and immediately restores its text, so that it can be corrected offline. If a
// server already has the message, the cluster decides which came first, and handleSendOutcome reports the result.
func (m *model) withdraw(o *outgoingMessage) {
	i := slices.Index(m.outgoing, o)
	if i < 0 || !o.isPending() {
		m.reportNotWithdrawn(o)
		return
	}
	later := count(m.outgoing[i+1:], func(other *outgoingMessage) bool {
		return other.isPending() && !other.withdrawn && other.To == o.To && other.Body == o.Body
	})
	o.withdrawn = true
	m.backend.Withdraw(o.Send, later)
	at := o.from
	if at.in == nil {
		at.in = m.findNamed(o.To)
	}
	if at.in == nil {
		at.in = m.mergeSummaries(chat.Summary{Name: format.WholeGroup(o.To, m.paint.Me), Member: true})
	}
	if o.Placement != chat.InConversation {
		at.root = o.ReplyTo
	}
	m.saving.due = true
	if at != m.active.place {
		m.openPlace(at)
	}
	m.restoreToDraft(at, o.Send)
}

// restoreToDraft appends a withdrawn or rejected message's text to the draft, escaped so that Enter sends both as text,
// and restores its quote.
func (m *model) restoreToDraft(at place, c chat.Send) {
	d := m.draftAt(at)
	begun, _ := m.parseDraft(d.unsentText())
	d.setUnsent(m.asDraft(strings.Trim(begun+"\n"+withoutFiles(c), "\n")))
	switch {
	case c.ReplyTo == 0 || c.Placement != chat.InConversation:
	case d.target == nil:
		m.restoreQuote(at, c.ReplyTo)
	case d.editing || d.target.Seq != c.ReplyTo:
		m.flash("The text was restored without its quote, because your draft refers to another message.")
	}
}

// restoreQuote quotes the current version of a message, because it may have been edited or erased. Its sequence number
// serves as a placeholder until it is fetched.
func (m *model) restoreQuote(at place, seq uint64) {
	d := m.draftAt(at)
	if i, found := m.main.index(seq); found && m.main.place == at {
		e := m.main.messages[i].Event
		d.target = &e
		return
	}
	name := fmt.Sprint("message ", seq)
	d.target = &event.Event{Conversation: at.in.ID, Seq: seq, Names: [2]string{name, name}, Body: "…"}
	m.refetchQuote(d)
}

func (m *model) reportNotWithdrawn(o *outgoingMessage) {
	m.print("Too late to withdraw: the message to " + m.conversationLabel(o.To) +
		" was delivered. To delete it, select it and press " +
		m.keys.keyName("take-back") + ".")
}

// withoutFiles returns a message's text without the lines that list its attachments.
func withoutFiles(c chat.Send) string {
	lines := strings.Split(c.Body, "\n")
	return strings.Join(lines[:max(0, len(lines)-len(c.Files.List()))], "\n")
}

// appendText adds text to the draft on a new line.
func (d *draft) appendText(text string) { d.setUnsent(strings.Trim(d.unsentText()+"\n"+text, "\n")) }

func (d *draft) setUnsent(whole string) {
	if d.editing {
		d.textBeforeEdit = whole
	} else {
		d.Set(whole)
	}
}

// unsentText returns the draft's text for a new message, which is set aside while an earlier message is being edited.
// The draft may be nil.
func (d *draft) unsentText() string {
	switch {
	case d == nil:
		return ""
	case d.editing:
		return d.textBeforeEdit
	}
	return d.Text()
}
