package tui

import (
	"fmt"
	"slices"

	"parley/core/chat"
)

// The Later list ends with other users' recurring reminders in the rooms that the account manages.

func (b clusterBackend) roomReminders() ([]chat.Scheduled, error) {
	return b.Session.RoomReminders(b.ctx, "")
}

// loadRoomReminders fetches the rooms' reminders each time the list is opened, because changes produce no events.
func (m *model) loadRoomReminders(d *dialog) {
	m.scheduling.roomReminders = nil
	queryAsync(m, m.backend.roomReminders, func(list []chat.Scheduled, err error) {
		if m.scheduling.list != d || !slices.Contains(m.dialogs, d) {
			return
		}
		m.showError(err)
		m.scheduling.roomReminders = slices.DeleteFunc(list, func(one chat.Scheduled) bool { return one.Author == m.paint.Me })
		m.fillScheduledList(d)
	})
}

// offerRoomActions shows the details of another user's room reminder and the available actions. Each action needs
// confirmation, because the author is notified.
func (m *model) offerRoomActions(one chat.Scheduled) {
	s := m.scheduled(one)
	d := &dialog{kind: listDialog, title: capitalized(s.What(m.paint.Me)), header: []string{s.When()}}
	if s.IsStuck() {
		d.header = append(d.header, urgent("Stopped."))
	}
	text := oneLine(s.Body)
	if s.Body == "" {
		text = faint("Its last message was deleted, or you cannot read it.")
	}
	d.header = append(d.header, text)
	offer := func(label, question, word string) {
		d.items = append(d.items, item{left: label, choose: func() {
			m.confirm(question, func() { m.runCommand(fmt.Sprintf("/later %s %d", word, s.ID)) })
		}})
	}
	d.items = append(d.items, item{left: "take it over", choose: func() { m.askForText(one, s.Body) }})
	if s.Due != 0 {
		offer("skip the next time", "Skip it once? Its author is notified.", "skip")
	}
	offer("cancel it", "Delete it for the whole room? Its author is notified.", "cancel")
	d.height = len(d.items)
	m.pushDialog(d)
}
