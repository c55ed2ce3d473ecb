package sim

import (
	"flag"
	"slices"
	"testing"

	"parley/sim/plan"
)

var emailWorlds = flag.Int("email-worlds", 1, "how many simulation runs TestEmailUnderFaults has")

// The first runs whose plans have email pass all checkers. With -v, the test lists the situations that they covered.
func TestEmailUnderFaults(t *testing.T) {
	runFirstPlans(t, *emailWorlds, "email", func(p *Plan) bool {
		return slices.ContainsFunc(p.Ops, func(op plan.Op) bool { return op.Kind == plan.DoEmail })
	})
}
