package sim

import (
	"cmp"
	"flag"
	"fmt"
	"strings"
	"testing"

	"parley/internal/testing/tier"
	"parley/sim/internal/workload"
	"parley/sim/plan"
)

var peopleWorlds = flag.Uint64("people-worlds", 0, "how many worlds TestRulesWithTinySizesAndOldValues runs; 0: a few")

// peoplePlan is a short rulesPlan with tiny sizes and old values. The seeds alternate between the two kinds of crowds.
func peoplePlan(seed uint64) Plan {
	p := rulesPlan(seed / 2)
	p.Seed = seed
	p.Knobs.Sizes = workload.TinySizes(plan.Dice(seed).Roll(0, 0))
	p.Faults = []Fault{{ID: 1, Kind: "old-values"}}
	p.Ops = nil
	kind := []string{"crowd", "sign-in-crowd"}[seed%2]
	for id := range uint64(4) {
		p.Ops = append(p.Ops, Op{ID: id + 1, Kind: OpKind(kind)})
	}
	return p
}

// core/chat and the model also agree when sizes are tiny and people reuse old values.
func TestRulesWithTinySizesAndOldValues(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	for seed := range cmp.Or(*peopleWorlds, tier.Size[uint64](3, 40)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			p := peoplePlan(seed)
			if seed%3 == 2 {
				p.Knobs.Sizes.Cleaned = 1 + int(seed/3%3)
				p.Knobs.Sizes.ExcessRooms = 1
			}
			r := Run(p)
			judge(t, fmt.Sprintf("-run 'TestRulesWithTiny/^%d$' -people-worlds=%d", seed, seed+1), &r)
			if r.Failure == nil && r.Stats.Committed < 200 {
				t.Errorf("only %d of the crowd's 600 commands have reached the log", r.Stats.Committed)
			}
		})
	}
}

// A plan with a size that the chat cannot have is refused, with the size's name.
func TestPlanWithBadSizeIsRefused(t *testing.T) {
	for name, value := range map[string]int{"kept_posts": -1, "noted_authors": 63, "alerts": 2} {
		_, err := ReadPlan(strings.NewReader(fmt.Sprintf(`{"knobs": {"sizes": {%q: %d}}}`, name, value)))
		if err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("%s = %d: got %v", name, value, err)
		}
	}
}
