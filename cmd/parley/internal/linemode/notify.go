package linemode

import (
	"os"
	"strings"

	"parley/cmd/parley/internal/event"
	"parley/cmd/parley/internal/format"
	"parley/cmd/parley/internal/profile"
	"parley/cmd/parley/internal/render"
)

// How line mode tells somebody who looks elsewhere that a message came. What was chosen last, with
// --notify, in the configuration or with \notify, holds for the profile until another choice.
// Which messages those are follows from the account's settings: see cluster.NotifyRules.

// noticeFile holds that choice, in the profile.
const noticeFile = "notify"

// ChosenNotice is what was chosen last for a profile: one of app.NotifyChoices, or empty.
func ChosenNotice(p *profile.Profile) string {
	data, _ := os.ReadFile(p.Path(noticeFile)) // not there: nothing was chosen
	return strings.TrimSpace(string(data))
}

// chooseNotice takes up what is chosen: how, or if that is empty what was chosen last.
func (m *shell) chooseNotice(how string) error {
	last := ChosenNotice(m.Profile)
	m.notice = how
	if how == "" {
		m.notice = last
	}
	if m.notice == "" && m.screen != nil { // not saved, because line mode is silent by default
		m.notice = "bell"
		return nil
	}
	if m.notice == last {
		return nil
	}
	return profile.ReplaceFile(m.Profile.Path(noticeFile), []byte(m.notice+"\n"))
}

// prepareAlerts brings the account's settings up to date for events that are about to be shown, if they
// could be told of.
func (m *shell) prepareAlerts(events []event.Event) {
	if m.notice == "bell" || m.notice == "desktop" {
		m.dialogue.notify = m.reader.PrepareAlerts(m.ctx, events)
	}
}

// hiddenText stands for the text of a message if the account hides those.
const hiddenText = "New message"

// alertFor tells of an event that has just come, if the account's settings want that.
func (d *Dialogue) alertFor(e *event.Event) []Action {
	if !d.terminal || !d.notify.Notifies(e, d.now) {
		return nil
	}
	a := alert{e.Author(), render.InPlainWords(e, format.Now().Location())}
	if e.InRoom() {
		a.from += " in " + format.WithoutMe(e.Peer(), d.me)
	}
	if d.notify.HideText {
		a.text = hiddenText
	}
	return []Action{a}
}

// alert tells of a message in the way that is chosen.
func (m *shell) alert(a alert) {
	switch m.notice {
	case "bell":
		m.console.bell()
	case "desktop":
		m.console.notify(a.from, a.text)
	}
}
