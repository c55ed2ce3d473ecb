package workload

import (
	"parley/sim/internal/client"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// protocolFeature sends requests that a correct client rarely or never would, but that a network, a proxy or an old
// process might.
func protocolFeature() world.Feature {
	return world.Feature{
		Name: "protocol",
		Ops: []world.Operation{
			{Kind: plan.DoRepeat, Do: func(c *client.Client, r *plan.Roll, _ plan.Op) { c.Repeat(r) }},
			{Kind: plan.DoDouble, Do: func(c *client.Client, r *plan.Roll, _ plan.Op) { c.DuplicateOutbox(r) }},
			{Kind: plan.DoPeek, Do: func(c *client.Client, r *plan.Roll, _ plan.Op) { c.StaleRead(r) }},
			{Kind: plan.DoReadTwice, Do: func(c *client.Client, r *plan.Roll, _ plan.Op) { c.ToggleSecondFeed(r) }},
			{Kind: plan.DoMoveFeed, Do: func(c *client.Client, _ *plan.Roll, _ plan.Op) { c.MoveFeed() }},
			{Kind: plan.DoOverclaim, Do: func(c *client.Client, r *plan.Roll, _ plan.Op) { c.SendFalseClaim(r) }},
		},
	}
}
