package e2e

import (
	"path/filepath"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/internal/terminal/profile"
	"parley/internal/testing/tier"
	"parley/realnet/client"
)

// startWithWithdrawal leaves two messages to bob in ada's outbox: "mistake", which is withdrawn, and "wanted".
func startWithWithdrawal(t *testing.T) profiles {
	p := startProfiles(t)
	p.run("ada signup ada", 0)
	p.run("bob signup bob", 0)
	p.leaveInOutbox("ada", chat.Send{To: "bob", Body: "mistake"}, chat.Send{To: "bob", Body: "wanted"})
	device, err := profile.Open(profile.Dirs{State: filepath.Join(p.dir, "home")}, "ada")
	ok(t, err)
	box, _, err := device.OpenOutbox()
	ok(t, err)
	ok(t, box.Withdraw(func(line client.PendingLine) bool { return line.Command.(chat.Send).Body == "mistake" }))
	ok(t, box.Close())
	return p
}

// parley outbox marks a withdrawn message at a terminal and in JSON, but not in piped text.
func TestOutboxMarksWithdrawnMessage(t *testing.T) {
	tier.Slow(t)
	p := startWithWithdrawal(t)
	p.servers.stop()
	p.run("ada outbox", 0, "mistake  (withdrawn", "wanted\n")
	p.run("ada outbox --json", 0, `"body":"mistake","withdrawn":true}`, `"body":"wanted"}`)
	terminal := sit(t, filepath.Join(p.dir, "home"), p.servers.addresses(), "--profile", "ada", "outbox")
	terminal.see("mistake  (withdrawn, awaiting confirmation)\r\n")
	terminal.see("wanted\r\n")
}

// parley outbox retry voids a withdrawn message and sends the next one.
func TestOutboxRetryVoidsWithdrawnMessage(t *testing.T) {
	tier.Slow(t)
	p := startWithWithdrawal(t)
	p.run("ada outbox retry", 0, "never happened", "S[bob] wanted")
	if history := p.run("bob history ada", 0, "wanted"); strings.Contains(history, "mistake") {
		t.Errorf("the withdrawn message was delivered:\n%s", history)
	}
	if left := p.run("ada outbox", 0); left != "" {
		t.Errorf("the outbox still contains:\n%s", left)
	}
}
