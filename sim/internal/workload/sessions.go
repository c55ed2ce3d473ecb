package workload

import (
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/client"
	"parley/sim/internal/coverage"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

func sessionsFeature() world.Feature {
	return world.Feature{
		Name: "sessions",
		Ops: []world.Operation{
			{Kind: plan.DoWhoami, Do: whoami},
			{Kind: plan.DoLogout, Do: func(c *client.Client, _ *plan.Roll, _ plan.Op) { c.Send(chat.Logout{}) }},
			{Kind: plan.DoQuit, Do: sendAndSignOut},
			{Kind: plan.DoDelete, Do: deleteAccount},
			{Kind: plan.DoTakeover, Do: func(c *client.Client, _ *plan.Roll, op plan.Op) {
				c.SwitchAccount(op.To, false, true)
			}},
			{Kind: plan.DoSquat, Do: takeAnotherName},
			{Kind: plan.DoPasswd, Do: func(c *client.Client, r *plan.Roll, _ plan.Op) {
				c.Send(chat.Passwd{CloseOthers: r.UpTo(3) == 0})
			}},
			{Kind: plan.DoMistype, Do: useWrongPassword},
		},
	}
}

// sendAndSignOut sends messages and signs out without waiting for their responses. Half of the time, the connections
// break while they are in flight, so that the client has to request the outcomes on a closed device.
func sendAndSignOut(c *client.Client, r *plan.Roll, op plan.Op) {
	c.Cluster.Mark(coverage.QuitEarly, c.Name)
	sendMessages(c, r, op)
	c.Send(chat.Logout{})
	if r.UpTo(2) == 0 {
		c.Later(time.Duration(2+r.LogUpTo(30))*time.Millisecond, "quit", c.HangUp)
	}
}

func whoami(c *client.Client, r *plan.Roll, _ plan.Op) {
	if r.Ppm(500_000) {
		c.Read(replica.Barrier{})
	} else {
		c.Read(replica.Whoami{})
	}
}

func deleteAccount(c *client.Client, _ *plan.Roll, _ plan.Op) {
	if c.Account == c.Number {
		c.Send(chat.DeleteAccount{})
	}
}

func takeAnotherName(c *client.Client, _ *plan.Roll, op plan.Op) {
	if c.Account == c.Number && op.To != c.Number {
		c.SwitchAccount(op.To, true, false)
	}
}

func useWrongPassword(c *client.Client, r *plan.Roll, op plan.Op) {
	c.Mistypes = true
	op.Kind = []plan.OpKind{plan.DoPasswd, plan.DoDelete, plan.DoTakeover}[r.UpTo(3)]
	if c.Cluster.Plan.Password {
		c.Do(op)
	}
}
