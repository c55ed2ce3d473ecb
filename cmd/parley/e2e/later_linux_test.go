package e2e

import (
	"strings"
	"testing"

	"parley/internal/tier"
)

// The full screen schedules a draft and sends it from the list. A reminder rings, counts in the title,
// and is marked as done.
func TestTUISendsLaterAndReminds(t *testing.T) {
	tier.Nightly(t, "tui")
	cluster, err := startServers(t, t.TempDir(), 1, true, nil)
	ok(t, err)
	t.Cleanup(cluster.stop)
	w := openWindow(t, cluster.addresses())
	w.line("./tui")
	w.see("Message bob")
	w.press("my-text", "M-e", "mon 2pm")
	w.see("14:00 (UTC)")
	w.press("Enter")
	w.see("1 scheduled")
	w.press("M-a", "Enter", "Down", "Down", "Enter")
	w.gone("1 scheduled")
	w.see("my-text")

	id := strings.Fields(w.as("ada", "remind", "1h", "tea"))[0]
	w.as("ada", "later", "send", id)
	w.until("it has rung, and counts", func(string) bool {
		return w.tmux("display", "-p", "#{window_bell_flag} #{pane_title}") == "1 (1) Parley\n"
	})
	w.press("C-n")
	w.see("done, or snooze")
	w.press("Up", "M-r", "Down", "Enter")
	w.gone("done, or snooze")
	if list := w.as("ada", "later"); strings.Contains(list, "tea") {
		t.Errorf("the list is\n%s", list)
	}
}
