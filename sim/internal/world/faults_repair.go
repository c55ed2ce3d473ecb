package world

import (
	"fmt"
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/coverage"
	"parley/sim/internal/disk"
	"parley/sim/internal/timing"
	"parley/sim/plan"
)

// Repairs returns the feature that injects corruption that is hard to repair.
func Repairs() Feature {
	aLog := func(r *plan.Roll, p *plan.Plan, f *plan.Fault) {
		if f.Arg = uint64(r.UpTo(8)); f.Arg&1 == 0 {
			// At this trigger the server has just saved log entries, and cannot have applied them yet.
			at(coverage.SaveUnreported, 300)(r, p, f)
		} else {
			at(coverage.CommandProposed, 20)(r, p, f)
		}
	}
	inQuarantine := func(_ *plan.Roll, _ *plan.Plan, f *plan.Fault) {
		f.On = plan.ThatOne
		f.When = coverage.QuarantineBegins
		f.Nth = 1
		f.At = 0
	}
	return Feature{Name: "repairs", Faults: []FaultType{
		{plan.FaultSpec{Kind: plan.RotLog, Chance: 250_000, Aim: aLog}, (*World).corruptLog},
		{plan.FaultSpec{Kind: plan.ReadCondemned, Chance: 800_000, Once: true,
			Aim: inQuarantine}, func(w *World, f plan.Fault) {
			for _, stale := range []bool{true, false} {
				if s := w.serverOf(f); s.Up {
					s.ask(replica.Call{Query: replica.Barrier{}, Stale: stale})
				}
			}
		}},
	}}
}

func (w *World) corruptLog(f plan.Fault) {
	s := w.serverOf(f)
	r := w.dice.Roll(diskPurpose, 1<<63|f.ID)
	wait := time.Duration(0)
	if f.Arg&1 != 0 {
		w.isolate(s, f)
		wait = timing.Heartbeat
	}
	w.afterUnlessHealed(wait, f, func() {
		if !s.Up || !w.mayDamage(s) {
			return
		}
		w.kill(s, time.Duration(f.For))
		if lead, until := w.leader(), w.now+timing.ElectionBase; lead != nil && w.Plan.Knobs.KeepEntries <= 16 {
			// Keep the leader busy, so that the peers compact the log entries that the corrupt server will request.
			w.load(lead, func() bool { return w.now < until })
		}
		loseBehind := func(i raft.Index) {
			if last := s.Disk.Last(); last > i {
				disk.LoseEntry(s.Disk, last-raft.Index(r.UpTo(int(last-i))))
			}
		}
		loseBehind(s.Disk.Applied)
		if f.Arg&2 != 0 {
			disk.LoseRow(s.Disk, r)
		}
		if f.Arg&4 != 0 {
			loseBehind(s.Disk.Compact.Index)
		}
	})
}

// repairLimit is the time allowed for a repair to finish. A replica requests a digest comparison every 30 s, and the
// first may come before its rows have caught up with the log that it set aside.
const repairLimit = 75 * time.Second

// finishRepairs waits for all repairs to finish, and fails the run after repairLimit.
func (w *World) finishRepairs() {
	if w.failure != nil || w.describeUnfinishedRepair() == "" {
		return
	}
	w.Checks.Looked("repair")
	for until := w.now + repairLimit; w.failure == nil && w.describeUnfinishedRepair() != ""; w.run(w.now + timing.Heartbeat) {
		if w.now > until {
			w.fail("repair", "a repair did not finish within %v without faults: %s", repairLimit, w.describeUnfinishedRepair())
		}
	}
	w.mustConverge("the last repair")
}

// describeUnfinishedRepair describes an unfinished repair, or returns "". A server may keep its pre-repair copy while a member is
// halted, or while the log is shorter than it once was.
func (w *World) describeUnfinishedRepair() string {
	k := w.Checks
	standing := w.standing()
	comparable := len(standing) == len(w.members()) && len(standing) > 1 && !k.HadUncommittedEntries()
	for _, s := range standing {
		switch d := s.Disk; {
		case w.atlas.excused():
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
