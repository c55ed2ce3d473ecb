package tui

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
	"parley/internal/terminal/event"
	"parley/internal/terminal/format"
	"parley/internal/terminal/render"
	"parley/internal/terminal/textinput"
	"parley/internal/text/when"
)

// This file implements the UI for scheduled messages and reminders. Its dialogs collect the input, and verbs make the
// changes.

// scheduledState holds the account's scheduled messages and reminders, and the state of their dialogs.
type scheduledState struct {
	items []chat.Scheduled
	list  *dialog
	// roomReminders holds other users' recurring reminders in the rooms that this account manages.
	roomReminders []chat.Scheduled

	zone func() (*time.Location, error) // the local time zone, or UTC on error
	// displayZone is the local time zone at the time the list was fetched. It is nil until then.
	displayZone *time.Location
	// restoreText maps a running command line to the function that restores its text if it fails.
	restoreText map[string]func()
}

// listed returns the entries of the "Later" dialog: the account's own scheduled messages and reminders, followed by
// other users' room reminders.
func (l *scheduledState) listed() []chat.Scheduled { return slices.Concat(l.items, l.roomReminders) }

func (m *model) scheduled(item chat.Scheduled) render.ScheduledItem {
	return render.ScheduledItem{Scheduled: item, Zone: m.scheduling.displayZone, HidesNumbers: true}
}

// applyScheduled stores the fetched scheduled messages and reminders. If their list is open, the selection stays on the
// same entry, because the user may be about to press Enter.
func (m *model) applyScheduled(items []chat.Scheduled) {
	l := &m.scheduling
	before := l.listed()
	l.items = items
	l.displayZone, _ = l.zone()
	d := l.list
	if !slices.Contains(m.dialogs, d) {
		return
	}
	if d.selectedIndex < len(before) {
		id := before[d.selectedIndex].ID
		d.selectedIndex = max(0, slices.IndexFunc(l.listed(), func(item chat.Scheduled) bool { return item.ID == id }))
	}
	m.fillScheduledList(d)
}

// commandWithText runs a slash command that contains text which is stored nowhere else. giveBack is called to restore
// the text if the command fails.
func (m *model) commandWithText(c linemode.Command, giveBack func()) {
	m.output = output{}
	m.scheduling.restoreText[c.Line] = giveBack
	m.backend.Do(c)
}

// restoreTextOnFailure is called with the output of every command. If one started by commandWithText has failed, it
// restores the text.
func (m *model) restoreTextOnFailure(p linemode.CommandOutput) {
	if p.Ends == nil {
		return
	}
	giveBack := m.scheduling.restoreText[p.Ends.Line]
	delete(m.scheduling.restoreText, p.Ends.Line)
	if p.Failed && giveBack != nil {
		giveBack()
	}
}

// sendLater asks when to send the draft. Dropped paths are sent as files only if the user chooses that.
func (m *model) sendLater() {
	p := m.active
	d := m.draft()
	text, isCommand := m.parseDraft(d.Text())
	files, caption := m.filesInDraft(d)
	switch {
	case p.in.Name == "":
		m.flash("Press " + m.keys.keyName("go-to") + " to choose a conversation first.")
	case d.editing, strings.TrimSpace(text) == "", isCommand && files.paths == nil:
		m.flash("Write a message first. " + m.keys.keyName("send-later") + " then sends it later.")
	case textinput.CheckBody(text) != nil:
		m.rejectText(text, textinput.CheckBody(text))
	case files.paths == nil:
		m.confirmIfMistyped(p, d, func() { m.scheduleDraft(p, " -- "+text) })
	default:
		m.pushDialog(&dialog{kind: listDialog, title: "Send later to " + p.in.label, height: 2, items: []item{
			{left: "the path as text", choose: func() { m.scheduleDraft(p, " -- "+text) }},
			{left: "the file: " + files.label(), choose: func() {
				m.scheduleDraft(p, " --file "+files.quoted()+" -- "+caption)
			}},
		}})
	}
}

// scheduleDraft asks for the time and schedules the draft. content is the part of the /schedule line after the time.
func (m *model) scheduleDraft(p *pane, content string) {
	m.confirmReusedName(func() {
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

// hasFileDialogInput reports whether the "send a file" dialog is open and has input.
func (m *model) hasFileDialogInput() bool {
	return m.dialog().completesAs == uploadVerb && strings.TrimSpace(m.dialog().field.Text()) != ""
}

// sendFileLater schedules the typed file. The file dialog stays open until a time is chosen.
func (m *model) sendFileLater() {
	file := m.dialog()
	m.askWhenToSend(m.active, func(at string) {
		m.closeDialog(file)
		m.runCommand("/schedule " + at + " --file " + file.field.Text())
	})
}

// commandFromDraft runs a command that contains the draft's text, and clears the draft. If the command fails, the draft
// is restored.
func (m *model) commandFromDraft(p *pane, line string) {
	// A command reaches the outbox only after the previous command and its own uploads have finished. Offline, that
	// could take a long time, during which a crash would lose the text.
	isAway := m.state.Outage != ""
	if isAway && (m.state.Busy != "" || strings.Contains(line, " --file ")) {
		m.print("You cannot schedule while offline. Your draft was kept.")
		return
	}
	d := m.draftAt(p.place)
	c := linemode.Command{Place: p.toLineModePlace(), Line: line}
	kept := draft{target: d.target}
	if strings.HasPrefix(line, "/schedule ") && d.target != nil {
		c.ReplyTo = d.target.Seq
		kept.target = nil
	}
	typed := d.Text()
	files := d.dropped
	d.addToHistory()
	kept.inputHistory = d.inputHistory
	*d = kept
	m.saving.due = true
	m.commandWithText(c, func() {
		d := m.draftAt(p.place)
		d.appendText(typed)
		d.dropped = append(d.dropped, files...)
		if c.ReplyTo != 0 && d.target == nil {
			m.restoreQuote(p.place, c.ReplyTo)
		}
	})
}

// deliveredReminder returns the reminder that was delivered as message id, if it has not been snoozed or marked as
// done.
func (m *model) deliveredReminder(id event.MessageID) (_ chat.Scheduled, found bool) {
	for _, item := range m.scheduling.items {
		if item.State == chat.Reminded && item.SentIn == id.Conversation && item.SentSeq == id.Seq {
			return item, true
		}
	}
	return chat.Scheduled{}, false
}

// askForReminder sets a reminder about a message. If the message is itself a delivered reminder, it offers that
// reminder's actions instead.
func (m *model) askForReminder(e event.Event) {
	m.active.selected = 0
	if item, found := m.deliveredReminder(idOf(&e)); found {
		m.offerScheduledActions(item)
		return
	}
	m.askForTime("Remind me of this message: when?", timesToRemind, chat.Scheduled{Kind: chat.Reminder}, func(at string) {
		m.runCommand(fmt.Sprintf("/remind-about %d %s --", e.Seq, at))
	})
}

// remindersAbout returns the lines about reminders to show below a message.
func (m *model) remindersAbout(id event.MessageID) (lines []string) {
	if _, found := m.deliveredReminder(id); found {
		lines = append(lines, "select it and press "+m.keys.keyName("remind")+": done, or snooze")
	}
	for _, item := range m.scheduling.items {
		if item.AboutSeq == id.Seq && item.About.ID == id.Conversation && item.Due != 0 {
			lines = append(lines, "reminder: "+m.scheduled(item).When())
		}
	}
	return lines
}

// isScheduledFor reports whether a scheduled message will be sent to the given conversation or thread. A conversation
// includes its threads.
func isScheduledFor(item chat.Scheduled, at place) bool {
	sameKind := format.HasMembers(item.To) == format.HasMembers(at.in.Name)
	isThere := item.To != "" && sameKind && item.ToUID == at.in.recipient()
	if item.ToUID == 0 || at.in.recipient() == 0 { // the conversation has no messages yet
		isThere = item.To != "" && format.SameName(item.To, at.in.Name)
	}
	return isThere && (at.root == 0 || (item.Placement != chat.InConversation && item.ReplyTo == at.root))
}

// scheduledIndicator returns the label shown below a pane that counts its scheduled messages, or "" if there are none.
func (m *model) scheduledIndicator(p *pane) string {
	waiting := count(m.scheduling.items, func(item chat.Scheduled) bool {
		return isScheduledFor(item, p.place) && item.State == chat.Pending
	})
	stuck := count(m.scheduling.items, func(item chat.Scheduled) bool {
		return isScheduledFor(item, p.place) && m.scheduled(item).IsStuck()
	})
	key := faint(" " + m.keys.keyName("later") + " ")
	switch {
	case stuck > 0:
		return urgent(fmt.Sprintf("%d scheduled, not sent", stuck)) + key
	case waiting > 0:
		return accent(fmt.Sprintf("%d scheduled", waiting)) + key
	}
	return ""
}

// scheduledSidebarEntry returns the sidebar's "Later" row, if there are scheduled messages or reminders. It counts
// those that need attention, or all of them if none do.
func (m *model) scheduledSidebarEntry() []item {
	needsAnswer := func(item chat.Scheduled) bool { return item.State == chat.Reminded || m.scheduled(item).IsStuck() }
	switch n := count(m.scheduling.items, needsAnswer); {
	case n > 0:
		return []item{countedItem("Later", n, m.showLater)}
	case len(m.scheduling.items) > 0:
		return []item{{"Later", faint(strconv.Itoa(len(m.scheduling.items))), m.showLater}}
	}
	return nil
}

func (m *model) showLater() {
	m.scheduling.list = &dialog{kind: listDialog, title: "Later"}
	m.loadRoomReminders(m.scheduling.list)
	m.fillScheduledList(m.scheduling.list)
	m.pushDialog(m.scheduling.list)
}

func (m *model) fillScheduledList(d *dialog) {
	d.items = nil
	d.height = min(len(m.scheduling.listed()), longListRows)
	d.note = "Nothing is scheduled. " + m.keys.keyName("send-later") +
		" sends a draft later, and /remind sets a reminder."
	if m.scheduling.displayZone == nil {
		d.note = faint("Loading…")
	}
	for _, one := range m.scheduling.listed() {
		s := m.scheduled(one)
		right := faint(m.timeOf(s.Due).Format("Mon 2 Jan 15:04"))
		if s.Repeats() {
			right = faint("↻ ") + right
		}
		if s.State != chat.Pending {
			right = urgent(s.StateWord())
		}
		d.items = append(d.items,
			item{bold(s.What(m.paint.Me)) + "  " + oneLine(s.Body), right, func() { m.offerScheduledActions(one) }})
	}
}

// offerScheduledActions shows the details of a scheduled message or reminder and the available actions. The first
// action never discards or sends anything.
func (m *model) offerScheduledActions(one chat.Scheduled) {
	if one.Author != "" {
		m.offerRoomActions(one)
		return
	}
	s := m.scheduled(one)
	d := &dialog{kind: listDialog, title: capitalized(s.What(m.paint.Me)), header: []string{s.When()}}
	if s.IsStuck() {
		d.header = append(d.header, urgent("Not sent:")+" "+s.Why())
	}
	if s.Body != "" {
		d.header = append(d.header, oneLine(s.Body))
	}
	verb := func(word, rest string) {
		m.runCommand(strings.TrimSpace(fmt.Sprintf("/later %s %d %s", word, s.ID, rest)))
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
			offers = []string{when.FormatRecurrence(s.Repeat), "every day 9:00", "every weekday 9:00"}
		}
		m.askForTime("New time", offers, one, func(at string) { verb("move", at) })
	})
	offer(!isOver && s.Kind != chat.StatusExpiry, "change the text", func() { m.askForText(one, s.Text()) })
	offer(!hasCome && s.Kind != chat.StatusExpiry, "send it now", func() { verb("send", "") })
	offer(s.Repeats() && s.Due != 0, "skip the next time", func() { verb("skip", "") })
	offer(!isOver, "cancel it", func() {
		m.confirm("Delete it, including its text and files?", func() { verb("cancel", "") })
	})
	d.height = len(d.items)
	m.pushDialog(d)
	if s.About.Name != "" {
		about := event.MessageID{Conversation: s.About.ID, Seq: s.AboutSeq}
		d.messageIDs = []event.MessageID{about}
		m.refreshListRows(func(id event.MessageID) bool { return id == about })
	}
}

// openMessageAt opens a message by ID. It fetches the message first, because it may be a reply in a thread.
func (m *model) openMessageAt(id event.MessageID) {
	from := m.active.place
	queryAsync(m, func() (event.Event, error) { return m.backend.message(id) }, func(e event.Event, err error) {
		switch {
		case e.Seq == 0:
			m.showError(cmp.Or(err, errors.New("that message was erased, or you no longer have access")))
		case m.active.place == from && m.dialog() == nil:
			// Open it only if the user hasn't moved on, because a late response must not redirect their input.
			m.openMessage(e, false)
		}
	})
}
