package linemode

import (
	"strings"

	"parley/internal/sys/bounded"
	"parley/internal/terminal/event"
	"parley/internal/terminal/format"
	"parley/internal/terminal/profile"
	"parley/internal/terminal/render"
)

// This file alerts the user to new messages with a bell or a desktop notification. The profile remembers the last
// method chosen with --notify, the config file or \notify. The account's settings determine which messages trigger an
// alert: see cluster.NotifyRules.

// alertSettingFile is the file in the profile that stores the alert method.
const alertSettingFile = "notify"

// SavedAlertMethod returns a profile's saved alert method: one of app.NotifyChoices, or "".
func SavedAlertMethod(p *profile.Profile) string {
	data, _ := bounded.ReadFile(p.Path(alertSettingFile), bounded.Record) // a missing file means no choice
	return strings.TrimSpace(string(data))
}

// chooseNotice sets and saves the alert method. If how is empty, it uses the saved method.
func (m *shell) chooseNotice(how string) error {
	last := SavedAlertMethod(m.Profile)
	m.notice = how
	if how == "" {
		m.notice = last
	}
	// The terminal UI's default is not saved, because line mode is silent by default.
	if m.notice == "" && m.screen != nil {
		m.notice = "bell"
		return nil
	}
	if m.notice == last {
		return nil
	}
	return profile.ReplaceFile(m.Profile.Path(alertSettingFile), []byte(m.notice+"\n"))
}

// prepareAlerts refreshes the account's notification settings before events are shown, if alerts are enabled.
func (m *shell) prepareAlerts(events []event.Event) {
	if m.notice == "bell" || m.notice == "desktop" {
		m.dialogue.notify = m.reader.PrepareAlerts(m.ctx, events)
	}
}

// hiddenPreviewText replaces a message's text in an alert if the account has turned previews off.
const hiddenPreviewText = "New message"

// alertFor returns an alert for a new event, if the account's settings call for one.
func (d *Dialogue) alertFor(e *event.Event) []Action {
	if !d.terminal || !d.notify.Notifies(e, d.now) {
		return nil
	}
	a := alert{e.Author(), render.ReadableBody(e, format.Now().Location())}
	if e.InRoom() {
		a.from += " in " + format.WithoutMe(e.Peer(), d.me)
	}
	if d.notify.HideText {
		a.text = hiddenPreviewText
	}
	return []Action{a}
}

// alert delivers an alert using the chosen method.
func (m *shell) alert(a alert) {
	switch m.notice {
	case "bell":
		m.console.bell()
	case "desktop":
		m.console.notify(a.from, a.text)
	}
}
