package workload

import (
	"fmt"

	"parley/core/replica"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// The search index is not simulated. In its place stands the worst one: see search_index.go in package world.

func searchFeature() world.Feature {
	return world.Feature{
		Name: "search",
		// The Mix of administration draws it.
		Ops: []world.Operation{
			{Kind: plan.DoSearch, Do: search},
		},
	}
}

func search(c *world.Client, r *plan.Roll, _ plan.Op) {
	id, token := c.Device()
	c.World.Servers[r.UpTo(len(c.World.Servers))].Call(replica.Call{ID: r.Next(), Device: id, Token: token,
		Query: replica.Search{Words: fmt.Sprint("m", r.Next())}})
}
