package sim

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"parley/internal/testing/tier"
	"parley/sim/plan"
)

var rewriteFlag = flag.Bool("rewrite", false, "with TestGolden or TestMarks: regenerate the test's file")

const goldenFile = "testdata/traces.golden"

// goldenSeeds are few, because every architecture runs them, some of them slowly.
var goldenSeeds = []struct {
	profile Profile
	seed    uint64
}{{plan.Lite, 1}, {plan.Lite, 2}, {plan.Lite, 3}, {plan.Lite, 5}, {plan.Lite, 8}, {plan.Lite, 13}, {plan.Std, 1}, {plan.Std, 2}, {plan.UnderLoad, 38}, {plan.Lite, 32}}

// A seed has the same trace on every architecture, whatever the runtime is told: .ci/determinism runs
// this test on all that the machine has. What changes worlds changes the file:
//
//	go test ./sim -run TestGolden -count=1 -rewrite
func TestGolden(t *testing.T) {
	tier.Again(t, "slow")
	tier.Again(t, "architectures")
	seeds := goldenSeeds
	if !*rewriteFlag {
		seeds = tier.Sample(t, goldenSeeds[:2], goldenSeeds)
	}
	var b strings.Builder
	for _, g := range seeds {
		r := Run(Generate(g.seed, g.profile))
		fmt.Fprintf(&b, "%s %d: %d events, trace %016x\n", g.profile, g.seed, r.Stats.Events, r.Trace)
	}
	if *rewriteFlag {
		if err := os.WriteFile(goldenFile, []byte(b.String()), 0o666); err != nil {
			t.Fatal(err)
		}
		return
	}
	saved, err := os.ReadFile(goldenFile)
	if err != nil {
		t.Fatal(err)
	}
	want := string(saved)
	if len(seeds) < len(goldenSeeds) {
		want = strings.Join(strings.SplitAfter(want, "\n")[:len(seeds)], "")
	}
	if got := b.String(); got != want {
		t.Errorf("these worlds are others than in %s; if they are meant to be, run\n"+
			"\tgo test ./sim -run TestGolden -count=1 -rewrite\ngot\n%swant\n%s", goldenFile, got, want)
	}
}
