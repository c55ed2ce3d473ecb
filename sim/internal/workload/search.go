package workload

import (
	"fmt"

	"parley/core/replica"
	"parley/sim/internal/client"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// searchFeature defines the search operation. Package cluster replaces the real search index with the worst possible one.

func searchFeature() world.Feature {
	return world.Feature{
		Name: "search",
		// This feature has no Mix function, because addAdministration generates its operation.
		Ops: []world.Operation{
			{Kind: plan.DoSearch, Do: search},
		},
	}
}

func search(c *client.Client, r *plan.Roll, _ plan.Op) {
	id, token := c.Device()
	c.Cluster.Servers[r.UpTo(len(c.Cluster.Servers))].Call(replica.Call{ID: r.Next(), Device: id, Token: token,
		Query: replica.Search{Words: fmt.Sprint("m", r.Next())}})
}
