package sim

import (
	"flag"
	"slices"
	"testing"

	"parley/sim/internal/coverage"
	"parley/sim/plan"
)

var limitWorlds = flag.Int("limit-worlds", 2, "how many worlds TestLimitsUnderFaults runs")

// The first worlds whose plans set limits pass all checkers. With -v it says what they have met:
//
//	go test ./sim -run TestLimitsUnderFaults -count=1 -v -timeout 2h -limit-worlds=1000
func TestLimitsUnderFaults(t *testing.T) {
	met := map[Mark]int{}
	vacuous := 0
	seed, _ := seedRange(t, 1)
	for n := 0; n < *limitWorlds; seed++ {
		p := Generate(seed, Profile(*profileFlag))
		if !slices.ContainsFunc(p.Ops, func(o Op) bool { return o.Kind == plan.DoLimit }) {
			continue
		}
		n++
		r := runSeed(seed, p.Profile)
		judge(t, seedFlags(seed, p.Profile), &r)
		if r.Vacuous {
			vacuous++
		}
		for m := range r.Stats.Marks {
			met[m]++
		}
	}
	t.Logf("%5d worlds: too many refusals for the judge to pass them", vacuous)
	for _, m := range []Mark{coverage.RoomLimitReached, coverage.DailyLimitReached, coverage.RoomsCleaned, coverage.InvitationUndone} {
		t.Logf("%5d worlds: %s", met[m], m)
	}
}
