package restoreaccess

import (
	"flag"
	"maps"
	"slices"
	"strings"
	"testing"

	"parley/internal/testing/tier"
)

const defaultRuns = 300

var (
	runs  = flag.Uint64("runs", defaultRuns, "how many seeds TestIntersection runs")
	first = flag.Uint64("first", 0, "the first seed of TestIntersection")
)

// alwaysKept lists the kinds of attempt that exist only after a restore.
var alwaysKept = []string{"use the operator's reset link"}

// After a restore, exactly those attempts succeed that both the backup and the later state allow. Every kind of attempt
// is revoked in some run.
func TestIntersection(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	revoked := map[string]int{}
	kept := map[string]int{}
	failures := map[string]int{}
	for seed := *first; seed < *first+*runs; seed++ {
		r := Run(seed)
		for _, kind := range r.Revoked {
			revoked[kind]++
		}
		for _, kind := range r.Kept {
			kept[kind]++
		}
		for _, f := range r.Findings {
			class := f.Kind + ": " + f.Problem
			if failures[class] == 0 {
				t.Errorf("seed %d: %v", seed, f)
			}
			if len(failures) == 0 {
				t.Log(strings.Join(r.Story, "\n"))
			}
			failures[class]++
		}
	}
	for _, class := range slices.Sorted(maps.Keys(failures)) {
		t.Logf("%5d times: %s", failures[class], class)
	}
	kinds := slices.Concat(slices.Collect(maps.Keys(revoked)), slices.Collect(maps.Keys(kept)))
	for _, kind := range slices.Compact(slices.Sorted(slices.Values(kinds))) {
		t.Logf("revoked in %4d runs and kept in %4d: %s", revoked[kind], kept[kind], kind)
		if revoked[kind] == 0 && *runs >= defaultRuns && !slices.Contains(alwaysKept, kind) {
			t.Errorf("no run revokes: %s", kind)
		}
	}
}
