package cluster

import (
	"encoding/binary"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/timing"
	"parley/sim/plan"
)

// This file simulates an upgrade that no operator completes. The servers' waiting period is shortened from a day to
// seconds. During it, one server may be downgraded and upgraded again, and the leader may crash. Backups take time and
// may fail at first. The "levels" checker compares each raise with what the servers have really run.

// Coverage points of automatic upgrades.
const (
	DowngradedWhileWaiting  plan.Mark = "server downgraded while the cluster waits to raise its level"
	LeaderLostWhileWaiting  plan.Mark = "leader crashes while the cluster waits to raise its level"
	BackupBeforeRaiseFailed plan.Mark = "backup before an automatic raise fails"
)

// versionHistory is what decides whether a server may agree to raise the feature level automatically. It survives
// restarts.
type versionHistory struct {
	stored replica.Tenure // the server's file that says since when it has supported the level

	runsNewest  bool
	newestSince time.Duration // when the server last changed to the newest version, including leaps of the clock
	backups     uint64        // attempts by all incarnations
	hasBackup   bool          // this incarnation has taken a backup that began after the waiting period
}

// The bits in the Arg of plan.AutomaticUpgrade.
const (
	withDowngrade = 1 << iota
	withLeaderCrash
	withFailingBackups
)

// raisesAutomatically reports whether the servers have been left to raise the feature level.
func (u *Upgrades) raisesAutomatically() bool {
	return u.release.upgrading && u.release.automatic.For != 0
}

// needsNoOperator reports whether the feature level must rise without a request. A halted member never agrees.
func (u *Upgrades) needsNoOperator() bool {
	return u.raisesAutomatically() && len(u.Standing()) == len(u.Members())
}

// configureAutomaticRaise gives a new incarnation its waiting period. The stored date comes from a wall clock without
// faults.
func (s *Server) configureAutomaticRaise(cfg *replica.Config) {
	cl := s.cluster
	v := &s.versions
	isNewest := s.LevelsBehind() == 0
	if isNewest && !v.runsNewest {
		v.newestSince = cl.Upgrades.timeWithSkips()
	}
	v.runsNewest = isNewest
	v.hasBackup = false
	if isNewest && cl.Upgrades.raisesAutomatically() {
		cfg.RaiseAfter = time.Duration(cl.Upgrades.release.automatic.For)
		cfg.SupportedFor = v.stored.Length(chat.NewestLevel, incarnationID(s.Life-1), cl.Date())
		v.stored = replica.Tenure{Level: chat.NewestLevel, SinceMs: cl.Date() - cfg.SupportedFor.Milliseconds(),
			Life: incarnationID(s.Life)}
	}
}

func incarnationID(n int) (life replica.Life) {
	binary.BigEndian.PutUint64(life[:], uint64(n))
	return life
}

// reportUpgradeReadiness tells the checkers if the server may agree to a raise in its current step.
func (s *Server) reportUpgradeReadiness() {
	if s.versions.hasBackup {
		s.cluster.Checks.RecordReadyForUpgrade(s.ID)
	}
}

// hasWaitedForUpgrade reports whether the server has really run the newest version for the whole waiting period.
func (s *Server) hasWaitedForUpgrade() bool {
	wait := time.Duration(s.cluster.Upgrades.release.automatic.For)
	slack := wait*timing.MaxDriftPpm/1_000_000 + time.Duration(s.Life)*time.Millisecond // each start rounds the date
	return s.cluster.Upgrades.timeWithSkips()-s.versions.newestSince >= wait-slack
}

// timeWithSkips returns the time since the run began, including clock leaps and the skipped part of long outages.
func (u *Upgrades) timeWithSkips() time.Duration {
	return u.now + u.totalClockLeaps + time.Duration(u.skippedMs)*time.Millisecond
}

// takeUpgradeBackup responds to the note BackupWanted. If the plan has failing backups, up to two attempts fail on each
// server.
func (s *Server) takeUpgradeBackup(out *replica.Output) {
	if !slices.Contains(out.Notes, replica.Note{Kind: replica.BackupWanted}) {
		return
	}
	cl := s.cluster
	v := &s.versions
	v.backups++
	r := cl.Roll("backup", uint64(s.ID)<<32|v.backups)
	fails := cl.Upgrades.release.automatic.Arg&withFailingBackups != 0 && v.backups <= 2 && r.UpTo(2) == 0
	isTimely := s.hasWaitedForUpgrade()
	s.Later(r.Between(time.Millisecond, 1500*time.Millisecond), "backup", func() {
		cl.MarkIf(fails, BackupBeforeRaiseFailed, s.Name)
		v.hasBackup = isTimely && !fails
		s.Take(replica.BackedUp{Failed: fails})
	})
}

// disruptUpgradeWait schedules the downgrade and the leader's crash, once all running servers have the new version.
func (u *Upgrades) disruptUpgradeWait() {
	f := u.release.automatic
	wait := time.Duration(f.For)
	r := u.Roll("automatic upgrade", f.ID)
	isWaiting := func() bool { return !u.healed && u.Checks.LevelProposed < chat.NewestLevel }
	u.After(r.Between(wait/2, wait), "downgrade", f.ID, func() {
		if s := u.Shuffled(f)[0]; f.Arg&withDowngrade != 0 && isWaiting() && s.Up {
			u.Mark(DowngradedWhileWaiting, s.Name)
			u.downgradeBriefly(s, r.Between(50*time.Millisecond, wait/2+50*time.Millisecond))
		}
	})
	u.After(r.Between(0, wait+2*time.Second), "crash", f.ID, func() {
		if s := u.Leader(); f.Arg&withLeaderCrash != 0 && isWaiting() && s != nil {
			u.Mark(LeaderLostWhileWaiting, s.Name)
			u.Kill(s, r.Between(100*time.Millisecond, time.Second))
		}
	})
}

// downgradeBriefly restarts a server with the old release, and after d with the new one.
func (u *Upgrades) downgradeBriefly(s *Server, d time.Duration) {
	const down = 10 * time.Millisecond
	u.Kill(s, down)
	u.InstallOlder(s, chat.NewestLevel-u.release.level)
	u.After(down+d, "upgrade", uint64(s.ID), func() {
		if !u.healed && s.LevelsBehind() > 0 {
			u.Kill(s, down)
		}
	})
}

// CancelAutomaticUpgrade disables the automatic raise for servers that start from now on.
func (u *Upgrades) CancelAutomaticUpgrade() { u.release.automatic = plan.Fault{} }
