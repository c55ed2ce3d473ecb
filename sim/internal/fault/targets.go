package fault

import (
	"fmt"
	"slices"
	"time"

	"parley/sim/internal/client"
	"parley/sim/internal/cluster"
	"parley/sim/internal/service"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// AimRandomServer targets a random voter or spare.
func AimRandomServer(r *plan.Roll, p *plan.Plan, f *plan.Fault) {
	f.On = plan.Target(fmt.Sprintf("n%d", 1+r.UpTo(p.Voters+p.Spares/2)))
}

func aimRandomClient(r *plan.Roll, p *plan.Plan, f *plan.Fault) {
	f.On = plan.Target(fmt.Sprintf("c%d", r.UpTo(max(1, p.Clients))))
}

func aimLeader(_ *plan.Roll, _ *plan.Plan, f *plan.Fault) { f.On = plan.TheLeader }

func aimSuccessor(_ *plan.Roll, _ *plan.Plan, f *plan.Fault) { f.On = plan.TheNext }

// Nobody is the Aim of a fault that has no single target, such as a power cut.
func Nobody(*plan.Roll, *plan.Plan, *plan.Fault) {}

// aimServerOrRole targets either a random server or a random role, such as the leader.
func aimServerOrRole(r *plan.Roll, p *plan.Plan, f *plan.Fault) {
	if r.Ppm(500_000) {
		AimRandomServer(r, p, f)
		return
	}
	f.On = plan.RoleTargets()[r.UpTo(len(plan.RoleTargets()))]
}

// addLeaderFaultsAt adds faults that crash or isolate the leader at the given coverage points. Reaching those points
// takes many consecutive commits, so in half of the plans it removes most other faults.
func addLeaderFaultsAt(p *plan.Plan, r *plan.Roll, marks ...plan.Mark) {
	if r.UpTo(2) == 0 {
		dropMostFaults(p, r)
	}
	for _, m := range marks {
		if r.UpTo(3) > 0 {
			p.Faults = append(p.Faults,
				plan.Fault{Kind: []plan.FaultKind{plan.CrashWhen, plan.CrashWhen, plan.IsolateWhen}[r.UpTo(3)],
					On:  plan.TheLeader,
					For: plan.Span(r.Between(20*time.Millisecond, time.Second)), When: m, Nth: r.LogUpTo(12)})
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

// onClients adapts a method of the client pool for FaultType.Inject.
func onClients(inject func(*client.Pool, plan.Fault)) func(*world.World, plan.Fault) {
	return func(w *world.World, f plan.Fault) { inject(w.Pool, f) }
}

// onFiles adapts a method of the attachment service for FaultType.Inject.
func onFiles(inject func(*service.Files, plan.Fault)) func(*world.World, plan.Fault) {
	return func(w *world.World, f plan.Fault) { inject(w.Files, f) }
}

// onServer adapts a method of the targeted server for FaultType.Inject.
func onServer(inject func(*cluster.Server, plan.Fault)) func(*world.World, plan.Fault) {
	return func(w *world.World, f plan.Fault) { inject(w.ServerOf(f), f) }
}
