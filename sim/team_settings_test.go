package sim

import (
	"flag"
	"slices"
	"testing"

	"parley/sim/plan"
)

var teamWorlds = flag.Int("team-worlds", 2, "how many worlds TestTeamSettingsUnderFaults runs")

// The first worlds whose plans change the settings of a team pass all checkers and the judge. Every other one is
// founded with them.
func TestTeamSettingsUnderFaults(t *testing.T) {
	for seed, n := uint64(0), 0; n < *teamWorlds; seed++ {
		p := Generate(seed, plan.Lite)
		if p.Team != (n%2 == 0) || !slices.ContainsFunc(p.Ops, func(op Op) bool { return op.Kind == "team-setting" }) {
			continue
		}
		n++
		if r := Run(p); r.Failure != nil {
			t.Errorf("seed %d: %v", seed, r.Failure)
		}
	}
}
