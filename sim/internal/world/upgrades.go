package world

import (
	"slices"
	"time"

	"parley/core/chat"
	"parley/sim/internal/check"
	"parley/sim/plan"
)

// This file simulates an ordinary upgrade. The last release founds the cluster, and users exercise all its features.
// During the fault phase, an operator restarts each server with the new version and raises the feature level. The code
// names no specific level or feature, so a new one needs no change here. versions.go has the mechanism, and also
// simulates clusters that mix both versions for longer.

const (
	serverUpgraded plan.Mark = "server restarted by a rolling upgrade"
	crowdUpgrades  plan.Mark = "sign-in crowd begins at the level of an old release"
)

// oldRelease is the state of a run with plan.OldRelease.
type oldRelease struct {
	level     uint8 // the release's feature level; 0 if the plan has no old release
	upgrading bool  // plan.Upgrade has been injected

	automatic plan.Fault // the plan's AutomaticUpgrade; zero if it has none
}

// Upgrades returns the feature that founds the cluster with an earlier release. It must be listed last, because other
// features set Plan.Newest.
func Upgrades() Feature {
	return Feature{Name: "upgrades", Mix: addUpgrade, Marks: []plan.Mark{serverUpgraded,
		crowdUpgrades, downgradedWhileWaiting, leaderLostWhileWaiting, backupBeforeRaiseFailed}, Faults: []FaultType{
		{plan.FaultSpec{Kind: plan.OldRelease, Aim: nobody, ByHand: true, Mixed: true}, func(*World, plan.Fault) {}},
		{plan.FaultSpec{Kind: plan.Upgrade, Aim: nobody, ByHand: true, Mixed: true}, (*World).beginUpgrade},
		{plan.FaultSpec{Kind: plan.AutomaticUpgrade, Aim: nobody, ByHand: true, Mixed: true}, func(*World, plan.Fault) {}},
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
	p.Faults = append(p.Faults, plan.Fault{ID: firstID, Kind: plan.OldRelease, Arg: uint64(previousLevel)})
	if r.UpTo(5) == 0 {
		return
	}
	down := plan.Span(r.Between(5*time.Millisecond, 100*time.Millisecond))
	commands := 1 + len(p.Ops)/8 + r.UpTo(1+len(p.Ops)/4)
	latest := plan.Span(r.Between(time.Duration(p.Chaos)*2/5, time.Duration(p.Chaos)*3/5))
	p.Faults = append(p.Faults,
		plan.Fault{ID: firstID + 1, Kind: plan.Upgrade, For: down, When: check.AppliedAtOldRelease, Nth: commands},
		plan.Fault{ID: firstID + 2, Kind: plan.Upgrade, For: down, At: latest})
	leaveUpgradeToServers(p, r, firstID+3)
}

// foundWithOldRelease sets up a cluster of an earlier release. It must be called before any server starts.
func (w *World) foundWithOldRelease() {
	w.release.level = check.OldReleaseLevel(&w.Plan)
	w.olderInstalled = true
	for _, f := range w.Plan.Faults {
		if f.Kind == plan.AutomaticUpgrade {
			w.release.automatic = f
		}
	}
	w.raiseToOldRelease(0)
}

// raiseToOldRelease requests the old release's feature level every 100 ms, until that level is active or the fault
// phase ends.
func (w *World) raiseToOldRelease(nth uint64) {
	w.After(100*time.Millisecond, "raise", 0, func() {
		if !w.healed && w.Checks.Level() < w.release.level {
			r := w.Roll("old release", nth)
			w.Servers[r.UpTo(w.Plan.Voters)].RequestLevel(r, w.release.level)
			w.raiseToOldRelease(nth + 1)
		}
	})
}

// keepsOldLevel reports whether the cluster runs an old release and no upgrade has started.
func (w *World) keepsOldLevel() bool { return w.release.level != 0 && !w.release.upgrading }

// WantedLevel returns the feature level that users should request. In the fault phase that is the newest, which old
// servers reject. Afterwards no old server is left, so a cluster that wasn't upgraded requests only its old level. So
// does one that must raise its level automatically.
func (w *World) WantedLevel() uint8 {
	if (w.keepsOldLevel() && w.healed) || w.raisesAutomatically() {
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

// upgradeNext stops a server that runs the old version, unless another is still shutting down. It doesn't wait for
// servers that are down for other reasons. Once no old server is running, it requests the new level until that is
// active, or leaves that to the servers.
func (w *World) upgradeNext(f plan.Fault) {
	servers := w.shuffled(f)
	next := slices.IndexFunc(servers, func(s *Server) bool { return s.Up && s.levelsBehind() > 0 })
	if next < 0 || w.healed {
		if w.raisesAutomatically() {
			w.disturbWait()
		} else {
			w.requestLevelNow(f)
		}
		w.requestNewestLevel(0)
		return
	}
	isLeaving := func(s *Server) bool { return s.Up && s.leaving }
	if s := servers[next]; !s.Paused && !slices.ContainsFunc(servers, isLeaving) {
		w.Mark(serverUpgraded, s.Name)
		w.stop(s, time.Duration(f.For))
	}
	w.After(time.Duration(f.For)+100*time.Millisecond, "upgrade", f.ID, func() { w.upgradeNext(f) })
}

func (w *World) requestLevelNow(f plan.Fault) {
	if lead := w.leader(); lead != nil && !w.healed {
		lead.RequestLevel(w.Roll("upgrade", f.ID), chat.NewestLevel)
	}
}

// fuzzBeginsAtOldLevel reports whether the sign-in epilogue starts at the old release's level, which it then raises partway
// through.
func (w *World) fuzzBeginsAtOldLevel() bool {
	old := w.release.level != 0 && w.Checks.Level() == w.release.level
	w.MarkIf(old, crowdUpgrades, "")
	return old
}
