package sim

import (
	"cmp"
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"

	"parley/internal/testing/tier"
	"parley/sim/internal/coverage"
	"parley/sim/plan"
)

var signInWorlds = flag.Int("sign-in-worlds", 0, "how many worlds TestSignInUnderFaults runs (default: a few)")

// Under all faults and with a failing provider, no way in is weaker than its account demands, and each proof works
// once. Who is removed at the provider loses all devices.
func TestSignInUnderFaults(t *testing.T) {
	tier.Slow(t)
	tier.Again(t, "sweeps")
	t.Parallel()
	met := map[Mark]int{}
	for seed, left := uint64(0), cmp.Or(*signInWorlds, tier.Size(4, 100)); left > 0; seed++ {
		if p := Generate(seed, Profile(*profileFlag)); slices.ContainsFunc(p.Ops, func(op plan.Op) bool {
			return op.Kind == "sign-in-crowd"
		}) {
			r := Run(p)
			judge(t, fmt.Sprint("-profile=", *profileFlag, " -seed=", seed), &r)
			for _, mark := range wantedSignInMarks {
				met[mark] += r.Stats.Marks[mark]
			}
			left--
		}
	}
	for _, mark := range wantedSignInMarks {
		t.Logf("%d times: %s", met[mark], mark)
		if met[mark] == 0 {
			t.Errorf("no world has met this: %s", mark)
		}
	}
}

var wantedSignInMarks = []Mark{coverage.FactorUsed, coverage.AuthMethodTooWeak, coverage.RemovedAtProvider,
	coverage.RejectedTokenRenewed,
	"authorization code comes again after its exchange", "refresh token rotated", "request to the provider times out"}

// A lone leader sees the provider refuse everybody, and then recover for one person after another. Nobody loses a
// device by that.
func TestProviderRecoversUnevenly(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	for seed := range 2 {
		p, err := ReadPlan(strings.NewReader(fmt.Sprintf(`{"seed": %d, "voters": 1, "newest": true, "password": true, "chaos": "1s",
			"faults": [{"kind": "provider-uneven"}], "ops": [{"op": "sign-in-crowd"}]}`, seed)))
		if err != nil {
			t.Fatal(err)
		}
		if r := Run(p); r.Failure != nil || r.Stats.Marks[coverage.RejectedTokenRenewed] == 0 {
			t.Errorf("seed %d: %d refused tokens work again; %v",
				seed, r.Stats.Marks[coverage.RejectedTokenRenewed], r.Failure)
		}
	}
}
