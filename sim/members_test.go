package sim

import (
	"testing"

	"parley/sim/internal/check"
	"parley/sim/internal/coverage"
	"parley/sim/internal/timing"
	"parley/sim/plan"
)

// With the preference the lowest voter that runs takes over in a calm cluster; by deadlines alone it often does not.
//
//	go test ./sim -run TestTheLowestVoterTakesOver -count=1 -v -seeds=1-200
func TestTheLowestVoterTakesOver(t *testing.T) {
	from, to := seedRange(t, 6)
	for _, prefer := range []bool{false, true} {
		lowest := 0
		others := 0
		for seed := from; seed <= to; seed++ {
			r := Run(Plan{Format: 1, Seed: seed, Voters: 3 + 2*int(seed%2), Clients: 1,
				Chaos: Span(5 * timing.ElectionBase),
				Knobs: plan.DefaultKnobs(), Network: plan.ReliableNetwork(), Ops: []Op{{ID: 1, Kind: plan.DoList}},
				Failovers: true, Prefer: prefer})
			if r.Failure != nil {
				t.Fatalf("seed %d: %v", seed, r.Failure)
			}
			lowest += r.Stats.Marks[coverage.LowestLeads]
			others += r.Stats.Marks[coverage.HigherLeads]
		}
		t.Logf("prefer: %t; the lowest took over %d times of %d", prefer, lowest, lowest+others)
		if lowest == 0 || (others == 0) != prefer {
			t.Fail()
		}
	}
}

// Uploads, scheduled messages and reads are checked at every stage of a membership change, and the change then finishes.
//
//	go test ./sim -run TestHeldChanges -count=1 -v -seeds=1-200
func TestHeldChanges(t *testing.T) {
	t.Parallel()
	from, to := seedRange(t, 6)
	marks := map[Mark]int{}
	for seed := from; seed <= to; seed++ {
		r := Run(Plan{Format: 1, Seed: seed, Voters: 3 + 2*int(seed%2), Clients: 1, Chaos: Span(timing.ElectionBase),
			Knobs: plan.DefaultKnobs(), Network: plan.ReliableNetwork(), Ops: []Op{{ID: 1, Kind: plan.DoList}},
			Faults: []Fault{{ID: 1, Kind: "held-changes"}}})
		if r.Failure != nil {
			t.Errorf("seed %d: %v", seed, r.Failure)
		}
		for m, n := range r.Stats.Marks {
			marks[m] += n
		}
	}
	for _, m := range []Mark{"work continues while a stage of a membership change is held",
		"voters changed while files were on the disks", "upload acknowledged", check.ItemProposed} {
		t.Logf("%s: %d", m, marks[m])
		if marks[m] == 0 {
			t.Errorf("no run reached %q", m)
		}
	}
}
