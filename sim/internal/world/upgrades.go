package world

import (
	"slices"
	"time"

	"parley/core/chat"
	"parley/sim/internal/check"
	"parley/sim/plan"
)

// The upgrade that every team goes through. The last release founds the cluster, and people use all its features. In
// the middle of the chaos an operator restarts each server with the new version, and raises the level. Nothing here
// names a level or a feature, so a new one needs no change. versions.go has the mechanism, and mixes with much older
// versions.

const (
	serverUpgraded plan.Mark = "server restarted by a rolling upgrade"
	crowdUpgrades  plan.Mark = "sign-in crowd begins at the level of an old release"
)

// release is the state of a world with plan.OldRelease.
type release struct {
	level     uint8 // 0: the plan has none
	upgrading bool  // plan.Upgrade has struck
}

// Upgrades is the feature of clusters that an earlier release has founded. It comes last, because other
// features decide Plan.Newest.
func Upgrades() Feature {
	return Feature{Name: "upgrades", Mix: addUpgrade, Marks: []plan.Mark{serverUpgraded,
		crowdUpgrades}, Faults: []FaultType{
		{plan.FaultSpec{Kind: plan.OldRelease, Aim: nobody, ByHand: true, Mixed: true}, func(*World, plan.Fault) {}},
		{plan.FaultSpec{Kind: plan.Upgrade, Aim: nobody, ByHand: true, Mixed: true}, (*World).beginUpgrade},
	}}
}

// addUpgrade takes three in five of the plans that would begin at the newest level. Some skip a release, and a fifth
// leave the new level to their crowds. The upgrade comes when a part of the scripts is applied, or else while some
// chaos is left.
func addUpgrade(p *plan.Plan, r *plan.Roll) {
	const firstID = 1<<26 + 1<<20
	if !p.Newest || r.UpTo(5) >= 3 {
		return
	}
	level := chat.NewestLevel - 1
	if r.UpTo(8) == 0 {
		level--
	}
	p.Faults = append(p.Faults, plan.Fault{ID: firstID, Kind: plan.OldRelease, Arg: uint64(level)})
	if r.UpTo(5) == 0 {
		return
	}
	down := plan.Span(r.Between(5*time.Millisecond, 100*time.Millisecond))
	commands := 1 + len(p.Ops)/8 + r.UpTo(1+len(p.Ops)/4)
	latest := plan.Span(r.Between(time.Duration(p.Chaos)*2/5, time.Duration(p.Chaos)*3/5))
	p.Faults = append(p.Faults,
		plan.Fault{ID: firstID + 1, Kind: plan.Upgrade, For: down, When: check.AppliedAtOldRelease, Nth: commands},
		plan.Fault{ID: firstID + 2, Kind: plan.Upgrade, For: down, At: latest})
}

// foundWithOldRelease is called before any server starts.
func (w *World) foundWithOldRelease() {
	w.release.level = check.OldReleaseLevel(&w.Plan)
	w.mixed = true
	w.raiseToOldRelease(0)
}

// raiseToOldRelease is raiseAtBirth for the level of the old release.
func (w *World) raiseToOldRelease(nth uint64) {
	w.After(100*time.Millisecond, "raise", 0, func() {
		if !w.healed && w.Checks.Level() < w.release.level {
			r := w.Roll("old release", nth)
			w.Servers[r.UpTo(w.Plan.Voters)].Require(r, w.release.level)
			w.raiseToOldRelease(nth + 1)
		}
	})
}

// keepsOldLevel says that nobody has begun to upgrade a cluster of an old release.
func (w *World) keepsOldLevel() bool { return w.release.level != 0 && !w.release.upgrading }

// WantedLevel is the level that people ask for. Servers of an old release refuse the newest, but after
// the chaos none is left.
func (w *World) WantedLevel() uint8 {
	if w.keepsOldLevel() && w.healed {
		return w.release.level
	}
	return chat.NewestLevel
}

func (w *World) beginUpgrade(f plan.Fault) {
	if w.keepsOldLevel() {
		w.release.upgrading = true
		w.upgradeNext(f)
	}
}

// upgradeNext stops a server of the old version, unless another is still leaving. The operator is hasty, and does not
// wait for servers that are down for other reasons. When no old server runs, the operator asks for the level until it
// is in force.
func (w *World) upgradeNext(f plan.Fault) {
	servers := w.shuffled(f)
	next := slices.IndexFunc(servers, func(s *Server) bool { return s.Up && s.levelsBehind() > 0 })
	if next < 0 || w.healed {
		w.askLevelAtOnce(f)
		w.demand(0)
		return
	}
	isLeaving := func(s *Server) bool { return s.Up && s.leaving }
	if s := servers[next]; !s.Paused && !slices.ContainsFunc(servers, isLeaving) {
		w.Mark(serverUpgraded, s.Name)
		w.stop(s, time.Duration(f.For))
	}
	w.After(time.Duration(f.For)+100*time.Millisecond, "upgrade", f.ID, func() { w.upgradeNext(f) })
}

func (w *World) askLevelAtOnce(f plan.Fault) {
	if lead := w.leader(); lead != nil && !w.healed {
		lead.Require(w.Roll("upgrade", f.ID), chat.NewestLevel)
	}
}

// crowdBeginsOld says that the sign-in crowd finds the level of the old release, and is to raise it in
// the middle of its work.
func (w *World) crowdBeginsOld() bool {
	old := w.release.level != 0 && w.Checks.Level() == w.release.level
	w.MarkIf(old, crowdUpgrades, "")
	return old
}
