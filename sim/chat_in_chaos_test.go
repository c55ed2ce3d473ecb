package sim

import (
	"fmt"
	"testing"

	"parley/internal/testing/tier"
	lin "parley/linearizability"
	"parley/sim/plan"
)

// sentInChaos counts the messages that were acknowledged before all healed, and all that were.
func sentInChaos(h *lin.History) (early, all int) {
	sends := map[uint64]bool{}
	healed := false
	for _, e := range h.Events {
		switch {
		case e.E == lin.Phase && e.Name == "healed":
			healed = true
		case e.E == lin.Inv && e.Op == lin.OpSend:
			sends[e.ID] = true
		case e.E == lin.OK && sends[e.ID]:
			all++
			if !healed {
				early++
			}
		}
	}
	return early, all
}

// chatsThroughFaults says that 15 messages, or a third of all, were acknowledged while faults struck.
func chatsThroughFaults(r *Result) bool {
	early, all := sentInChaos(r.History)
	return early >= 15 || (early > 0 && 3*early >= all)
}

// In most lite worlds, and in the README's, people chat while the faults strike.
func TestPeopleChatThroughFaults(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	if r := runSeed(4711, plan.Lite); !chatsThroughFaults(&r) {
		early, all := sentInChaos(r.History)
		t.Errorf("seed 4711 acknowledges %d of its %d messages during the chaos", early, all)
	}
	lively := 0
	for seed := range uint64(len(ran)) {
		if r := runSeed(seed, plan.Lite); chatsThroughFaults(&r) {
			lively++
		}
	}
	t.Logf("people chat during the chaos of %d of %d lite worlds", lively, len(ran))
	if 5*lively < 3*len(ran) {
		t.Error("want three in five: see sim/plan/lite.go")
	}
}

// With twice as many kinds of faults, lite plans have about as many faults as before. Std plans have twice as many.
func TestNewKindsOfFaultsLeaveLiteWorldsAlive(t *testing.T) {
	t.Parallel()
	today := plan.Catalog{Faults: Options{}.catalog().Faults}
	doubled := today
	for _, spec := range today.Faults {
		spec.Kind = FaultKind(fmt.Sprint("new-", spec.Kind))
		if !spec.Once && !spec.Changes {
			doubled.Faults = append(doubled.Faults, spec)
		}
	}
	growth := func(profile Profile) int {
		var before, after int
		for seed := range uint64(20) {
			before += len(today.Generate(seed, profile).Faults)
			after += len(doubled.Generate(seed, profile).Faults)
		}
		return 100 * after / before
	}
	if lite, std := growth(plan.Lite), growth(plan.Std); lite > 125 || std < 175 {
		t.Errorf("lite plans have %d %% of their faults, and std plans %d %%", lite, std)
	}
}
