package e2e

import (
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/internal/terminal/exit"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// A sign-out holds the messages that the device has scheduled unless they are kept, and resuming one restores its time.
func TestHoldScheduledAndResume(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.operator(chat.Set{Name: "login-policy", Value: "multi"})
	scheduleFrom := func(device string) (list, id string) {
		p.as(device, 0, "login bob")
		p.as(device, 0, "send ada --at 2h --zone UTC pay")
		list, _ = p.as("bob", 0, "later")
		return list, strings.Fields(list)[0]
	}
	_, kept := scheduleFrom("phone")
	p.as("bob", 0, "device end others --keep-created")
	p.prints("bob", exit.Data, "later resume "+kept, "not held for review")
	p.prints("ada", exit.Refused, "later hold bob", "administrator")
	p.as("bob", 0, "later cancel "+kept)

	before, id := scheduleFrom("tablet")
	p.prints("bob", 0, "device end others", "held 1 scheduled item")
	p.prints("bob", 0, "later", "held .*someone else may have had access")
	p.as("bob", 0, "later resume "+id)
	if after, _ := p.as("bob", 0, "later"); after != before {
		t.Errorf("got %q, want %q", after, before)
	}

	p.operator(chat.SetRole{Name: "ada", Admin: true})
	p.prints("ada", 0, "user logout bob", "held 1 scheduled item")
	p.prints("ada", 0, "later hold bob --json", `"t":"hold","name":"bob","held":0`)
}

// Offboarding reports a hold in its JSON and notifies the successor. Piped text keeps its lines.
func TestOffboardingReportsHeldBotMessages(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.operator(chat.SetRole{Name: "ada", Admin: true})
	p.operator(chat.SetRole{Name: "bob", Admin: true})
	token, _ := p.as("bob", 0, "bot create digest")
	bot := realnettest.NewPerson("digest", strings.TrimSpace(token), p.servers.addresses())
	defer bot.Close()
	due := time.Now().Add(time.Hour).UnixMilli()
	for _, cmd := range []chat.Command{
		chat.Login{Name: "digest"},
		chat.Schedule{Kind: chat.ScheduledMessage, Due: due, To: "ada", Body: "hi"},
	} {
		if r, err := bot.Command(t.Context(), cmd); err != nil || r.Code != "" {
			t.Fatalf("%+v: %q, %v", cmd, r.Code, err)
		}
	}
	p.play([]step{
		{"ada", 0, "user offboard bob --dry-run", "1 scheduled message of the bot digest will be held"},
		{"ada", 0, "user offboard bob --dry-run --json --keep-tokens", `"held":0,"held_bots":\[\]`},
		{"ada", 0, "user offboard bob --dry-run --json", `"held":1,"held_bots":\[{"name":"digest","held":1}\]`},
		{"ada", 0, "user offboard bob --yes --json", `"state":"offboarded","held":1`},
	})
	p.await("ada", "history ada", "messages of the bot digest are held for review")
}
