package fault

import (
	"time"

	"parley/sim/internal/check"
	"parley/sim/internal/cluster"
	"parley/sim/internal/coverage"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

const (
	purgesFail plan.FaultKind = "purges-fail" // purges fail on one server
	yearAhead  plan.FaultKind = "year-ahead"  // the leader's wall clock is a year ahead
)

// CaughtUpWhileErasing is a coverage point that package scenario reaches.
const CaughtUpWhileErasing plan.Mark = "server caught up while erasures went on"

func erasureFaultTypes() []world.FaultType {
	return []world.FaultType{
		{Spec: plan.FaultSpec{Kind: purgesFail, Aim: aimServerOrRole, Longest: 4 * time.Second},
			Inject: onServer((*cluster.Server).FailPurges)},
		{Spec: plan.FaultSpec{Kind: yearAhead, Aim: aimLeader, Shortest: time.Second,
			Longest: 4 * time.Second}, Inject: func(w *world.World, f plan.Fault) {
			const year = 365 * check.Day
			s := w.ServerOf(f)
			s.ShiftWallClock(year)
			w.After(time.Duration(f.For), "relief", f.ID, func() { s.ShiftWallClock(-year) })
		}},
	}
}

// ErasureFaults returns the feature that injects faults during erasure. Only plans with erasure get these faults.
func ErasureFaults() world.Feature {
	faults := erasureFaultTypes()
	for i := range faults {
		faults[i].Spec.ByHand = true
		faults[i].Spec.AddedByMutator = true
	}
	return world.Feature{Name: "erasure faults", Mix: addErasureFaults, Faults: faults,
		Marks: []plan.Mark{cluster.PurgeBegun, cluster.PurgeFailed, CaughtUpWhileErasing}}
}

// addErasureFaults adds the erasure faults, and crashes that are triggered by purges and sweeps. An erasure needs many
// consecutive commits, so most other faults are removed from half of the plans.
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
		cluster.PurgeBegun, coverage.RowsSwept, coverage.TextBlanked, coverage.MessagesExpired, coverage.AccountErased,
	} {
		f := plan.Fault{Kind: plan.CrashWhen, On: plan.TheLeader,
			For: plan.Span(r.Between(20*time.Millisecond, time.Second)), When: m, Nth: r.LogUpTo(8)}
		if m == cluster.PurgeBegun {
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
