package e2e

import (
	"fmt"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/internal/terminal/exit"
	"parley/internal/testing/tier"
	"parley/realnet/operator"
)

func (p *inProcess) says(name string, code int, line, want string) {
	p.Helper()
	if out, errs := p.as(name, code, line); !strings.Contains(out+errs, want) {
		p.Fatalf("parley %s: want %q in\n%s%s", line, want, out, errs)
	}
}

// A refusal names its limit. A member leaves the rooms of one inviter, and an administrator archives
// those of one creator.
func TestLimitsAndCleaning(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	operate := func(cmd chat.Command) {
		_, err := operator.Operate(t.Context(), p.servers.nodes[0].home, cmd)
		ok(t, err)
	}
	_, err := operator.UpgradeCluster(t.Context(), p.servers.nodes[0].home)
	ok(t, err)
	operate(chat.Set{Name: "max-added-person", Value: "1"})
	p.as("bob", 0, "room create junk")
	p.as("bob", 0, "room create more")
	p.as("bob", 0, "room invite junk ada")
	p.says("bob", exit.Refused, "room invite more ada", "you have invited ada to 1 rooms (limit max-added-person)")
	p.says("ada", exit.Usage, "room leave-all", "either a NAME or --archived")
	p.says("ada", 0, "room leave-all bob", "You have left 1 room.")
	p.says("ada", exit.Usage, "room clean bob", "add --yes")
	p.says("ada", exit.Refused, "room clean bob --yes", "only administrators")
	operate(chat.SetRole{Name: "ada", Admin: true})
	p.says("ada", 0, "room clean bob --yes --json", `"t":"cleaned","rooms":2,"memberships":0`)
}

// Marks go out in groups. Each room is marked, and they are listed in the order of parley unread.
func TestMarkAllReadInGroups(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	const rooms = 20
	for i := range rooms {
		p.stdin += fmt.Sprintf("\\create #r%d\n\\invite #r%[1]d bob\n#r%[1]d hello\n", i)
	}
	p.as("ada", 0, "")
	want := ""
	for i := range rooms {
		want += fmt.Sprintf("Marked #r%d as read up to message 2.\n", rooms-1-i)
	}
	p.says("bob", 0, "mark all-read", want)
	p.says("bob", 0, "unread", "You have no unread messages.")
}
