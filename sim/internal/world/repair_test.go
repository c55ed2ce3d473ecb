package world

import (
	"slices"
	"testing"
	"time"

	"parley/core/raft"
	"parley/internal/testing/tier"
	"parley/sim/internal/cluster"
	"parley/sim/internal/coverage"
	"parley/sim/internal/disk"
	"parley/sim/internal/result"
	"parley/sim/plan"
)

// holed makes a world in which these replicas are down and miss the last entry that they had, which the others
// have compacted away.
func holed(t *testing.T, voters int, on func(w *World) []*cluster.Server) (*World, []*cluster.Server) {
	t.Helper()
	w := underWay(t, 3, func(p *plan.Plan) {
		p.Beyond, p.Voters, p.Knobs.KeepEntries, p.Knobs.Effects = voters == 3, voters, 1, plan.Span(3*time.Second)
	})
	holed, upTo := on(w), raft.Index(0)
	for _, s := range holed {
		s.Crash()
		last := s.Disk.Last()
		s.Disk.AddScar(disk.Scar{Index: last, Mark: s.Disk.MarkAt(last), Gone: true})
		upTo = max(upTo, last)
	}
	if !w.RunUntil(time.Minute, func() bool {
		return !slices.ContainsFunc(w.Servers, func(o *cluster.Server) bool { return !slices.Contains(holed, o) && o.Disk.Compact.Index < upTo })
	}) {
		t.Fatalf("the others still have entry %d; %v", upTo, w.Failure())
	}
	return w, holed
}

// An entry that is damaged here, and compacted away by all others, comes with the rows that it led to. That one
// of the others is gone for good is no reason to wait; and if without this replica there is no majority, one
// that does not lead has the rows as well.
func TestALostEntryIsReplacedByASnapshot(t *testing.T) {
	tier.Slow(t)
	for _, voters := range []int{3, 5} {
		w, holed := holed(t, voters, func(w *World) []*cluster.Server { return []*cluster.Server{follower(w)} })
		for _, o := range w.Servers {
			if o != holed[0] && o != w.Leader() {
				w.Strike(plan.Fault{ID: 1, Kind: plan.Wipe, On: o.Name, For: plan.Span(50 * time.Millisecond)})
				break
			}
		}
		holed[0].Start()
		w.Recover()
		if w.Failed() || w.Stats.Marks[coverage.BeyondExcused] != 0 || w.Stats.Marks[coverage.EntriesMended] != 1 {
			t.Errorf("%d voters: %v; mending: %q, marks %v", voters, w.Failure(), holed[0].Status.Mending, w.Stats.Marks)
		}
	}
}

// onlyWhoLagsKeepsItsRows has a follower miss some entries, and then all others lose their rows, but not their logs. Each
// of them may lose an entry as well, every one another.
func onlyWhoLagsKeepsItsRows(t *testing.T, w *World, holes bool) {
	t.Helper()
	late := follower(w)
	late.Crash()
	had := len(w.Checks.Log)
	if !w.RunUntil(10*time.Second, func() bool { return len(w.Checks.Log) > had+20 }) {
		t.Fatal("nobody says anything")
	}
	for i, s := range w.Servers {
		s.Crash()
		if s.Disk.Condemned = s != late; s != late && holes {
			at := late.Disk.Last() + raft.Index(3+i)
			s.Disk.AddScar(disk.Scar{Index: at, Mark: s.Disk.MarkAt(at), Gone: true})
		}
	}
	for _, s := range w.Servers {
		s.Start()
	}
}

// Two of three lose their rows while the third lacks what they have committed: it alone could serve, and nobody may
// vote for it. One of the two leads until the third has their log, and then that one fills both again. If they have lost
// entries, too, they first give each other what is missing: to begin behind it would leave the third without.
func TestTheLogOfACondemnedReplicaStillServes(t *testing.T) {
	tier.Slow(t)
	for _, holes := range []bool{false, true} {
		w := underWay(t, 3, func(p *plan.Plan) { p.Beyond = true; p.Knobs.KeepEntries = 1 << 20 })
		onlyWhoLagsKeepsItsRows(t, w, holes)
		w.Recover()
		if w.Failed() || w.Stats.Marks[coverage.BeyondExcused] != 0 || w.Stats.Marks[coverage.QuarantineEnds] != 2 {
			t.Errorf("holes: %t: %v; excused: %d, refilled: %d", holes, w.Failure(), w.Stats.Marks[coverage.BeyondExcused], w.Stats.Marks[coverage.QuarantineEnds])
		}
	}
}

// Who leads in quarantine does so only to hand its log over: the election that follows is not a needless one. One that a
// fit leader brings about for no reason is (TestDebtsOfTheCoreAreNamed).
func TestALeaderInQuarantineIsNotThereToStay(t *testing.T) {
	w := underWay(t, 3, func(p *plan.Plan) { p.Voters, p.Knobs.KeepEntries = 5, 1<<20 })
	onlyWhoLagsKeepsItsRows(t, w, false)
	w.beginLivenessChecks()
	caretaker := false
	w.await(result.LeaderDeadline, func() string {
		lead := w.Leader()
		caretaker = caretaker || lead != nil && lead.Status.Quarantine != ""
		return w.unsettled()
	})
	w.Run(w.Now() + time.Second)
	if w.Failed() || !caretaker {
		t.Errorf("%v; one led in quarantine: %t", w.Failure(), caretaker)
	}
}
