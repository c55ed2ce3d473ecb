package sim

import (
	"flag"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"testing"

	"parley/sim/internal/client"
)

var laterWorlds = flag.Int("later-worlds", 1, "how many worlds TestLaterUnderFaults runs")

// The first worlds whose plans have scheduled messages pass all checkers. With -v it says what they have met:
//
//	go test ./sim -run TestLaterUnderFaults -count=1 -v -timeout 2h -profile=std -later-worlds=1000
func TestLaterUnderFaults(t *testing.T) {
	met := map[Mark]int{}
	seed, _ := seedRange(t, 1)
	for n := 0; n < *laterWorlds; seed++ {
		p := Generate(seed, Profile(*profileFlag))
		if !client.HasScheduledItems(&p) {
			continue
		}
		n++
		r := runSeed(seed, p.Profile)
		judge(t, fmt.Sprintf("-run TestSeeds -profile=%s -seed=%d", p.Profile, seed), &r)
		for m := range r.Stats.Marks {
			met[m]++
		}
	}
	ofLater := regexp.MustCompile("scheduled|reminder")
	for _, m := range slices.Sorted(maps.Keys(met)) {
		if ofLater.MatchString(string(m)) {
			t.Logf("%5d worlds: %s", met[m], m)
		}
	}
}
