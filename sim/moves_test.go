package sim

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"

	"parley/sim/internal/client"
	"parley/sim/plan"
)

var moveWorlds = flag.Uint64("move-worlds", 1, "how many runs TestMovesOfSavedPlans makes for each operation")

// A saved plan with an operation that a topic has replaced still loads, and its clients send that topic's moves.
func TestMovesOfSavedPlans(t *testing.T) {
	t.Parallel()
	for _, m := range client.MoveTopics() {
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

// About half of the seeds have moves.
func TestHalfOfThePlansHaveMoves(t *testing.T) {
	runs := 0
	for seed := range uint64(100) {
		if p := Generate(seed, plan.Lite); slices.ContainsFunc(p.Ops, func(op Op) bool { return op.Kind == client.DoMove }) {
			runs++
		}
	}
	if runs < 33 || runs > 66 {
		t.Errorf("%d of 100 plans have moves, want about half", runs)
	}
}
