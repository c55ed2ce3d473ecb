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

var importWorlds = flag.Int("import-worlds", 1, "how many worlds TestImportsAndPostsUnderFaults runs")

// The first worlds whose plans have imports or posts pass all checkers. With -v it says what they have met:
//
//	go test ./sim -run TestImportsAndPostsUnderFaults -count=1 -v -timeout 2h -import-worlds=1000
func TestImportsAndPostsUnderFaults(t *testing.T) {
	met := map[Mark]int{}
	seed, _ := seedRange(t, 1)
	for n := 0; n < *importWorlds; seed++ {
		p := Generate(seed, Profile(*profileFlag))
		if !slices.ContainsFunc(p.Ops, func(op Op) bool { return op.Kind == "import" || op.Kind == "post" }) {
			continue
		}
		n++
		r := runSeed(seed, p.Profile)
		judge(t, fmt.Sprintf("-run TestSeeds -profile=%s -seed=%d", p.Profile, seed), &r)
		for m := range r.Stats.Marks {
			met[m]++
		}
	}
	ofThese := regexp.MustCompile(`import|webhook|\bbot\b|\bpost\b`)
	for _, m := range slices.Sorted(maps.Keys(met)) {
		if ofThese.MatchString(string(m)) {
			t.Logf("%5d worlds: %s", met[m], m)
		}
	}
	t.Logf("the last seed was %d", seed-1)
}

// An import makes an account while somebody logs in to it. No password opens it, so that person gives up,
// and the world ends.
func TestLoginMeetsAnImportedAccount(t *testing.T) {
	t.Parallel()
	if r := Run(withUniqueIdentifiers(1621121563, plan.Lite)); r.Failure != nil {
		t.Error(r.Failure)
	}
}

// A follower gets the entry of its post inside a snapshot. It tells the sender to ask again, and does not let it wait.
func TestPostIsAnsweredAfterASnapshot(t *testing.T) {
	t.Parallel()
	if r := Run(withUniqueIdentifiers(1166869061, plan.Lite)); r.Failure != nil {
		t.Error(r.Failure)
	}
}
