package sim

import (
	"flag"
	"fmt"
	"slices"
	"testing"

	"parley/sim/internal/coverage"
)

var deviceWorlds = flag.Int("device-worlds", 1, "how many worlds TestDevicesUnderFaults runs")

// The first worlds whose plans have reset links pass all checkers. With -v it says what they have met:
//
//	go test ./sim -run TestDevicesUnderFaults -count=1 -v -timeout 2h -profile=std -device-worlds=1000
func TestDevicesUnderFaults(t *testing.T) {
	met := map[Mark]int{}
	vacuous := 0
	seed, _ := seedRange(t, 1)
	for n := 0; n < *deviceWorlds; seed++ {
		p := Generate(seed, Profile(*profileFlag))
		if !slices.ContainsFunc(p.Ops, func(o Op) bool { return o.Kind == "use-reset" }) {
			continue
		}
		n++
		r := runSeed(seed, p.Profile)
		judge(t, fmt.Sprintf("-run TestSeeds -profile=%s -seed=%d", p.Profile, seed), &r)
		if r.Vacuous {
			vacuous++
		}
		for m := range r.Stats.Marks {
			met[m]++
		}
	}
	t.Logf("%5d worlds: too many refusals for the judge to pass them", vacuous)
	for _, m := range []Mark{
		coverage.DevicesListed, coverage.DeviceEnded, coverage.ResetLinkUsed, coverage.ResetLinkRefused,
	} {
		t.Logf("%5d worlds: %s", met[m], m)
	}
}
