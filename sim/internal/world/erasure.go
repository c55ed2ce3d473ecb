package world

import (
	"slices"
	"time"

	"parley/core/replica"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/check"
	"parley/sim/internal/coverage"
	"parley/sim/plan"
)

// This file simulates purges, injects faults during erasure, and enforces the deadline by which erased data must be
// gone.

const (
	purgesFail plan.FaultKind = "purges-fail" // purges fail on one server
	yearAhead  plan.FaultKind = "year-ahead"  // the leader's wall clock is a year ahead
)

const (
	purgeBegun           plan.Mark = "purge begun"
	purgeFailed          plan.Mark = "purge failed"
	caughtUpWhileErasing plan.Mark = "server caught up while erasures went on"
)

func erasureFaultTypes() []FaultType {
	return []FaultType{
		{plan.FaultSpec{Kind: purgesFail, Aim: aimServerOrRole, Longest: 4 * time.Second}, func(w *World, f plan.Fault) {
			s := w.serverOf(f)
			s.purgesFailUntil = max(s.purgesFailUntil, w.now+time.Duration(f.For))
		}},
		{plan.FaultSpec{Kind: yearAhead, Aim: aimLeader, Shortest: time.Second,
			Longest: 4 * time.Second}, func(w *World, f plan.Fault) {
			const year = 365 * check.Day
			s := w.serverOf(f)
			s.wall.ahead += year
			w.After(time.Duration(f.For), "relief", f.ID, func() { s.wall.ahead -= year })
		}},
	}
}

// ErasureFaults returns the feature that injects faults during erasure. Only plans with erasure get these faults.
func ErasureFaults() Feature {
	faults := erasureFaultTypes()
	for i := range faults {
		faults[i].Spec.ByHand = true
		faults[i].Spec.Mixed = true
	}
	return Feature{Name: "erasure faults", Mix: addErasureFaults, Faults: faults,
		Marks: []plan.Mark{purgeBegun, purgeFailed, caughtUpWhileErasing}}
}

// addErasureFaults adds the erasure faults, and crashes that are triggered by purges and sweeps. An erasure needs many
// consecutive commits, so half of the plans lose most of their other faults.
func addErasureFaults(p *plan.Plan, r *plan.Roll) {
	if !p.HasErasure() {
		return
	}
	if r.UpTo(2) == 0 {
		dropMostFaults(p, r)
	}
	var c plan.Catalog
	for _, f := range erasureFaultTypes() {
		c.Faults = append(c.Faults, f.Spec)
	}
	c.AddFaults(p)
	for _, m := range []plan.Mark{
		purgeBegun, coverage.RowsSwept, coverage.TextBlanked, coverage.MessagesExpired, coverage.AccountErased,
	} {
		f := plan.Fault{Kind: plan.CrashWhen, On: plan.TheLeader,
			For: plan.Span(r.Between(20*time.Millisecond, time.Second)), When: m, Nth: r.LogUpTo(8)}
		if m == purgeBegun {
			f.On = plan.ThatOne
		}
		if r.UpTo(3) == 0 {
			p.Faults = append(p.Faults, f)
		}
	}
	for i := range p.Faults {
		p.Faults[i].ID = uint64(i + 1)
	}
}

// dropMostFaults keeps a quarter of the faults, plus all restores, rollbacks, server additions and DaysPass faults.
func dropMostFaults(p *plan.Plan, r *plan.Roll) {
	kept := []plan.FaultKind{plan.BackupRestore, plan.ClusterRollback, plan.ReplaceServer,
		plan.AddServer, plan.DaysPass}
	p.Faults = slices.DeleteFunc(p.Faults, func(f plan.Fault) bool {
		return !slices.Contains(kept, f.Kind) && r.UpTo(4) > 0
	})
}

// startPurge starts the purge that a step requested, if any. It runs in the background and takes as long as several
// reads.
func (s *Server) startPurge(out *replica.Output) {
	w := s.w
	s.Disk.Freed.Kept = w.Plan.HasErasure()
	if out.Purge == nil {
		return
	}
	answer := replica.Purged{Through: out.Purge.Through}
	end, err := s.Disk.BeginPurge(answer.Through)
	if err != nil {
		w.fail("disk", "n%d: %v", s.ID, err)
		return
	}
	w.Mark(purgeBegun, s.Name)
	s.later(10*s.readDelay(), "purge", func() {
		s.whenDiskReady(func() {
			if w.now < s.purgesFailUntil && !w.healed {
				answer.Why = "the database is busy"
			} else if err := end(); err != nil {
				answer.Why = err.Error()
			}
			w.MarkIf(answer.Why != "", purgeFailed, s.Name)
			s.later(s.readDelay(), "purged", func() { s.take(answer) })
		})
	})
}

// erasureLimit is how long erased data may remain after all faults have healed. It exceeds the longest retention period
// that a run waits for, plus the sweep that deletes the rows and two rounds of disk purges.
const erasureLimit = 45 * time.Second

// settleErasure waits until all due messages have expired and no running server holds erased data.
func (w *World) settleErasure() {
	if !w.Plan.HasErasure() {
		return
	}
	end := w.now + erasureLimit
	for ; w.failure == nil && !w.atlas.excused() &&
		w.Checks.PendingErasure(chatmodel.Now) != ""; w.run(w.now + 200*time.Millisecond) {
		if w.now > end {
			w.fail("erasure", "%s\nthis is still the case %v after all faults healed",
				w.Checks.PendingErasure(chatmodel.Now), erasureLimit)
		}
	}
	if w.failure == nil && !w.atlas.excused() {
		w.Checks.CheckErasureComplete()
	}
	if w.crowd == nil {
		w.mustConverge("the last purge")
	}
}
