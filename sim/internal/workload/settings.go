package workload

import (
	"fmt"
	"time"

	"parley/core/chat"
	"parley/sim/internal/check"
	"parley/sim/internal/timing"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

func settingsFeature() world.Feature {
	return world.Feature{
		Name: "settings",
		// addAdministration draws these operations.
		Ops: []world.Operation{
			{Kind: plan.DoSet, Do: changeSetting},
			{Kind: plan.DoManage, Do: manage},
		},
	}
}

// drawSet returns a random setting change. It prefers the login policy, which has the largest effect, and usually
// leaves registration open so that users can still sign up.
func drawSet(r *plan.Roll) chat.Set {
	choices := [][]string{
		{"login-policy", "multi", "exclusive"},
		{"registration", "open", "open", "invite", "closed"},
		{"max-devices", "1", "3", "16"},
		{"max-queue", "4", "50", "10000"},
		{"max-body", "8", "100", "16384"},
		{"lease", "20", "60"},
		{"page-accounts", "2", "1000"},
		{"send-rate", "0", "1000"},
		{"auth", "open"},
	}
	c := choices[max(0, r.UpTo(len(choices)+5)-5)]
	return chat.Set{Name: c[0], Value: c[1+r.UpTo(len(c)-1)]}
}

func changeSetting(c *world.Client, r *plan.Roll, _ plan.Op) {
	if isAdmin(c) {
		c.Send(drawSet(r))
	} else {
		c.World.AskServer(r, drawSet(r))
	}
}

func manage(c *world.Client, r *plan.Roll, op plan.Op) {
	whom := world.AccountName(op.To)
	uid, _ := c.World.Checks.Ledger.Chat.Lookup(whom)
	choices := []chat.Command{
		chat.Suspend{Name: whom}, chat.Resume{Name: whom},
		chat.DeleteUser{Name: whom, UID: uid, Date: timing.WallClockStart},
		chat.SetPassword{Name: whom, Hash: fmt.Sprint(check.OperatorSalt, op.ID)},
	}
	cmd := choices[r.UpTo(len(choices))]
	c.World.AskServer(r, cmd)
	if uid == 0 && c.World.Checks.Level() >= chat.Level13 {
		c.World.AskServer(r, chat.ReleaseName{Name: whom})
	}
	if r.UpTo(2) == 0 { // resend it, as if the response was lost
		c.Later(r.Between(0, 3*time.Second), "operate again", func() { c.World.AskServer(r, cmd) })
	}
}
