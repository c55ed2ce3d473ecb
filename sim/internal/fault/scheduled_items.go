package fault

import (
	"time"

	"parley/sim/internal/chatmodel"
	"parley/sim/internal/check"
	"parley/sim/internal/client"
	"parley/sim/internal/cluster"
	"parley/sim/internal/coverage"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// longOutage is a power cut during which Arg hours pass. If Arg is 0, time advances to just before the next repeating
// reminder.
const longOutage plan.FaultKind = "long-outage"

// ScheduledItemFaults returns the feature that injects faults while scheduled items are pending. Only plans with such
// items get them.
func ScheduledItemFaults() world.Feature {
	return world.Feature{Name: "later faults", Mix: addScheduledFaults,
		Faults: []world.FaultType{
			{Spec: plan.FaultSpec{Kind: longOutage, Aim: Nobody, ByHand: true, AddedByMutator: true},
				Inject: injectLongOutage},
		},
	}
}

// addScheduledFaults adds clock faults, and faults that are triggered at each stage of a delivery. A delivery needs a
// briefly stable leader, so most other faults are removed from half of the plans.
func addScheduledFaults(p *plan.Plan, r *plan.Roll) {
	const firstID = 1<<26 + 1<<21
	if !client.HasScheduledItems(p) {
		return
	}
	if r.UpTo(2) == 0 {
		dropMostFaults(p, r)
	}
	add := func(oneIn int, f plan.Fault) {
		f.ID = firstID + uint64(len(p.Faults))
		f.Nth = r.LogUpTo(16)
		f.For = plan.Span(r.Between(20*time.Millisecond, 1500*time.Millisecond))
		if r.UpTo(oneIn) == 0 && (f.Kind != plan.BackupRestore || !p.Has(f.Kind)) {
			p.Faults = append(p.Faults, f)
		}
	}
	for _, m := range []plan.Mark{check.ItemComesDue, check.ItemProposed, coverage.ItemSent} {
		kinds := []plan.FaultKind{plan.CrashWhen, plan.CrashWhen, plan.IsolateWhen, plan.PauseWhen}
		add(2, plan.Fault{Kind: kinds[r.UpTo(len(kinds))], On: plan.TheLeader, When: m})
	}
	for _, on := range []plan.Target{plan.TheLeader, plan.TheNext} {
		// The bits select the distance, whether the jump is permanent, and its direction (see aimClockJump).
		jump := uint64(500+r.LogUpTo(3_000_000))<<2 | cluster.Bit(r.UpTo(4) == 0)<<1 | cluster.Bit(r.UpTo(3) == 0)
		add(2, plan.Fault{Kind: plan.ClockJump, On: on, When: coverage.ItemScheduled, Arg: jump})
	}
	add(4, plan.Fault{Kind: plan.PowerCut, When: check.ItemComesDue})
	add(4, plan.Fault{Kind: longOutage, When: coverage.OwnReminderSent, Arg: uint64(r.UpTo(2) * r.LogUpTo(1000))})
	add(3, plan.Fault{Kind: plan.BackupRestore, On: plan.TheLeader, When: coverage.ItemSent})
}

func injectLongOutage(w *world.World, f plan.Fault) {
	for _, s := range w.Servers {
		w.Kill(s, time.Duration(f.For))
	}
	if f.Arg != 0 {
		w.AdvanceWallClocksTo(w.Date() + int64(f.Arg%10_000)*time.Hour.Milliseconds())
	} else if it := nextRepeating(w); it != nil {
		w.AdvanceWallClocksTo(it.At(chatmodel.Now).Due - (time.Duration(f.For) + time.Second).Milliseconds())
	}
}

// nextRepeating returns the repeating reminder that is due next, or nil.
func nextRepeating(w *world.World) (next *chatmodel.ScheduledItem) {
	for _, it := range w.Model().ScheduledItems() {
		t := it.At(chatmodel.Now)
		if t.Repeats() && t.Due > w.Date() && (next == nil || t.Due < next.At(chatmodel.Now).Due) {
			next = it
		}
	}
	return next
}
