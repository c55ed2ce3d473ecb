package raft

import (
	"testing"
	"time"
)

// withBacklog returns a cluster in which n1 and n2 have committed that many KiB since n3's disk filled up.
func withBacklog(t *testing.T, kib int) *world {
	w := production(3)
	w.step(w.nodes[2], Room{Full: true})
	for range kib / 4 {
		w.step(w.nodes[0], Propose{[][]byte{make([]byte, 4<<10)}})
	}
	w.run(w.now + 2*time.Second)
	if missed := w.nodes[1].m.hard.Commit - w.nodes[2].m.log.last.Index; missed != Index(kib/4) {
		t.Fatalf("n3 has missed %d entries, want %d: %v", missed, kib/4, w.fail)
	}
	return w
}

// Disks fill up one after another, and the leader dies. Its successor commits a no-op, which reads require, without
// pausing between the appends of the backlog.
func TestFullFollowerTakesABacklog(t *testing.T) {
	for _, successorIsFull := range []bool{false, true} {
		w := withBacklog(t, 200)
		before := w.committed()
		w.step(w.nodes[1], Room{Full: successorIsFull})
		w.crash(w.nodes[0])
		w.run(w.now + 5*time.Second)
		if w.committed() == before || w.fail != nil {
			t.Errorf("successor is full: %t; no no-op is committed: %v", successorIsFull, w.fail)
		}
	}
}

func TestFullFollowerKeepsItsReserve(t *testing.T) {
	for name, c := range map[string]struct {
		kib    int
		change func(*world)
	}{
		"the backlog is too large": {maxBacklog>>10 + 4, func(w *world) { w.crash(w.nodes[0]) }},
		"a quorum has space":       {200, func(w *world) { w.step(w.nodes[0], Transfer{To: 2}) }},
	} {
		w := withBacklog(t, c.kib)
		before := w.nodes[2].m.log.last.Index
		c.change(w)
		w.run(w.now + 5*time.Second)
		if taken := w.nodes[2].m.log.last.Index - before; taken != 0 || w.leader() != w.nodes[1] || w.fail != nil {
			t.Errorf("%s: n3 took %d entries, and n2 is %v: %v", name, taken, w.nodes[1].m.role, w.fail)
		}
	}
}
