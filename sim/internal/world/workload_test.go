package world_test

import (
	"runtime/debug"
	"testing"

	"parley/sim/internal/fault"
	"parley/sim/internal/simtest"
	"parley/sim/internal/workload"
	"parley/sim/internal/world"
)

// TestMain gives the tests inside the package what they cannot import. It also lets garbage gather
// longer: a world is soon gone.
func TestMain(m *testing.M) {
	world.Features = workload.Features()
	world.Calm = simtest.Calm
	world.Moments = fault.TriggerMarks()
	debug.SetGCPercent(800)
	m.Run()
}
