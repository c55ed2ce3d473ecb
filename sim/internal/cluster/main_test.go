package cluster_test

import (
	"runtime/debug"
	"testing"

	"parley/sim/internal/cluster"
	"parley/sim/internal/simtest"
	"parley/sim/internal/workload"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// TestMain gives the tests inside the package what they cannot import. It also collects garbage less often, because
// each run is short-lived.
func TestMain(m *testing.M) {
	cluster.Calm = simtest.Calm
	cluster.Catalog = simtest.Catalog()
	cluster.Start = func(p plan.Plan) *cluster.World {
		w := world.New(p, world.Config{Features: workload.Features()})
		return &cluster.World{Cluster: w.Cluster, Phases: w}
	}
	debug.SetGCPercent(800)
	m.Run()
}
