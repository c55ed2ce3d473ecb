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
				t.Log(strings.Join(r.Trace, "\n"))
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

// Seeds that reach rare situations pass too.
func TestRareRuns(t *testing.T) {
	t.Parallel()
	for _, seed := range []uint64{
		79,   // a device has just authenticated with a password when mandatory SSO is lost
		1133, // a webhook is resumed after its holder was deleted
		3062, // the only members of a room with a webhook are deleted
		3664, // an account is linked again, to the same subject at another issuer
		3767, // a former issuer comes back, so that an account with a reset link uses SSO
		4198, // an imported account is claimed with its address at another issuer
		5104, // an account with a reset link uses SSO in the backup, and the restore turns SSO off
	} {
		for _, f := range Run(seed).Findings {
			t.Errorf("seed %d: %v", seed, f)
		}
	}
}
