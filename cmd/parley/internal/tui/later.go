package tui

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"parley/cmd/parley/internal/event"
	"parley/cmd/parley/internal/format"
	"parley/cmd/parley/internal/linemode"
	"parley/cmd/parley/internal/problem"
	"parley/cmd/parley/internal/render"
	"parley/cmd/parley/internal/safe"
	"parley/cmd/parley/internal/textinput"
	"parley/cmd/parley/internal/when"
	"parley/core/chat"
)

// Scheduled messages and reminders. The keys ask for what is needed, and the verbs do the work.

// later is the account's list of them, and what its keys have under way.
type later struct {
	items   []chat.Scheduled
	failure error // why there is no list: the servers are too old
	list    *dialog
	ofRooms []chat.Scheduled // see loadRoomReminders

	zone    func() (*time.Location, error) // this machine's; with an error, UTC
	shownIn *time.Location                 // what zone gave when the list came; nil before that
	onFault map[string]func()              // by the line of a command: gives its text back
}

// listed returns the rows of the list.
func (l *later) listed() []chat.Scheduled { return slices.Concat(l.items, l.ofRooms) }

func (m *model) scheduled(item chat.Scheduled) render.Scheduled {
	return render.Scheduled{Scheduled: item, Zone: m.later.shownIn, HidesNumbers: true}
}

// takeScheduled keeps the chosen row of the open list on its item, because the person may be about to press Enter.
func (m *model) takeScheduled(items []chat.Scheduled, failure error) {
	l := &m.later
	before := l.listed()
	l.items = items
	l.failure = failure
	l.shownIn, _ = l.zone()
	d := l.list
	if !slices.Contains(m.dialogs, d) {
		return
	}
	if d.chosen < len(before) {
		id := before[d.chosen].ID
		d.chosen = max(0, slices.IndexFunc(l.listed(), func(item chat.Scheduled) bool { return item.ID == id }))
	}
	m.fillLater(d)
}

// commandWithText is command for a line that has a text which nothing else keeps.
func (m *model) commandWithText(c linemode.Command, giveBack func()) {
	m.output = output{}
	m.later.onFault[c.Line] = giveBack
	m.backend.Do(c)
}

// laterEnded takes the end of any command.
func (m *model) laterEnded(p linemode.Printed) {
	if p.Ends == nil {
		return
	}
	giveBack := m.later.onFault[p.Ends.Line]
	delete(m.later.onFault, p.Ends.Line)
	if p.Failed && giveBack != nil {
		giveBack()
	}
}

// sendLater asks when the draft shall be sent. Paths that were dropped into it stand for their files only
// if the person says so.
func (m *model) sendLater() {
	p := m.active
	d := m.draft()
	text, isCommand := m.parseDraft(d.Text())
	files, caption := m.filesOf(d)
	switch {
	case p.in.Name == "":
		m.brief("Press " + m.keys.spelled("go-to") + " to choose a conversation first.")
	case d.editing, strings.TrimSpace(text) == "", isCommand && files.paths == nil:
		m.brief("Write a message first. " + m.keys.spelled("send-later") + " then sends it later.")
	case textinput.CheckBody(text) != nil:
		m.refuseText(text, textinput.CheckBody(text))
	case files.paths == nil:
		m.scheduleDraft(p, " -- "+text)
	default:
		m.push(&dialog{kind: choice, title: "Send later to " + p.in.label, height: 2, items: []item{
			{left: "the path as text", choose: func() { m.scheduleDraft(p, " -- "+text) }},
			{left: "the file: " + files.label(), choose: func() {
				m.scheduleDraft(p, " --file "+files.quoted()+" -- "+caption)
			}},
		}})
	}
}

// scheduleDraft asks for the time. content is what follows that in the verb's line.
func (m *model) scheduleDraft(p *pane, content string) {
	m.confirmPartner(func() {
		m.askWhenToSend(p, func(at string) { m.commandFromDraft(p, "/schedule "+at+content) })
	})
}

func (m *model) askWhenToSend(p *pane, then func(at string)) {
	title := "Send to " + p.in.label + ": when?"
	if p.root != 0 {
		title = "Reply in the thread: when?"
	}
	m.askForTime(title, timesToSend, chat.Scheduled{}, then)
}

// asksForFile reports whether the dialog is that of Ctrl+O, with something typed.
func (m *model) asksForFile() bool {
	return m.dialog().completesAs == uploadVerb && strings.TrimSpace(m.dialog().field.Text()) != ""
}

// sendFileLater leaves the dialog for the file open until the time is chosen.
func (m *model) sendFileLater() {
	file := m.dialog()
	m.askWhenToSend(m.active, func(at string) {
		m.close(file)
		m.command("/schedule " + at + " --file " + file.field.Text())
	})
}

// commandFromDraft does a verb that has the draft's text, and empties the draft. If the verb is refused,
// the draft comes back.
func (m *model) commandFromDraft(p *pane, line string) {
	// The outbox gets a command only after the one before it, and after its uploads. Until then a crash
	// would lose the text.
	isAway := m.state.Trouble != ""
	if isAway && (m.state.Busy != "" || strings.Contains(line, " --file ")) {
		m.print("You cannot schedule while offline. Your draft was kept.")
		return
	}
	d := m.draftAt(p.place)
	c := linemode.Command{Place: p.forShell(), Line: line}
	kept := draft{about: d.about}
	if strings.HasPrefix(line, "/schedule ") && d.about != nil {
		c.ReplyTo = d.about.Seq
		kept.about = nil
	}
	typed := d.Text()
	files := d.dropped
	d.remember()
	kept.entered = d.entered
	*d = kept
	m.saving.due = true
	m.commandWithText(c, func() {
		d := m.draftAt(p.place)
		d.giveBack(typed)
		d.dropped = append(d.dropped, files...)
		if c.ReplyTo != 0 && d.about == nil {
			m.restoreQuote(p.place, c.ReplyTo)
		}
	})
}

// reminderThatMade finds the reminder that has come as a message, if that waits for an answer.
func (m *model) reminderThatMade(id event.MessageID) (_ chat.Scheduled, found bool) {
	for _, item := range m.later.items {
		if item.State == chat.Reminded && item.SentIn == id.Conversation && item.SentSeq == id.Seq {
			return item, true
		}
	}
	return chat.Scheduled{}, false
}

// remindOf sets a reminder about a message, or answers the reminder that the message is.
func (m *model) remindOf(e event.Event) {
	m.active.selected = 0
	if item, found := m.reminderThatMade(idOf(&e)); found {
		m.offerActions(item)
		return
	}
	m.askForTime("Remind me of this message: when?", timesToRemind, chat.Scheduled{Kind: chat.Reminder}, func(at string) {
		m.command(fmt.Sprintf("/remind-about %d %s --", e.Seq, at))
	})
}

// remindersAbout gives the lines below a message.
func (m *model) remindersAbout(id event.MessageID) (lines []string) {
	if _, found := m.reminderThatMade(id); found {
		lines = append(lines, "select it and press "+m.keys.spelled("remind")+": done, or snooze")
	}
	for _, item := range m.later.items {
		if item.AboutSeq == id.Seq && item.About.ID == id.Conversation && item.Due != 0 {
			lines = append(lines, "reminder: "+m.scheduled(item).When())
		}
	}
	return lines
}

// isFor reports whether an item goes to a place. A conversation also has those of its threads.
func isFor(item chat.Scheduled, at place) bool {
	sameKind := format.HasMembers(item.To) == format.HasMembers(at.in.Name)
	isThere := item.To != "" && sameKind && item.ToUID == at.in.recipient()
	if item.ToUID == 0 || at.in.recipient() == 0 { // it has no message yet
		isThere = item.To != "" && format.SameName(item.To, at.in.Name)
	}
	return isThere && (at.root == 0 || (item.Placement != chat.InConversation && item.ReplyTo == at.root))
}

// scheduledBelow is the sign below a pane for what waits there. It may be empty.
func (m *model) scheduledBelow(p *pane) string {
	waiting := count(m.later.items, func(item chat.Scheduled) bool {
		return isFor(item, p.place) && item.State == chat.Pending
	})
	stuck := count(m.later.items, func(item chat.Scheduled) bool {
		return isFor(item, p.place) && m.scheduled(item).IsStuck()
	})
	key := faint(" " + m.keys.spelled("later") + " ")
	switch {
	case stuck > 0:
		return urgent(fmt.Sprintf("%d scheduled, not sent", stuck)) + key
	case waiting > 0:
		return accent(fmt.Sprintf("%d scheduled", waiting)) + key
	}
	return ""
}

// laterEntry is the row of the sidebar, if there is anything. It counts what waits for the person, or else all.
func (m *model) laterEntry() []item {
	needsAnswer := func(item chat.Scheduled) bool { return item.State == chat.Reminded || m.scheduled(item).IsStuck() }
	switch n := count(m.later.items, needsAnswer); {
	case n > 0:
		return []item{counted("Later", n, m.showLater)}
	case len(m.later.items) > 0:
		return []item{{"Later", faint(strconv.Itoa(len(m.later.items))), m.showLater}}
	}
	return nil
}

func (m *model) showLater() {
	m.list.stale.choices = m.list.stale.choices || m.later.failure != nil // no event tells of an upgrade
	m.later.list = &dialog{kind: choice, title: "Later"}
	m.loadRoomReminders(m.later.list)
	m.fillLater(m.later.list)
	m.push(m.later.list)
}

func (m *model) fillLater(d *dialog) {
	d.items = nil
	d.height = min(len(m.later.listed()), longList)
	d.note = "Nothing is scheduled. " + m.keys.spelled("send-later") +
		" sends a draft later, and /remind sets a reminder."
	switch {
	case m.later.failure != nil:
		d.note = safe.Text(problem.From(m.later.failure).Text)
	case m.later.shownIn == nil:
		d.note = faint("Loading…")
	}
	for _, one := range m.later.listed() {
		s := m.scheduled(one)
		right := faint(m.timeOf(s.Due).Format("Mon 2 Jan 15:04"))
		if s.Repeats() {
			right = faint("↻ ") + right
		}
		if s.State != chat.Pending {
			right = urgent(s.StateWord())
		}
		d.items = append(d.items,
			item{bold(s.What(m.paint.Me)) + "  " + oneLine(s.Body), right, func() { m.offerActions(one) }})
	}
}

// offerActions shows all about an item, and what can be done to it. The first choice loses nothing and sends nothing.
func (m *model) offerActions(one chat.Scheduled) {
	if one.Author != "" {
		m.offerRoomActions(one)
		return
	}
	s := m.scheduled(one)
	d := &dialog{kind: choice, title: capitalized(s.What(m.paint.Me)), header: []string{s.When()}}
	if s.IsStuck() {
		d.header = append(d.header, urgent("Not sent:")+" "+s.Why())
	}
	if s.Body != "" {
		d.header = append(d.header, oneLine(s.Body))
	}
	verb := func(word, rest string) {
		m.command(strings.TrimSpace(fmt.Sprintf("/later %s %d %s", word, s.ID, rest)))
	}
	offer := func(holds bool, label string, choose func()) {
		if holds {
			d.items = append(d.items, item{left: label, choose: choose})
		}
	}
	hasCome := s.State == chat.Reminded
	isOver := s.IsOver()
	offer(s.About.Name != "", faint("…"), func() {
		m.openMessageAt(event.MessageID{Conversation: s.About.ID, Seq: s.AboutSeq})
	})
	offer(hasCome, "snooze it", func() {
		m.askForTime("Snooze until when?", timesToRemind, chat.Scheduled{}, func(at string) { verb("put-off", at) })
	})
	offer(hasCome, "done", func() { verb("done", "") })
	offer(!isOver, "change the time", func() {
		offers := timesToSend
		if s.Repeats() {
			offers = []string{when.Every(s.Repeat), "every day 9:00", "every weekday 9:00"}
		}
		m.askForTime("New time", offers, one, func(at string) { verb("move", at) })
	})
	offer(!isOver && s.Kind != chat.StatusEnd, "change the text", func() { m.askForText(one, s.Text()) })
	offer(!hasCome && s.Kind != chat.StatusEnd, "send it now", func() { verb("send", "") })
	offer(s.Repeats() && s.Due != 0, "skip the next time", func() { verb("skip", "") })
	offer(!isOver, "cancel it", func() {
		m.confirm("Delete it, including its text and files?", func() { verb("cancel", "") })
	})
	d.height = len(d.items)
	m.push(d)
	if s.About.Name != "" {
		about := event.MessageID{Conversation: s.About.ID, Seq: s.AboutSeq}
		d.listed = []event.MessageID{about}
		m.reviseLists(func(id event.MessageID) bool { return id == about })
	}
}

// openMessageAt reads a message first, because it may be a reply in a thread.
func (m *model) openMessageAt(id event.MessageID) {
	from := m.active.place
	ask(m, func() (event.Event, error) { return m.backend.message(id) }, func(e event.Event, err error) {
		switch {
		case e.Seq == 0:
			m.fail(cmp.Or(err, errors.New("that message was erased, or you no longer have access")))
		case m.active.place == from && m.dialog() == nil:
			// a late answer must not change where the person's next words go
			m.openMessage(e, false)
		}
	})
}
