package accesssearch

import (
	"flag"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/internal/testing/tier"
)

var (
	level = flag.Uint("level", uint(chat.NewestLevel), "the feature level whose rules TestRevocationRule checks")
	seeds = flag.Uint64("seeds", 0, "how many sequences TestRevocationRule plays (default: a few)")
)

// findings runs sequences, and returns the shortest trace of each class of violation, and the kinds of secret that
// were rejected.
func findings(level uint8, seeds uint64) (shortest map[string][]string, refused []string) {
	shortest = map[string][]string{}
	for seed := range seeds {
		upgrade := level > chat.FloorLevel && seed%4 == 3
		r := Run(rand.New(rand.NewPCG(seed, 0)).IntN, Options{Level: level, Upgrade: upgrade, Steps: 40})
		refused = append(refused, r.RejectedKinds...)
		for _, f := range r.Findings {
			if old := shortest[f.Class]; old == nil || len(f.Trace) < len(old) {
				shortest[f.Class] = f.Trace
			}
		}
	}
	return shortest, refused
}

// No credential works after its holder's access was revoked, and one that the distrusted party never knew keeps working.
func TestRevocationRule(t *testing.T) {
	tier.Again(t, "slow")
	tier.Again(t, "sweeps")
	count := *seeds
	if count == 0 {
		count = tier.Sample(t, 10, tier.Size[uint64](200, 5000))
	}
	found, refused := findings(uint8(*level), count)
	for _, class := range slices.Sorted(maps.Keys(found)) {
		t.Errorf("%s\n%s", class, strings.Join(found[class], "\n"))
	}
	for _, kind := range SecretKinds() {
		if count >= 200 && !slices.Contains(refused, kind) {
			t.Errorf("no sequence has ended the access behind %s", kind)
		}
	}
}

// The oracle finds the violations of level 13 in both directions.
func TestOracleFindsTheFaultsOfLevel13(t *testing.T) {
	tier.Slow(t)
	found, _ := findings(chat.Level13, 100)
	for _, class := range []string{
		"a passkey works after signing out all devices",
		"a bot token works after a reset link",
		"an invite works after an offboarding",
		"a webhook stops although it is not at risk, after signing out one device",
		"a bot's device stays stopped after the end of a suspension",
	} {
		if found[class] == nil {
			t.Errorf("not found: %s", class)
		}
	}
}
