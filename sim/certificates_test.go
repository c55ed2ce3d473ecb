package sim

import (
	"flag"
	"slices"
	"testing"

	"parley/internal/testing/tier"
	"parley/sim/plan"
)

var certificateWorlds = flag.Int("certificate-worlds", 2, "how many worlds TestCertificatesUnderFaults runs")

// The first worlds whose servers order certificates pass all checkers.
func TestCertificatesUnderFaults(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	var looks uint64
	for seed, n := uint64(0), 0; n < *certificateWorlds; seed++ {
		p := Generate(seed, plan.Lite)
		if !slices.ContainsFunc(p.Ops, func(op Op) bool { return op.Kind == "certify" }) {
			continue
		}
		n++
		r := Run(p)
		looks += r.Stats.Checks.Of("certificates")
		if r.Failure != nil {
			t.Fatalf("seed %d: %v", seed, r.Failure)
		}
	}
	t.Log(looks, "commands")
	if looks == 0 {
		t.Error("no world has ordered")
	}
}
