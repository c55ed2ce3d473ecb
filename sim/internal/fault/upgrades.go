package fault

import (
	"fmt"
	"time"

	"parley/core/chat"
	"parley/sim/internal/check"
	"parley/sim/internal/cluster"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// Upgrades returns the feature that founds the cluster with an earlier release. It must be listed after every feature
// that sets Plan.Newest.
func Upgrades() world.Feature {
	return world.Feature{Name: "upgrades", Mix: addUpgrade, Marks: []plan.Mark{cluster.ServerUpgraded,
		cluster.FuzzerBeginsAtOldLevel, cluster.DowngradedWhileWaiting, cluster.LeaderLostWhileWaiting, cluster.BackupBeforeRaiseFailed},
		Faults: []world.FaultType{
			{Spec: plan.FaultSpec{Kind: plan.OldRelease, Aim: Nobody, ByHand: true, AddedByMutator: true},
				Inject: func(*world.World, plan.Fault) {}},
			{Spec: plan.FaultSpec{Kind: plan.Upgrade, Aim: Nobody, ByHand: true, AddedByMutator: true},
				Inject: func(w *world.World, f plan.Fault) { w.Upgrades.BeginUpgrade(f) }},
			{Spec: plan.FaultSpec{Kind: plan.AutomaticUpgrade, Aim: Nobody, ByHand: true, AddedByMutator: true},
				Inject: func(*world.World, plan.Fault) {}},
		}}
}

// addUpgrade adds an upgrade to three in five of the plans that would start at the newest level. A fifth raise the
// level only in the epilogue. The upgrade starts once part of the scripts has been applied, or at the latest
// around the middle of the fault phase.
func addUpgrade(p *plan.Plan, r *plan.Roll) {
	const firstID = 1<<26 + 1<<20
	if !p.Newest || r.UpTo(5) >= 3 {
		return
	}
	p.Faults = append(p.Faults, plan.Fault{ID: firstID, Kind: plan.OldRelease, Arg: uint64(cluster.PreviousLevel)})
	if r.UpTo(5) == 0 {
		return
	}
	down := plan.Span(r.Between(5*time.Millisecond, 100*time.Millisecond))
	commands := 1 + len(p.Ops)/8 + r.UpTo(1+len(p.Ops)/4)
	latest := plan.Span(r.Between(time.Duration(p.Chaos)*2/5, time.Duration(p.Chaos)*3/5))
	p.Faults = append(p.Faults,
		plan.Fault{ID: firstID + 1, Kind: plan.Upgrade, For: down, When: check.AppliedAtOldRelease, Nth: commands},
		plan.Fault{ID: firstID + 2, Kind: plan.Upgrade, For: down, At: latest})
	addAutomaticUpgrade(p, r, firstID+3)
}

// addAutomaticUpgrade makes one in four upgrades automatic, and extends the fault phase by two waiting periods.
func addAutomaticUpgrade(p *plan.Plan, r *plan.Roll, id uint64) {
	if r.UpTo(4) != 0 {
		return
	}
	wait := r.Between(time.Second, 4*time.Second)
	p.Chaos += plan.Span(2 * wait)
	p.Faults = append(p.Faults, plan.Fault{ID: id, Kind: plan.AutomaticUpgrade, For: plan.Span(wait), Arg: uint64(r.UpTo(8))})
}

// Downgrades returns the feature that installs the previous release on a server.
func Downgrades() world.Feature {
	return world.Feature{Name: "downgrades", Mix: addOlderServerRemoval, Faults: []world.FaultType{
		{Spec: plan.FaultSpec{Kind: plan.FoundedWithRooms, Once: true, Chance: 400_000, Aim: Nobody},
			Inject: func(*world.World, plan.Fault) {}},
		{Spec: plan.FaultSpec{Kind: plan.Downgrade, Chance: 200_000, Aim: aimServerOrRole},
			Inject: func(w *world.World, f plan.Fault) {
				if s := w.ServerOf(f); s.Up && s.LevelsBehind() == 0 {
					w.Kill(s, time.Duration(f.For))
					w.Upgrades.InstallOlder(s, chat.NewestLevel-cluster.PreviousLevel)
				}
			}},
	}}
}

// addOlderServerRemoval makes some plans replace or remove their only older server, which must work without upgrading
// it first.
func addOlderServerRemoval(p *plan.Plan, r *plan.Roll) {
	if len(p.Older) == 0 || p.Spares > 0 || p.Voters < 3 || r.UpTo(5) > 0 {
		return
	}
	p.Spares = 1
	p.Older = p.Older[:1]
	p.Faults = append(p.Faults, plan.Fault{ID: uint64(len(p.Faults) + 1), At: plan.Span(500 * time.Millisecond),
		Kind: []plan.FaultKind{plan.ReplaceServer, plan.ReplaceServer, plan.RemoveServer}[r.UpTo(3)],
		On:   plan.Target(fmt.Sprintf("n%d", p.Older[0]))})
}

// MinLevelFaults returns the feature that interrupts a new cluster while it first raises its feature level. Every
// cluster starts below chat.FloorLevel and raises the level as soon as it has a leader. That takes one commit and is
// usually over before the first random fault, so these faults are aimed at it.
func MinLevelFaults() world.Feature {
	return world.Feature{Name: "floor faults", Mix: interruptFirstRaise}
}

// interruptFirstRaise affects a fifth of the plans. It crashes, pauses or isolates the first one or two leaders that
// propose the raise.
func interruptFirstRaise(p *plan.Plan, r *plan.Roll) {
	if r.UpTo(5) != 0 {
		return
	}
	for i := range 1 + r.UpTo(2) {
		p.Faults = append(p.Faults, plan.Fault{
			ID:   plan.HashText("first raise")>>16 + uint64(i),
			Kind: []plan.FaultKind{plan.CrashWhen, plan.CrashWhen, plan.PauseWhen, plan.IsolateWhen}[r.UpTo(4)],
			On:   plan.ThatOne, When: check.FloorProposed, Nth: i + 1,
			For: plan.Span(r.Between(20*time.Millisecond, time.Second)),
		})
	}
}
