package sim

import (
	"flag"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"testing"

	"parley/internal/testing/tier"
)

var notifyWorlds = flag.Int("notification-worlds", 1, "how many worlds TestNotificationsUnderFaults runs")

// The first worlds whose plans have notifications pass all checkers. With -v it says what they have met:
//
//	go test ./sim -run TestNotificationsUnderFaults -count=1 -v -timeout 2h -profile=std -notification-worlds=1000
func TestNotificationsUnderFaults(t *testing.T) {
	tier.Slow(t)
	runFirstPlans(t, *notifyWorlds, "notifi|subscri|summary", (*Plan).HasNotifications)
}

// runFirstPlans runs the first plans that have a feature, and logs how many reached each mark that matches a pattern.
func runFirstPlans(t *testing.T, runs int, pattern string, hasFeature func(*Plan) bool) {
	met := map[Mark]int{}
	seed, _ := seedRange(t, 1)
	for n := 0; n < runs; seed++ {
		p := Generate(seed, Profile(*profileFlag))
		if !hasFeature(&p) {
			continue
		}
		n++
		r := runSeed(seed, p.Profile)
		judge(t, fmt.Sprintf("-run TestSeeds -profile=%s -seed=%d", p.Profile, seed), &r)
		for m := range r.Stats.Marks {
			met[m]++
		}
	}
	ofFeature := regexp.MustCompile(pattern)
	for _, m := range slices.Sorted(maps.Keys(met)) {
		if ofFeature.MatchString(string(m)) {
			t.Logf("%5d worlds: %s", met[m], m)
		}
	}
}
