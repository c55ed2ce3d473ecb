package sim

import (
	"flag"
	"testing"

	"parley/sim/internal/scenario"
	"parley/sim/plan"
)

var successorWorlds = flag.Uint64("successor-worlds", 7, "how many worlds TestServersStopOnlyForASuccessor runs")

// Old servers stop for good when a successor has taken their place, and never for a drill.
func TestServersStopOnlyForASuccessor(t *testing.T) {
	t.Parallel()
	for seed := range *successorWorlds {
		r := Run(Plan{Format: 1, Profile: plan.Lite, Seed: seed, Voters: 3 + int(seed%3), Clients: 1, Chaos: 1e9,
			Knobs: plan.DefaultKnobs(), Network: plan.ReliableNetwork(),
			Faults: []Fault{{ID: 1, Kind: scenario.Successor, On: "n1", Arg: seed}}})
		if marks := r.Stats.Marks; r.Failure != nil || marks[scenario.StoppedForSuccessor] == 0 ||
			marks[scenario.SurvivedTestRestore] == 0 {
			t.Errorf("seed %d: %d servers stop, %d drills pass: %v",
				seed, marks[scenario.StoppedForSuccessor], marks[scenario.SurvivedTestRestore], r.Failure)
		}
	}
}
