//go:build slow || nightly

package tui

import (
	"testing"

	tea "charm.land/bubbletea/v2"
)

// A command of Slack that means something else here, or nothing, shows the way and runs no verb.
func TestSlackCommandsShowTheWay(t *testing.T) {
	for line, want := range map[string]string{
		"/status lunch": "/me status TEXT sets your status",
		"/dnd 1h":       "/pause 1h",
		"/remind list":  "─ Later ─",
	} {
		w := sampleTeam(t).start(120, 36)
		w.tell(tea.PasteMsg{Content: line})
		w.press("enter")
		w.sees(want, 1)
		w.hasDone()
	}
}
