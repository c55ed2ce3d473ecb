package sim

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"

	"parley/internal/testing/tier"
	"parley/linearizability/crosscheck"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

var moveWorlds = flag.Uint64("move-worlds", 1, "how many runs TestMovesOfSavedPlans makes for each operation")

// A saved plan with an operation that a topic has replaced still loads, and its clients send that topic's moves.
func TestMovesOfSavedPlans(t *testing.T) {
	t.Parallel()
	for _, m := range world.MoveTopics() {
		for seed := range *moveWorlds {
			ops := strings.Repeat(fmt.Sprintf(`{"client": 0, "op": %q, "to": 1, "rest": "40ms"},
				{"client": 1, "op": %[1]q, "rest": "40ms"}, `, m.Kind), 15)
			p, err := ReadPlan(strings.NewReader(fmt.Sprintf(`{"seed": %d, "voters": 1, "newest": true, "chaos": "2s",
				"ops": [%s{"client": 1, "op": "room-send"}, {"client": 0, "op": "upload"}]}`, seed, ops)))
			if err != nil {
				t.Fatal(err)
			}
			r := Run(p)
			judge(t, fmt.Sprintf("-run TestMovesOfSavedPlans -move-worlds=%d # %s", seed+1, m.Kind), &r)
			if r.Stats.Committed < 20 {
				t.Errorf("30 %q operations committed only %d entries", m.Kind, r.Stats.Committed)
			}
		}
	}
}

// About half of the seeds have moves. Parley's own checker may be inconclusive in those, so Porcupine must decide at
// least 95% of their acknowledged sends. Other tests share these runs.
func TestPorcupineDecidesUnrestrictedRuns(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	from, to := seedRange(t, 100)
	var counts crosscheck.Counts
	var runs, inconclusive uint64
	for seed := from; seed <= to; seed++ {
		if p := Generate(seed, plan.Lite); slices.ContainsFunc(p.Ops, func(op Op) bool { return op.Kind == world.DoMove }) {
			r := runSeed(seed, plan.Lite)
			counts.Add(r.Stats.Porcupine)
			runs++
			if r.Vacuous {
				inconclusive++
			}
		}
	}
	t.Logf("%d of %d runs have moves, and Parley's checker is inconclusive in %d. Porcupine decided %d of their %d sends",
		runs, to-from+1, inconclusive, counts.SendsChecked, counts.Sends)
	if seeds := to - from + 1; runs < seeds/3 || runs > 2*seeds/3 {
		t.Errorf("%d of %d runs have moves, want about half", runs, seeds)
	}
	if 100*counts.SendsChecked < 95*counts.Sends {
		t.Errorf("Porcupine decided %d of %d sends, want at least 95%%", counts.SendsChecked, counts.Sends)
	}
}
