package raft

import (
	"testing"
	"time"

	"parley/internal/testing/tier"
)

// starve has a cluster work that gets little of its machines: servers stand still again and again, and saves take
// long. Nobody is ever gone.
func starve(w *world, stands, fsync, long time.Duration) {
	w.fsync = fsync
	for until := w.now + long; w.now < until; {
		for _, n := range w.nodes {
			if w.now >= n.paused && w.chance(100) {
				n.paused = w.now + time.Duration(w.roll(uint64(stands)))
			}
		}
		if l := w.leader(); l != nil {
			w.propose(l, 1)
		}
		w.run(w.now + 10*time.Millisecond)
	}
}

// replaced cuts the leader off, and says how long it takes until another leads.
func (w *world) replaced() time.Duration {
	old, began := w.leader(), w.now
	w.isolate(old, false)
	for l := old; (l == nil || l == old) && w.now < began+5*time.Second; l = w.leader() {
		w.run(w.now + time.Millisecond)
	}
	return w.now - began
}

// Servers that are all slow, but there, do not depose each other again and again. When they are quick again, a
// leader that falls silent is replaced as fast as ever.
func TestStarvedServersKeepTheirLeader(t *testing.T) {
	tier.Slow(t)
	for _, c := range []struct {
		name          string
		stands, fsync time.Duration
	}{
		{"slow disks", 1, 250 * time.Millisecond},
		{"little CPU", 250 * time.Millisecond, 12 * time.Millisecond},
		{"both", 250 * time.Millisecond, 250 * time.Millisecond},
	} {
		terms, longest := Term(0), time.Duration(0)
		for seed := uint64(1); seed <= 10; seed++ {
			w := calm(seed, 3)
			starve(w, c.stands, c.fsync, 5*time.Second)
			before, committed := w.highest(), w.committed()
			starve(w, c.stands, c.fsync, 20*time.Second)
			if w.committed() == committed {
				t.Errorf("%s, seed %d: nothing is committed", c.name, seed)
			}
			terms += w.highest() - before

			starve(w, 1, 12*time.Millisecond, 10*time.Second)
			longest = max(longest, w.replaced())
			if w.fail != nil {
				t.Fatal(w.fail)
			}
		}
		t.Logf("%s: %d new terms in 200 s; afterwards a leader is replaced after %v at most", c.name, terms, longest)
		if terms > 2 || longest > 400*time.Millisecond {
			t.Errorf("%s: want 2 and 400 ms at most", c.name)
		}
	}
}

// A leader whose disk alone is slow hands over, though its saves have been slow for long: others save the same
// entries quickly. It does not come back.
func TestALeaderWithTheOnlySlowDiskHandsOver(t *testing.T) {
	for seed := uint64(1); seed <= 10; seed++ {
		w := calm(seed, 3)
		worn := w.leader()
		worn.worn = true
		starve(w, 1, 4*time.Millisecond, 3*time.Second)
		now, term := w.leader(), w.highest()
		starve(w, 1, 4*time.Millisecond, 10*time.Second)
		if now == nil || now == worn || w.leader() != now || w.highest() != term || w.fail != nil {
			t.Errorf("seed %d: the worn disk leads after three seconds: %t; after ten more, in terms %d and %d: %t; %v",
				seed, now == worn, term, w.highest(), w.leader() == worn, w.fail)
		}
	}
}

// Who was away, and not slow, is not waited for longer when it is back.
func TestWhoWasAwayIsNotTakenForSlow(t *testing.T) {
	longest := time.Duration(0)
	for seed := uint64(1); seed <= 20; seed++ {
		w := calm(seed, 3)
		old := w.leader()
		w.isolate(w.nodes[old.id%3], false)
		w.run(w.now + 3*time.Second)
		clear(w.cut)
		w.run(w.now + time.Second)
		if w.leader() != old {
			t.Fatalf("seed %d: the leader changed", seed)
		}
		longest = max(longest, w.replaced())
		if w.fail != nil {
			t.Fatal(w.fail)
		}
	}
	t.Logf("a leader is replaced after %v at most", longest)
	if longest > 400*time.Millisecond {
		t.Errorf("a leader is replaced after %v, want 400 ms at most", longest)
	}
}

// With one disk full, entries need the other follower. That one is slow does not mean that it has no room.
func TestSlowIsNotFull(t *testing.T) {
	taken, refused := 0, 0
	for seed := uint64(1); seed <= 10; seed++ {
		w := calm(seed, 3)
		starve(w, 250*time.Millisecond, 12*time.Millisecond, 5*time.Second)
		full := w.nodes[w.leader().id%3]
		w.deliver(full, Room{Full: true})
		for range 100 {
			starve(w, 250*time.Millisecond, 12*time.Millisecond, 100*time.Millisecond)
			if l := w.leader(); l != nil && l != full {
				switch w.propose(l, 1).Refused {
				case NoRoom:
					refused++
				case NotRefused:
					taken++
				}
			}
		}
		if w.fail != nil {
			t.Fatal(w.fail)
		}
	}
	t.Logf("%d entries taken, %d refused for want of room", taken, refused)
	if taken < 300 || refused > 0 { // half of the time the leader stands still
		t.Error("want 300 taken at least, and none refused")
	}
}
