package client_test

import (
	"runtime/debug"
	"testing"

	"parley/sim/internal/client"
	"parley/sim/internal/simtest"
	"parley/sim/internal/workload"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// TestMain gives the tests inside the package what they cannot import. It also collects garbage less often, because
// each run is short-lived.
func TestMain(m *testing.M) {
	client.Calm = simtest.Calm
	client.Start = func(p plan.Plan) *client.World {
		w := world.New(p, world.Config{Features: workload.Features()})
		return &client.World{Cluster: w.Cluster, Pool: w.Pool, Recover: w.Recover}
	}
	debug.SetGCPercent(800)
	m.Run()
}
