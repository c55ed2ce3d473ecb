package tui

import (
	"fmt"
	"slices"
	"strings"
	"time"

	tea "charm.land/bubbletea/v2"

	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/editor"
	"parley/internal/terminal/event"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/profile"
	"parley/internal/terminal/safe"
	"parley/internal/terminal/textinput"
	"parley/internal/text/markup"
)

// draft is the unsent input for a conversation or thread.
type draft struct {
	editor.Field
	// target is the message that the draft quotes or, if editing is true, the message being edited.
	target  *event.Event
	editing bool
	// textBeforeEdit holds the draft's own text while the user edits an earlier message.
	textBeforeEdit string

	dropped []droppedFiles // files whose paths were pasted

	inputHistory []string // this session's input, newest first, without duplicates
}

const maxInputHistory = 100

// addToHistory adds the draft's current text to the input history.
func (d *draft) addToHistory() { d.remember(d.Text()) }

// remember adds text to the input history.
func (d *draft) remember(text string) {
	others := slices.DeleteFunc(d.inputHistory, func(other string) bool { return other == text })
	d.inputHistory = slices.Insert(others[:min(len(others), maxInputHistory-1)], 0, text)
}

// historyDepth returns how many steps back the current text is in the input history, or 0 if it is new.
func (d *draft) historyDepth() int { return slices.Index(d.inputHistory, d.Text()) + 1 }

// stepThroughHistory moves back through the input history, or forward towards an empty field. It never replaces new
// text.
func (d *draft) stepThroughHistory(steps int) {
	switch to := d.historyDepth() + steps; {
	case d.historyDepth() == 0 && d.Text() != "", to > len(d.inputHistory):
	case to == 0:
		d.Set("")
	default:
		d.Set(d.inputHistory[to-1])
	}
}

// cancel ends a quote or an edit. Modified text from the edit is kept in the input history.
func (d *draft) cancel() {
	if d.editing {
		if old := d.target.TypedText(); d.Text() != old && d.Text() != "" {
			d.addToHistory()
		}
		d.Set(d.textBeforeEdit)
	}
	d.target = nil
	d.editing = false
	d.textBeforeEdit = ""
}

func (m *model) draft() *draft { return m.draftAt(m.active.place) }

func (m *model) draftAt(at place) *draft {
	if m.drafts[at] == nil {
		m.drafts[at] = &draft{}
		if at.root != 0 {
			m.draftRoots[at.in] = append(m.draftRoots[at.in], at.root)
		}
	}
	return m.drafts[at]
}

func (at place) toLineModePlace() linemode.Place {
	return linemode.Place{Name: at.in.FullName(), UID: at.in.recipient(), Root: at.root}
}

// submit handles Enter in the draft.
func (m *model) submit() {
	p := m.active
	d := m.draft()
	asks := m.promptToSendDraftAsFiles()
	switch text, isCommand := m.parseDraft(d.Text()); {
	case asks:
	case d.editing:
		m.saveEdit(p.place, d)
	case text == "" && p.in.canJoin():
		m.runCommand(`\join ` + p.in.Name)
	case strings.TrimSpace(text) == "":
	case isCommand:
		m.runDraftCommand(d)
	case m.verbOfMultilineText(d.Text()) != "":
		m.askTextOrCommand(p, d)
	default:
		m.confirmIfMistyped(p, d, func() { m.sendText(p, text) })
	}
}

// sendText validates a message, asks for any confirmations and sends it.
func (m *model) sendText(p *pane, text string) {
	switch {
	case p.in.Name == "":
		m.flash("Press " + m.keys.keyName("go-to") + " to choose a conversation first.")
	case textinput.CheckBody(text) != nil:
		m.output = output{}
		m.rejectText(text, textinput.CheckBody(text))
	default:
		text = m.withAccountNames(text, "")
		m.confirmReusedName(func() { m.confirmMassMention(p.in, text, func() { m.send(p, text) }) })
	}
}

// rejectText shows an error about a message's text. If the text is too large, the error includes its size and suggests
// sending it as a file.
func (m *model) rejectText(text string, err error) {
	if problem.HasCode(err, string(chat.TooLarge)) {
		err = linemode.TooLarge(text)
	}
	m.showError(err)
}

func (c *conversation) canJoin() bool {
	isOpenToAll := !c.Archived && !c.Private && c.accessErr == nil
	return chat.IsRoom(c.Name) && !c.Member && isOpenToAll
}

// confirmReusedName asks for confirmation before the first message to an account that has reused a deleted account's
// name.
func (m *model) confirmReusedName(yes func()) {
	c := m.main.in
	if c.nameReusedSince == 0 || c.reusedNameConfirmed {
		yes()
		return
	}
	m.confirm(m.paint.ReusedNameWarning(c.Name, c.nameReusedSince)+". Message the new account?", func() {
		c.reusedNameConfirmed = true
		yes()
	})
}

// confirmMassMention asks for confirmation before a message notifies many members of a large room, or a user group that
// the sender may not intend.
func (m *model) confirmMassMention(c *conversation, text string, yes func()) {
	question := ""
	if cluster.MayMention(text) {
		question = cluster.MentionQuestionFor(c.Summary, text, m.knownPeople(), m.userGroups)
	}
	if question != "" {
		m.confirm(question, yes)
	} else {
		yes()
	}
}

// withAccountNames resolves typed names using the cached directory, so that sending never waits for a server.
func (m *model) withAccountNames(text, earlier string) string {
	if !cluster.MayMention(text) {
		return text
	}
	return m.knownPeople().WithUserGroups(m.userGroups.Names("")).WithAccountNames(text, earlier)
}

func (m *model) knownPeople() markup.Directory {
	var people []markup.Person
	for _, l := range m.list.directory {
		if !chat.IsRoom(l.name) {
			people = append(people, markup.Person{Name: l.name, DisplayName: l.about})
		}
	}
	return markup.NewDirectory(people)
}

// warnUnreachable reports the mentions in a sent message that notify no one. It then reloads the directory, which may
// have been stale.
func (m *model) warnUnreachable(to, body string) {
	if !cluster.MayMention(body) {
		return
	}
	queryAsync(m, func() ([]string, error) { return m.backend.mentionNotes(to, body), nil }, func(notes []string, _ error) {
		if len(notes) > 0 {
			m.print(notes...)
			m.loadDirectory(func() {})
		}
	})
}

// outgoingMessage is a message sent from this device that is not yet in its pane's history.
type outgoingMessage struct {
	chat.Send
	id uint64
	// from is the conversation or thread in which the message was typed. It is zero if a slash command or an earlier
	// process sent the message.
	from  place
	after uint64 // the conversation's last sequence number when it was sent
	seq   uint64 // 0 until acknowledged

	// withdrawn is set while the user's request to withdraw the message awaits the cluster's decision.
	withdrawn bool
}

func (m *model) send(p *pane, text string) {
	d := m.draftAt(p.place)
	c := chat.Send{To: p.in.Name, ToUID: p.in.recipient(), Body: text}
	if p.root != 0 {
		c.ReplyTo = p.root
		c.Placement = chat.InThread
	} else if d.target != nil {
		c.ReplyTo = d.target.Seq
	}
	m.outgoing = append(m.outgoing, &outgoingMessage{Send: c, id: m.backend.Send(c), from: p.place, after: p.in.Last})
	d.addToHistory()
	*d = draft{inputHistory: d.inputHistory}
	m.output = output{}
	m.typingAnnouncedAt = time.Time{}
	p.showNewDivider = false
	m.saving.due = true
	p.toEnd()
	m.warnUnreachable(p.in.FullName(), text)
}

// outgoingIn returns the outgoing messages to show at the bottom of a pane. The feed can arrive before the
// acknowledgement, so it omits any message whose text is already in the pane.
func (m *model) outgoingIn(p *pane) (list []*outgoingMessage) {
	m.outgoing = slices.DeleteFunc(m.outgoing, func(o *outgoingMessage) bool {
		return o.seq != 0 && (o.from != m.active.place || o.seq <= m.active.loadedThrough)
	})
	matched := uint64(0)
	for _, o := range m.outgoing {
		here := o.from.in == p.in || (o.from.in == nil && format.SameName(o.To, p.in.FullName()))
		if !here || !p.contains(o.Placement, o.ReplyTo) {
			continue
		}
		i := slices.IndexFunc(p.messages, func(msg *message) bool {
			return o.from.in != nil && msg.Seq > max(o.after, matched) && msg.Own() && msg.Body == o.Body
		})
		if i < 0 {
			list = append(list, o)
		} else {
			matched = p.messages[i].Seq
		}
	}
	return list
}

func (m *model) handleSendOutcome(a linemode.SendResult) {
	i := slices.IndexFunc(m.outgoing, func(o *outgoingMessage) bool { return o.id == a.ID })
	o := m.outgoing[i]
	if a.Err != nil { // line mode prints the error and the text
		m.outgoing = slices.Delete(m.outgoing, i, i+1)
		returns := problem.From(a.Err).Class == "rejected" && !o.withdrawn
		if d := m.drafts[o.from]; returns && d != nil && d.Text() == "" && d.target == nil {
			m.restoreToDraft(o.from, o.Send)
		}
		return
	}
	if o.withdrawn {
		m.reportNotWithdrawn(o)
	}
	o.seq = a.Result.Seq
	for _, later := range m.outgoing[i+1:] {
		if later.from.in == o.from.in {
			later.after = max(later.after, o.seq)
		}
	}
	m.list.stale.add(a.Result.Conversation)
}

func (m *model) saveEdit(at place, d *draft) {
	e := *d.target
	text := d.Text()
	in := at.in.FullName()
	if err := textinput.CheckBody(text); err != nil {
		m.rejectText(text, err)
		return
	}
	d.addToHistory()
	d.cancel()
	if e.TypedText() == text {
		return
	}
	text = m.withAccountNames(text, e.Body)
	m.warnUnreachable(in, text)
	c := &pendingChange{description: "edit to " + safe.Line(text, 200), in: at.in, seq: e.Seq}
	m.runPendingChange(c, func() error { return m.backend.revise(in, e.Seq, text) }, func(err error) {
		if err != nil {
			m.rejectText(text, err)
			m.print("not saved (" + m.keys.keyName("recall") + " restores the text): " + safe.Line(text, 40))
		}
	})
}

// announceTyping sends a rate-limited, best-effort typing indicator.
func (m *model) announceTyping() {
	p := m.active
	d := m.draft()
	_, isCommand := m.parseDraft(d.Text())
	if isCommand || d.editing || p.in.ID == 0 || m.now.Sub(m.typingAnnouncedAt) < replica.TypingEvery {
		return
	}
	m.typingAnnouncedAt = m.now
	q := replica.Typing{In: chat.Where{ID: p.in.ID}, Root: p.root}
	m.runAsync(func() error { return m.backend.typing(q) }, func(error) {})
}

// openEditor opens the draft in an external editor. The result goes back into the draft, so nothing is sent without
// Enter.
func (m *model) openEditor() {
	d := m.draft()
	m.active.selected = 0
	at := m.active.place
	before := d.Text()
	m.cmds = append(m.cmds, m.backend.runEditor(at.saved(d.textBeforeEdit), before, func(e profile.ExternalDraft, err error) tea.Msg {
		return asyncResult(func() {
			m.saving.adoptEdited(e)
			outcome := "your draft is unchanged"
			if text := cleanLines(e.Text); text != cleanLines(before) {
				d.MoveTo(len(d.Text()))
				d.Replace(0, text)
				outcome = "your draft contains the saved text, which " + m.keys.keyName("undo") + " undoes"
			}
			if m.drafts[at] != d { // a restore closed the thread during the edit
				m.print("not sent, because message numbers may have changed: " + safe.Text(d.Text()))
			}
			if err != nil {
				m.showError(fmt.Errorf("run $EDITOR: %w; %s", err, outcome))
			}
		})
	}))
}

func (m *model) askForFile() {
	d := &dialog{title: "Send a file to " + m.main.in.label, completesAs: uploadVerb,
		note: "Type a path or drop a file here. Tab completes. Add a message after --"}
	d.onEnter = func(text string) {
		m.closeDialog(d)
		m.active.toEnd()
		m.runCommand(uploadVerb + text)
	}
	m.confirmReusedName(func() { m.pushDialog(d) })
}
