package sim

import (
	"flag"
	"slices"
	"testing"

	"parley/sim/plan"
)

var settingWorlds = flag.Int("setting-worlds", 4, "how many worlds TestSettingsChangeUnderFaults runs")

// The first worlds whose plans change settings pass all checkers and the judge.
func TestSettingsChangeUnderFaults(t *testing.T) {
	for seed, n := uint64(0), 0; n < *settingWorlds; seed++ {
		p := Generate(seed, plan.Lite)
		if !slices.ContainsFunc(p.Ops, func(op Op) bool { return op.Kind == plan.DoSet }) {
			continue
		}
		n++
		if r := Run(p); r.Failure != nil {
			t.Errorf("seed %d: %v", seed, r.Failure)
		}
	}
}
