package world

import (
	"fmt"
	"slices"
	"time"

	"parley/core/row"
	"parley/sim/internal/cluster"
	"parley/sim/internal/timing"
)

// This file enforces the deadlines by which corrupt and diverged replicas must be repaired.

// RepairLimit is the time allowed for a repair to finish. It covers two digest comparisons, which a replica requests
// every 30 s, because the first may come before the replica has caught up.
const RepairLimit = 75 * time.Second

// finishRepairs waits for all repairs to finish, and fails the run after RepairLimit.
func (w *World) finishRepairs() {
	if w.Failed() || w.describeUnfinishedRepair() == "" {
		return
	}
	w.Checks.Looked("repair")
	for until := w.Now() + RepairLimit; !w.Failed() && w.describeUnfinishedRepair() != ""; w.Run(w.Now() + timing.Heartbeat) {
		if w.Now() > until {
			w.Fail("repair", "a repair did not finish within %v without faults: %s", RepairLimit, w.describeUnfinishedRepair())
		}
	}
	w.MustConverge("the last repair")
}

// describeUnfinishedRepair describes an unfinished repair, or returns "". A server may keep its pre-repair copy while a
// member is halted, or while the log is shorter than it once was.
func (w *World) describeUnfinishedRepair() string {
	k := w.Checks
	standing := w.Standing()
	comparable := len(standing) == len(w.Members()) && len(standing) > 1 && !k.HadUncommittedEntries()
	for _, s := range standing {
		switch d := s.Disk; {
		case w.Atlas.Excused():
		case d.RowDamage() != "":
			return fmt.Sprintf("n%d still has corrupt rows: %s", s.ID, d.RowDamage())
		case d.Hole() != 0 && d.Hole() < d.Applied:
			return fmt.Sprintf("n%d still has the corrupt entry %d, which it has applied", s.ID, d.Hole())
		case k.HasQuarantinedData(s.ID) && comparable:
			return fmt.Sprintf("n%d still has its pre-repair copy, although all members have the same state", s.ID)
		}
	}
	return ""
}

// lost describes a replica that is still diverged, quarantined or lagging, or returns "".
func (w *World) lost() string {
	if w.Atlas.Excused() { // the remaining replicas differ, and have only just detected it
		return ""
	}
	for _, s := range w.Standing() {
		switch {
		case w.Atlas.Astray(s) && w.hasDifferingPeer(s):
			return fmt.Sprintf("the state of n%d differs from the other replicas, and it has not detected that", s.ID)
		case s.Status.Quarantine != "":
			return fmt.Sprintf("n%d is in quarantine: %s", s.ID, s.Status.Quarantine)
		}
	}
	return w.DescribeUnconverged()
}

// outnumbered reports whether the uncorrupted replicas lack a quorum in the committed configuration or a pending one.
// This happens when snapshots spread a wrong row. Replicas that received their rows don't count in digest comparisons,
// so the minority that computed its own rows repairs them.
func (w *World) outnumbered() bool {
	intact := w.Those(func(s *cluster.Server) bool { return !w.Atlas.Damaged(s) })
	committed := w.Checks.Members()
	pending := slices.ContainsFunc(w.Members(), func(s *cluster.Server) bool {
		return s.Up && s.Machine.Raft() != nil && s.InForce().Index > committed.Index && !intact.Decides(s.InForce())
	})
	return (pending || !intact.Decides(committed)) && !w.Atlas.Excused()
}

// hasDifferingPeer reports whether a server that has not halted differs from s in an injected row. Otherwise no
// comparison can detect the row.
func (w *World) hasDifferingPeer(s *cluster.Server) bool {
	return slices.ContainsFunc(w.Astray(), func(r row.Row) bool {
		return slices.ContainsFunc(w.Standing(), func(o *cluster.Server) bool { return o.Disk.Holds(r) != s.Disk.Holds(r) })
	})
}

// condemned describes a replica whose rows are wrong and not yet replaced, or returns "".
func (w *World) condemned() string {
	for _, s := range w.Standing() {
		if (w.Atlas.Astray(s) || s.Disk.Condemned) && !w.Atlas.Excused() {
			return fmt.Sprintf("the state of n%d differs from the majority's", s.ID)
		}
	}
	return ""
}

// findAll requires every replica with a wrong row to detect the row and be repaired. It first crashes the leader to
// force an election. It then runs until describeProblem returns "".
func (w *World) findAll(describeProblem func() string) {
	if len(w.Astray()) == 0 || w.Failed() || w.Atlas.Excused() {
		return
	}
	w.Checks.Looked("quarantine")
	if l := w.Leader(); l != nil && slices.ContainsFunc(w.Standing(), w.Atlas.Astray) {
		w.Kill(l, 50*time.Millisecond)
	}
	if !w.RunUntil(60*time.Second, func() bool { return describeProblem() == "" }) && !w.Failed() {
		w.Fail("quarantine", "still unresolved a minute after an election: %s", describeProblem())
	}
}
