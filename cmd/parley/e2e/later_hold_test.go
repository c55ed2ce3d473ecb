package e2e

import (
	"strings"
	"testing"

	"parley/cmd/parley/internal/exit"
	"parley/core/chat"
	"parley/internal/tier"
)

// Scheduled messages are only held on request, and resuming one restores its time.
func TestHoldScheduledAndResume(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.as("bob", 0, "send ada --at 2h --zone UTC pay")
	before, _ := p.as("bob", 0, "later")
	resume := "later resume " + strings.Fields(before)[0]
	p.as("bob", 0, "device end others")
	p.prints("bob", exit.Data, resume, "not held for review")
	p.prints("ada", exit.Refused, "later hold bob", "administrator")

	p.prints("bob", 0, "device end others --hold-scheduled", "held 1 scheduled item")
	p.prints("bob", 0, "later", "held .*someone else may have had access")
	p.as("bob", 0, resume)
	if after, _ := p.as("bob", 0, "later"); after != before {
		t.Errorf("got %q, want %q", after, before)
	}

	p.operator(chat.SetRole{Name: "ada", Admin: true})
	p.prints("ada", 0, "user logout bob --hold-scheduled", "held 1 scheduled item")
	p.prints("ada", 0, "later hold bob --json", `"t":"hold","name":"bob","held":0`)
	p.as("ada", 0, "bot create echo")
	p.prints("ada", 0, "bot token echo --hold-scheduled", `(?s)^\w{32}\n.*echo has no pending`)
}
