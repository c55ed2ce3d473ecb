package sim

import (
	"fmt"
	"slices"
	"testing"

	"parley/internal/testing/tier"
	"parley/sim/internal/coverage"
	"parley/sim/plan"
)

// Under faults, people add, use and remove custom emoji, and the model agrees with the servers. Worlds
// run until each case is met.
func TestCustomEmojiUnderFaults(t *testing.T) {
	tier.Nightly(t, "sweeps")
	t.Parallel()
	unmet := []Mark{coverage.EmojiAdded, coverage.EmojiForbidden, coverage.EmojiNameTaken, coverage.EmojiGiven,
		coverage.EmojiKept,
		coverage.EmojiRemoved, coverage.EmojiOutlivedAdder}
	for seed, left := uint64(0), 60; left > 0 && len(unmet) > 0; seed++ {
		p := Generate(seed, plan.Std)
		if !slices.ContainsFunc(p.Ops, func(op plan.Op) bool { return op.Kind == "emoji" }) {
			continue
		}
		r := Run(p)
		judge(t, fmt.Sprint("-run TestCustomEmojiUnderFaults # seed ", seed), &r)
		unmet = slices.DeleteFunc(unmet, func(mark Mark) bool { return r.Stats.Marks[mark] > 0 })
		t.Logf("not met after seed %d: %q", seed, unmet)
		left--
	}
	if len(unmet) > 0 {
		t.Errorf("no world has met these: %q", unmet)
	}
}
