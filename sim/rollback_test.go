package sim

import (
	"flag"
	"testing"

	"parley/internal/testing/tier"
	"parley/sim/internal/coverage"
	"parley/sim/plan"
)

var rollbackWorlds = flag.Int("rollback-worlds", 12, "how many worlds TestWholeClusterGoesBack runs")

// After all servers were put back to an older copy, devices notice it, also behind a compacted log, and skip nothing.
func TestWholeClusterGoesBack(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	met := map[Mark]int{}
	for seed := range uint64(*rollbackWorlds) {
		p := Generate(seed, plan.Lite)
		p.Faults = append(p.Faults, Fault{ID: 1 << 20, Kind: plan.ClusterRollback, On: "n1", Arg: seed / 2 % 2})
		if seed%2 == 0 {
			p.Knobs.KeepEntries = 1
		}
		r := Run(p)
		if r.Failure != nil {
			t.Errorf("seed %d: %v", seed, r.Failure)
		}
		for _, m := range []Mark{coverage.NoticedRollback, coverage.RollbackWasPassed, coverage.RollbackWasCompact} {
			met[m] += r.Stats.Marks[m]
		}
	}
	for _, m := range []Mark{coverage.NoticedRollback, coverage.RollbackWasPassed, coverage.RollbackWasCompact} {
		t.Logf("%d times: %s", met[m], m)
		if met[m] == 0 {
			t.Errorf("never: %s", m)
		}
	}
}
