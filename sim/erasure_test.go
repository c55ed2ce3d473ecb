package sim

import (
	"flag"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"testing"

	"parley/sim/plan"
)

var erasureWorlds = flag.Int("erasure-worlds", 1, "how many worlds TestErasureUnderFaults runs")

// The first worlds whose plans have erasure pass all checkers. With -v it says what they have met:
//
//	go test ./sim -run TestErasureUnderFaults -count=1 -v -timeout 2h -erasure-worlds=1000
func TestErasureUnderFaults(t *testing.T) {
	met := map[Mark]int{}
	seed, _ := seedRange(t, 1)
	for n := 0; n < *erasureWorlds; seed++ {
		p := Generate(seed, Profile(*profileFlag))
		if !p.HasErasure() {
			continue
		}
		n++
		r := runSeed(seed, p.Profile)
		judge(t, fmt.Sprintf("-run TestSeeds -profile=%s -seed=%d", p.Profile, seed), &r)
		for m := range r.Stats.Marks {
			met[m]++
		}
	}
	ofErasure := regexp.MustCompile(
		"eras|sweep|purge|report|retention|messages expired|reply outlives|removed by|room deleted|after more than a day|action listed",
	)
	for _, m := range slices.Sorted(maps.Keys(met)) {
		if ofErasure.MatchString(string(m)) {
			t.Logf("%5d worlds: %s", met[m], m)
		}
	}
	t.Logf("the last seed was %d", seed-1)
}

// One feed shows an edit whose author it does not name, and a later one shows that event as erased. The audits take
// them for the same.
func TestEditWithoutAuthorMayBeErasedLater(t *testing.T) {
	t.Parallel()
	if r := Run(withUniqueIdentifiers(1355734503, plan.Lite)); r.Failure != nil {
		t.Error(r.Failure)
	}
}
