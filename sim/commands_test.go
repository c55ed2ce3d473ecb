package sim

import (
	"reflect"
	"slices"
	"testing"

	"parley/core/chat"
	"parley/internal/testing/tier"
	"parley/sim/internal/result"
)

// In 100 seeds, each command must succeed this often, and in this many different runs.
const (
	fewestSuccesses = 6
	fewestRuns      = 3
)

// onlyForOldData lists the commands that can't succeed in a cluster that was founded at the floor. One has been removed
// and occurs only in stored logs, and the other indexes threads from below feature level 11.
var onlyForOldData = []string{"SetHookOption", "IndexThreads"}

// Every command succeeds often in 100 consecutive seeds of the smallest profile. Other tests share most of these runs.
// To print the counts for other seeds:
//
//	go test ./sim -run TestEveryCommandSucceedsOften -v -seeds=501-600 -profile=std
func TestEveryCommandSucceedsOften(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	from, to := seedRange(t, 100)
	var successes, runs [256]int
	for seed := from; seed <= to; seed++ {
		r := runSeed(seed, Profile(*profileFlag))
		judge(t, seedFlags(seed, r.Plan.Profile), &r)
		for kind := range successes {
			n := result.Successes(&r, byte(kind))
			successes[kind] += n
			runs[kind] += min(n, 1)
		}
	}
	for _, cmd := range chat.Commands() {
		switch cmd.(type) {
		case chat.AmendRestore, chat.RestrictRestore: // no server proposes them; see package restoreaccess
			continue
		}
		kind := chat.InfoOf(cmd).Kind
		t.Logf("%T: %d times in %d runs", cmd, successes[kind], runs[kind])
		if slices.Contains(onlyForOldData, reflect.TypeOf(cmd).Name()) {
			if successes[kind] > 0 {
				t.Errorf("%T succeeded %d times, although no run has data from below the floor", cmd, successes[kind])
			}
		} else if successes[kind] < fewestSuccesses || runs[kind] < fewestRuns {
			t.Errorf("%T succeeded %d times in %d runs, want at least %d times in %d runs.\n"+
				"Add a move that sends or causes it to a topic in sim/internal/chatfuzz/swarm_topics.go. "+
				"swarm_moves.go has examples.", cmd, successes[kind], runs[kind], fewestSuccesses, fewestRuns)
		}
	}
}
