package e2e

import (
	"strings"
	"testing"

	"parley/internal/testing/tier"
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

// At a terminal, an early hour is asked about, a changed reminder keeps its zone, and a reminder names an author.
func TestLaterAtATerminal(t *testing.T) {
	tier.Nightly(t, "tui")
	cluster, err := startServers(t, t.TempDir(), 1, true, nil)
	ok(t, err)
	t.Cleanup(cluster.stop)
	w := openWindow(t, cluster.addresses())
	daily := strings.Fields(w.as("ada", "remind", "every day 9:00 Asia/Tokyo", "stand-up"))[0]
	w.as("bob", "send", "ada", "sign the lease")
	about := strings.Fields(w.as("ada", "remind", "--about", "bob", "--message", "last", "tomorrow 8am"))[0]
	w.line("./tui")
	w.see("Message bob")
	w.line("/remind me to leave on friday at 4:30")
	w.see(`Do you mean "on friday at 4:30pm"?`)
	w.press("y", "Enter")
	w.see("16:30 (UTC)")
	w.line("/later move " + daily + " every day 9:15")
	w.see("every day at 09:15 (Asia/Tokyo)")
	w.as("ada", "later", "send", about)
	w.until("the reminder is unread", func(string) bool {
		return strings.Contains(w.tmux("display", "-p", "#{pane_title}"), "(1)")
	})
	w.press("C-n")
	w.see("Reminder about bob's message")
}
