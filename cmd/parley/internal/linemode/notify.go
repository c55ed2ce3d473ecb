package linemode

import (
	"os"
	"strings"

	"parley/cmd/parley/internal/profile"
)

// How line mode tells somebody who looks elsewhere that a message came. What was chosen last, with
// --notify, in the configuration or with \notify, holds for the profile until another choice.

// chooseNotice takes up what is chosen: how, or if that is empty what was chosen last.
func (m *shell) chooseNotice(how string) error {
	path := m.Profile.Path("notify")
	data, _ := os.ReadFile(path) // not there: nothing was chosen
	last := strings.TrimSpace(string(data))
	if m.notice = how; how == "" {
		m.notice = last
	}
	if m.notice == last {
		return nil
	}
	return profile.ReplaceFile(path, []byte(m.notice+"\n"))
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
