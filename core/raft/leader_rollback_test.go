package raft

import (
	"slices"
	"testing"
	"time"
)

// A leader that resumes from a memory snapshot doesn't overwrite later commits with the help of a lagging follower.
func TestResumedLeaderYieldsToTheLongerLog(t *testing.T) {
	for seed := range uint64(20) {
		w := production(seed)
		leader := w.leader()
		lagging := w.nodes[int(leader.id)%len(w.nodes)]
		w.crash(lagging)
		w.run(w.now + 100*time.Millisecond)
		memory := leader.m.Clone()
		disk := leader.store
		disk.entries = slices.Clone(disk.entries)
		applied := leader.applied
		copiedAt := w.now

		w.propose(leader, 5)
		w.run(w.now + 100*time.Millisecond)
		acknowledged := w.committed()
		if acknowledged < applied+5 {
			t.Fatalf("seed %d: only %d entries are committed", seed, acknowledged)
		}

		leader.m = memory
		leader.store = disk
		leader.applied = applied
		leader.given = applied
		leader.offset -= w.now - copiedAt
		w.start(lagging)
		w.run(w.now + 100*time.Millisecond)
		w.work(3 * time.Second)
		if w.fail != nil || w.committed() <= acknowledged {
			t.Errorf("seed %d: %d entries are committed, %d before the rollback: %v",
				seed, w.committed(), acknowledged, w.fail)
		}
	}
}
