package e2e

import (
	"path/filepath"
	"strings"
	"testing"

	"parley/internal/testing/tier"
	"parley/realnet/client"
)

// Line mode follows the settings that another process makes, from the next message on.
func TestLineModeFollowsNotificationSettings(t *testing.T) {
	tier.Slow(t)
	const osc = "\x1b]777;notify;"
	p := newInProcess(t)
	p.play([]step{{"cy", 0, "signup cy", ""}, {"cy", 0, "room join ops", ""}, {"ada", 0, "block cy", ""},
		{"bob", 0, "send ada ready", ""}})
	cmd := parley(t, filepath.Join(p.dir, "ada"), p.servers.addresses(), "--notify", "desktop", "--timeout", "5m")
	cmd.Env = append(cmd.Env, "TMUX=", "STY=", "LC_TERMINAL=", "TERM_PROGRAM=")
	ada := sitAt(t, cmd)
	ada.see("ready\r\n") // it was missed: what comes from here on is news

	// An alert stands behind its message, so the next one must be for the message that rings.
	silent := func(who, text string) {
		t.Helper()
		p.as(who, 0, "send #ops "+text)
		if seen := ada.see(text + "\r\n"); strings.Contains(seen, osc) {
			t.Fatalf("there is an alert in %q", seen)
		}
	}
	rings := func(text, want string) {
		t.Helper()
		silent("bob", text)
		ada.see(osc)
		if got := ada.see("\x1b\\"); got != "bob in #ops;"+want+"\x1b\\" {
			t.Fatalf("the alert for %q is %q", text, got)
		}
	}
	silent("bob", "plain")
	p.as("ada", 0, "notifications #ops everything")
	silent("cy", "blocked")
	rings("wanted", "wanted")
	p.as("ada", 0, "pause")
	silent("bob", "paused @ada")
	p.play([]step{{"ada", 0, "resume", ""}, {"ada", 0, "previews off", ""}})
	rings("secret", "New message")
	p.as("ada", 0, "mute #ops")
	silent("bob", "muted @ada")
	p.play([]step{{"ada", 0, "room leave ops", ""}, {"ada", 0, "room join ops", ""}}) // that ends the choice
	rings("back @ada", "New message")
}

// Only a key makes line mode mark what it has shown, in a followed thread too. The marks are what holds a push back.
func TestKeyMarksWhatLineModeShows(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.as("ada", 0, "send #ops deploy?")
	ada := p.sit("ada", "--timeout", "5m")
	ada.see("deploy?\r\n")
	p.play([]step{{"bob", 0, "send #ops --thread 2 now", ""}, {"bob", 0, "send ada hello", ""}})
	ada.see("hello\r\n")
	p.play([]step{{"ada", 0, "unread", `^@bob +1 unread$`}, {"ada", 0, "threads", `\(1 new\)`}})
	ada.press("x")
	until(t, p.servers.visitor(t), "the thread and the conversations are read", func([]client.ServerStatus) bool {
		news, _ := p.as("ada", 0, "threads")
		unread, _ := p.as("ada", 0, "unread")
		return news == "" && !strings.Contains(unread, "1 unread")
	})
	p.play([]step{{"ada", 0, "unread", "You have no unread messages."}})
}
