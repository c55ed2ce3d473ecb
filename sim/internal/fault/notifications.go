package fault

import (
	"slices"
	"time"

	"parley/sim/internal/check"
	"parley/sim/internal/coverage"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

const (
	pushOutage       plan.FaultKind = "push-outage"  // a push service fails; Arg selects the service and the failure mode
	pushEndpointGone plan.FaultKind = "push-forgets" // a push service permanently responds with 410 for an endpoint
	// leaderPausedWithLateTimers pauses and isolates the leader for seconds. When it resumes, it handles an input
	// before its timers fire.
	leaderPausedWithLateTimers plan.FaultKind = "oversleep"
)

// NotificationFaults returns the feature that makes push services fail. Only plans with subscriptions get these faults.
func NotificationFaults() world.Feature {
	faults := notificationFaultTypes()
	for i := range faults {
		faults[i].Spec.ByHand = true
		faults[i].Spec.AddedByMutator = true
	}
	return world.Feature{Name: "notification faults", Mix: addNotificationFaults, Faults: faults}
}

func notificationFaultTypes() []world.FaultType {
	anOutage := func(r *plan.Roll, _ *plan.Plan, f *plan.Fault) {
		f.Arg = uint64(r.UpTo(1000))
		if r.UpTo(2) == 0 { // wait for an alert, because other faults may leave a run with few messages
			f.When = coverage.AlertRaised
			f.Nth = r.LogUpTo(32)
			f.At = 0
		}
	}
	return []world.FaultType{
		{Spec: plan.FaultSpec{Kind: pushOutage, Aim: anOutage, Chance: 900_000, Times: 3, Shortest: time.Second,
			Longest: 4 * time.Second, Lasting: 1},
			Inject: func(w *world.World, f plan.Fault) { w.Push.FailService(f) }},
		{Spec: plan.FaultSpec{Kind: pushEndpointGone, Aim: Nobody}, Inject: func(w *world.World, f plan.Fault) {
			if list := w.Model().Subscriptions(); len(list) > 0 {
				w.Push.ForgetEndpoint(list[f.ID%uint64(len(list))].Endpoint)
			}
		}},
		{Spec: plan.FaultSpec{Kind: leaderPausedWithLateTimers, Aim: func(r *plan.Roll, p *plan.Plan, f *plan.Fault) {
			AimAtMark([]plan.Mark{coverage.AlertRaised, check.NotificationSent}[r.UpTo(2)], 8)(r, p, f)
			f.On = plan.TheLeader
		}, Once: true, Chance: 750_000, Shortest: 500 * time.Millisecond,
			Longest: 3 * time.Second}, Inject: func(w *world.World, f plan.Fault) {
			if s := w.ServerOf(f); s.Up && !s.Paused {
				s.PauseWithLateTimers(max(time.Duration(f.For), 1))
				w.Isolate(s, f)
			}
		}},
	}
}

// addNotificationFaults adds the push faults, and crashes and partitions between a message, its notification and the
// commit of its progress. A notification needs a leader that is stable for a second, so most other faults are removed
// from two thirds of the plans.
func addNotificationFaults(p *plan.Plan, r *plan.Roll) {
	if !p.HasNotifications() {
		return
	}
	if r.UpTo(3) > 0 {
		kept := []plan.FaultKind{plan.BackupRestore, plan.ClusterRollback, plan.ReplaceServer, plan.RemoveServer,
			plan.AddServer, plan.ClockJump}
		p.Faults = slices.DeleteFunc(p.Faults, func(f plan.Fault) bool {
			return !slices.Contains(kept, f.Kind) && r.UpTo(6) > 0
		})
	}
	var c plan.Catalog
	for _, f := range notificationFaultTypes() {
		c.Faults = append(c.Faults, f.Spec)
	}
	c.AddFaults(p)
	for _, m := range []plan.Mark{check.NotificationSent, check.NotificationAccepted} {
		if r.UpTo(2) == 0 {
			p.Faults = append(p.Faults,
				plan.Fault{Kind: []plan.FaultKind{plan.CrashWhen, plan.IsolateWhen, plan.PauseWhen}[r.UpTo(3)],
					On:   plan.ThatOne,
					When: m, Nth: r.LogUpTo(8), For: plan.Span(r.Between(100*time.Millisecond, 1500*time.Millisecond))})
		}
	}
	if !slices.ContainsFunc(p.Faults, func(f plan.Fault) bool { return f.Kind == plan.BackupRestore }) &&
		r.UpTo(5) == 0 {
		p.Faults = append(p.Faults, plan.Fault{Kind: plan.BackupRestore, On: "n1", At: p.Chaos * 3 / 4})
	}
	for i := range p.Faults {
		p.Faults[i].ID = uint64(i + 1)
	}
}
