package sim

import (
	"testing"

	"parley/sim/internal/coverage"
	"parley/sim/internal/scenario"
	"parley/sim/internal/timing"
	"parley/sim/plan"
)

// A cluster recovers from every variant of every incident, and the incidents reach the situations that they are for.
//
//	go test ./sim -run TestIncidents -count=1 -v -seeds=1-200
func TestIncidents(t *testing.T) {
	t.Parallel()
	from, to := seedRange(t, 11)
	marks := map[Mark]int{}
	for seed := from; seed <= to; seed++ {
		p := Plan{Format: 1, Seed: seed, Voters: 5, Clients: 1, Chaos: Span(timing.ElectionBase),
			Knobs: plan.DefaultKnobs(), Network: plan.ReliableNetwork(), Ops: []Op{{ID: 1, Kind: plan.DoList}}}
		p.Faults = scenario.IncidentFaults(seed)
		r := Run(p)
		if r.Failure != nil {
			t.Errorf("seed %d: %v", seed, r.Failure)
		}
		for m, n := range r.Stats.Marks {
			marks[m] += n
		}
	}
	for _, m := range []Mark{"feed leaves a failed server while the cluster is busy", coverage.EntriesMissed,
		coverage.RepairedBySnapshot,
		"snapshot transfer is disturbed while its I/O is delayed", "message from a restored outbox is applied",
		"follower relays the leader's reply to a command", "follower reports a forwarded command as unconfirmed"} {
		t.Logf("%s: %d", m, marks[m])
		if marks[m] == 0 {
			t.Errorf("no run reached %q", m)
		}
	}
}
