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

// Upgrades decides which version each server runs, and acts as the operator who raises the feature level.
type Upgrades struct {
	*Cluster
	release         oldRelease
	hasOlderVersion bool // an older version was installed during the run
}

// oldRelease is the state of a run with plan.OldRelease.
type oldRelease struct {
	level     uint8 // the release's feature level; 0 if the plan has no old release
	upgrading bool  // plan.Upgrade has been injected

	automatic plan.Fault // the plan's AutomaticUpgrade; zero if it has none
}

// foundWithOldRelease sets up a cluster of an earlier release. It must be called before any server starts.
func (u *Upgrades) foundWithOldRelease() {
	u.release.level = check.OldReleaseLevel(&u.Plan)
	u.hasOlderVersion = true
	for _, f := range u.Plan.Faults {
		if f.Kind == plan.AutomaticUpgrade {
			u.release.automatic = f
		}
	}
	u.raiseToOldRelease(0)
}

// raiseToOldRelease requests the old release's feature level every 100 ms, until that level is active or the fault
// phase ends.
func (u *Upgrades) raiseToOldRelease(nth uint64) {
	u.After(100*time.Millisecond, "raise", 0, func() {
		if !u.healed && u.Checks.Level() < u.release.level {
			r := u.Roll("old release", nth)
			u.Servers[r.UpTo(u.Plan.Voters)].RequestLevel(r, u.release.level)
			u.raiseToOldRelease(nth + 1)
		}
	})
}

// keepsOldLevel reports whether the cluster runs an old release and no upgrade has started.
func (u *Upgrades) keepsOldLevel() bool { return u.release.level != 0 && !u.release.upgrading }

// WantedLevel returns the feature level that users should request. In the fault phase that is the newest, which old
// servers reject. Afterwards no old server is left, so a cluster that wasn't upgraded requests only its old level. So
// does one that must raise its level automatically.
func (u *Upgrades) WantedLevel() uint8 {
	if (u.keepsOldLevel() && u.healed) || u.raisesAutomatically() {
		return u.release.level
	}
	return chat.NewestLevel
}

// BeginUpgrade starts a rolling upgrade, if the cluster runs an old release.
func (u *Upgrades) BeginUpgrade(f plan.Fault) {
	if u.keepsOldLevel() {
		u.release.upgrading = true
		u.upgradeNext(f)
	}
}

// upgradeNext stops a server that runs the old version, unless another is still shutting down. It doesn't wait for
// servers that are down for other reasons. Once no old server is running, it requests the new level until that is
// active, or leaves that to the servers.
func (u *Upgrades) upgradeNext(f plan.Fault) {
	servers := u.Shuffled(f)
	next := slices.IndexFunc(servers, func(s *Server) bool { return s.Up && s.LevelsBehind() > 0 })
	if next < 0 || u.healed {
		if u.raisesAutomatically() {
			u.disruptUpgradeWait()
		} else {
			u.requestLevelNow(f)
		}
		u.RequestNewestLevel(0)
		return
	}
	isLeaving := func(s *Server) bool { return s.Up && s.leaving }
	if s := servers[next]; !s.Paused && !slices.ContainsFunc(servers, isLeaving) {
		u.Mark(ServerUpgraded, s.Name)
		u.Stop(s, time.Duration(f.For))
	}
	u.After(time.Duration(f.For)+100*time.Millisecond, "upgrade", f.ID, func() { u.upgradeNext(f) })
}

func (u *Upgrades) requestLevelNow(f plan.Fault) {
	if lead := u.Leader(); lead != nil && !u.healed {
		lead.RequestLevel(u.Roll("upgrade", f.ID), chat.NewestLevel)
	}
}

// FuzzBeginsAtOldLevel reports whether the sign-in epilogue starts at the old release's level, which it then raises
// partway through.
func (u *Upgrades) FuzzBeginsAtOldLevel() bool {
	old := u.release.level != 0 && u.Checks.Level() == u.release.level
	u.MarkIf(old, FuzzerBeginsAtOldLevel, "")
	return old
}
