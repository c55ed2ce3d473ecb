package cluster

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

// Coverage points of rolling upgrades.
const (
	ServerUpgraded         plan.Mark = "server restarted by a rolling upgrade"
	FuzzerBeginsAtOldLevel plan.Mark = "sign-in crowd begins at the level of an old release"
)

// oldRelease is the state of a run with plan.OldRelease.
type oldRelease struct {
	level     uint8 // the release's feature level; 0 if the plan has no old release
	upgrading bool  // plan.Upgrade has been injected

	automatic plan.Fault // the plan's AutomaticUpgrade; zero if it has none
}

// foundWithOldRelease sets up a cluster of an earlier release. It must be called before any server starts.
func (cl *Cluster) foundWithOldRelease() {
	cl.release.level = check.OldReleaseLevel(&cl.Plan)
	cl.hasOlderVersion = true
	for _, f := range cl.Plan.Faults {
		if f.Kind == plan.AutomaticUpgrade {
			cl.release.automatic = f
		}
	}
	cl.raiseToOldRelease(0)
}

// raiseToOldRelease requests the old release's feature level every 100 ms, until that level is active or the fault
// phase ends.
func (cl *Cluster) raiseToOldRelease(nth uint64) {
	cl.After(100*time.Millisecond, "raise", 0, func() {
		if !cl.healed && cl.Checks.Level() < cl.release.level {
			r := cl.Roll("old release", nth)
			cl.Servers[r.UpTo(cl.Plan.Voters)].RequestLevel(r, cl.release.level)
			cl.raiseToOldRelease(nth + 1)
		}
	})
}

// keepsOldLevel reports whether the cluster runs an old release and no upgrade has started.
func (cl *Cluster) keepsOldLevel() bool { return cl.release.level != 0 && !cl.release.upgrading }

// WantedLevel returns the feature level that users should request. In the fault phase that is the newest, which old
// servers reject. Afterwards no old server is left, so a cluster that wasn't upgraded requests only its old level. So
// does one that must raise its level automatically.
func (cl *Cluster) WantedLevel() uint8 {
	if (cl.keepsOldLevel() && cl.healed) || cl.raisesAutomatically() {
		return cl.release.level
	}
	return chat.NewestLevel
}

// BeginUpgrade starts a rolling upgrade, if the cluster runs an old release.
func (cl *Cluster) BeginUpgrade(f plan.Fault) {
	if cl.keepsOldLevel() {
		cl.release.upgrading = true
		cl.upgradeNext(f)
	}
}

// upgradeNext stops a server that runs the old version, unless another is still shutting down. It doesn't wait for
// servers that are down for other reasons. Once no old server is running, it requests the new level until that is
// active, or leaves that to the servers.
func (cl *Cluster) upgradeNext(f plan.Fault) {
	servers := cl.Shuffled(f)
	next := slices.IndexFunc(servers, func(s *Server) bool { return s.Up && s.LevelsBehind() > 0 })
	if next < 0 || cl.healed {
		if cl.raisesAutomatically() {
			cl.disruptUpgradeWait()
		} else {
			cl.requestLevelNow(f)
		}
		cl.RequestNewestLevel(0)
		return
	}
	isLeaving := func(s *Server) bool { return s.Up && s.leaving }
	if s := servers[next]; !s.Paused && !slices.ContainsFunc(servers, isLeaving) {
		cl.Mark(ServerUpgraded, s.Name)
		cl.Stop(s, time.Duration(f.For))
	}
	cl.After(time.Duration(f.For)+100*time.Millisecond, "upgrade", f.ID, func() { cl.upgradeNext(f) })
}

func (cl *Cluster) requestLevelNow(f plan.Fault) {
	if lead := cl.Leader(); lead != nil && !cl.healed {
		lead.RequestLevel(cl.Roll("upgrade", f.ID), chat.NewestLevel)
	}
}

// FuzzBeginsAtOldLevel reports whether the sign-in epilogue starts at the old release's level, which it then raises partway
// through.
func (cl *Cluster) FuzzBeginsAtOldLevel() bool {
	old := cl.release.level != 0 && cl.Checks.Level() == cl.release.level
	cl.MarkIf(old, FuzzerBeginsAtOldLevel, "")
	return old
}
