package tui

import (
	"fmt"
	"slices"

	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/event"
	"parley/internal/terminal/textinput"
)

// askForText prompts for the new text of a scheduled message or reminder, or for the text with which to take over
// another user's reminder. If the change is rejected, it reopens the prompt so that the text is not lost.
func (m *model) askForText(one chat.Scheduled, text string) {
	const rows = 5
	d := &dialog{title: "New text", fieldRows: rows, enterLabel: "save"}
	action := "edit"
	if one.Author != "" {
		action = "take"
		d.title = "Post it in your name, with this text"
	}
	d.field.Set(text)
	d.onEnter = func(text string) {
		m.closeDialog(d)
		c := linemode.Command{Place: m.active.toLineModePlace(), Line: fmt.Sprintf("/later %s %d -- %s", action, one.ID, text)}
		m.commandWithText(c, func() {
			m.askForText(one, text)
			m.offerToEditSent(one, m.dialog())
		})
	}
	m.pushDialog(d)
}

// offerToEditSent checks whether a scheduled message was sent while the user was editing its text. If so, the open
// dialog edits the sent message instead.
func (m *model) offerToEditSent(one chat.Scheduled, d *dialog) {
	const latest = 200
	if one.To == "" || m.scheduled(one).Repeats() {
		return
	}
	q := replica.History{With: one.To, Latest: true, Limit: latest}
	if one.Placement != chat.InConversation {
		q.Root = one.ReplyTo
	}
	lead := ""
	if one.Kind == chat.Reminder {
		lead = "Reminder: "
	}
	queryAsync(m, func() (cluster.Page, error) { return m.backend.page(q) }, func(p cluster.Page, _ error) {
		waits := slices.ContainsFunc(m.scheduling.items, func(item chat.Scheduled) bool {
			return item.ID == one.ID && item.State != chat.SentLate
		})
		i := slices.IndexFunc(p.Messages, func(e event.Event) bool {
			return e.Own() && e.Body == lead+one.Body && e.Date >= one.Created
		})
		if waits || i < 0 {
			return
		}
		d.title = "Already sent. Edit the sent message?"
		d.onEnter = func(text string) {
			if err := textinput.CheckBody(text); err != nil { // an empty text would delete the message
				m.rejectText(text, err)
				return
			}
			m.closeDialog(d)
			m.editSent(one.To, p.Messages[i].Seq, lead+text, func() { m.pushDialog(d) })
		}
	})
}

func (m *model) editSent(in string, seq uint64, text string, askAgain func()) {
	m.output = output{}
	m.runAsync(func() error { return m.backend.revise(in, seq, text) }, func(err error) {
		if err != nil {
			m.showError(err)
			askAgain()
		}
	})
}
