package world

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

const (
	downgradedWhileWaiting  plan.Mark = "server downgraded while the cluster waits to raise its level"
	leaderLostWhileWaiting  plan.Mark = "leader crashes while the cluster waits to raise its level"
	backupBeforeRaiseFailed plan.Mark = "backup before an automatic raise fails"
)

// versionHistory is what a server's machine has to do with an automatic raise. It survives restarts.
type versionHistory struct {
	stored replica.Tenure // the file, which older versions leave alone

	runsNewest  bool
	newestSince time.Duration // when the server last changed to the newest version, including leaps of the clock
	backups     uint64        // attempts by all incarnations
	hasBackup   bool          // this incarnation has taken a backup that began after the waiting period
}

// leaveUpgradeToServers makes one in four upgrades automatic, and extends the fault phase by two waiting periods.
func leaveUpgradeToServers(p *plan.Plan, r *plan.Roll, id uint64) {
	if r.UpTo(4) != 0 {
		return
	}
	wait := r.Between(time.Second, 4*time.Second)
	p.Chaos += plan.Span(2 * wait)
	p.Faults = append(p.Faults, plan.Fault{ID: id, Kind: plan.AutomaticUpgrade, For: plan.Span(wait), Arg: uint64(r.UpTo(8))})
}

// The bits in the Arg of plan.AutomaticUpgrade.
const (
	withDowngrade = 1 << iota
	withLeaderCrash
	withFailingBackups
)

// raisesAutomatically reports whether the servers have been left to raise the feature level.
func (w *World) raisesAutomatically() bool {
	return w.release.upgrading && w.release.automatic.For != 0
}

// needsNoOperator reports whether the feature level must rise without a request. A halted member never agrees.
func (w *World) needsNoOperator() bool {
	return w.raisesAutomatically() && len(w.standing()) == len(w.members())
}

// configureRaise gives a new incarnation its waiting period. The stored date comes from a wall clock without faults.
func (s *Server) configureRaise(cfg *replica.Config) {
	w := s.w
	v := &s.versions
	isNewest := s.levelsBehind() == 0
	if isNewest && !v.runsNewest {
		v.newestSince = w.timeWithSkips()
	}
	v.runsNewest = isNewest
	v.hasBackup = false
	if isNewest && w.raisesAutomatically() {
		cfg.RaiseAfter = time.Duration(w.release.automatic.For)
		cfg.SupportedFor = v.stored.Length(chat.NewestLevel, lifeNumbered(s.Life-1), w.Date())
		v.stored = replica.Tenure{Level: chat.NewestLevel, SinceMs: w.Date() - cfg.SupportedFor.Milliseconds(),
			Life: lifeNumbered(s.Life)}
	}
}

func lifeNumbered(n int) (life replica.Life) {
	binary.BigEndian.PutUint64(life[:], uint64(n))
	return life
}

// noteReadiness tells the checkers if the server may agree to a raise in its current step.
func (s *Server) noteReadiness() {
	if s.versions.hasBackup {
		s.w.Checks.RecordReadyForUpgrade(s.ID)
	}
}

// hasWaited reports whether the server has really run the newest version for the whole waiting period.
func (s *Server) hasWaited() bool {
	wait := time.Duration(s.w.release.automatic.For)
	slack := wait*timing.MaxDriftPpm/1_000_000 + time.Duration(s.Life)*time.Millisecond // each start rounds the date
	return s.w.timeWithSkips()-s.versions.newestSince >= wait-slack
}

// timeWithSkips returns the time since the run began, including clock leaps and the skipped part of long outages.
func (w *World) timeWithSkips() time.Duration {
	return w.now + w.totalClockLeaps + time.Duration(w.skippedMs)*time.Millisecond
}

// takeBackup responds to the note BackupWanted. If the plan has failing backups, up to two attempts fail on each server.
func (s *Server) takeBackup(out *replica.Output) {
	if !slices.Contains(out.Notes, replica.Note{Kind: replica.BackupWanted}) {
		return
	}
	w := s.w
	v := &s.versions
	v.backups++
	r := w.Roll("backup", uint64(s.ID)<<32|v.backups)
	fails := w.release.automatic.Arg&withFailingBackups != 0 && v.backups <= 2 && r.UpTo(2) == 0
	isTimely := s.hasWaited()
	s.later(r.Between(time.Millisecond, 1500*time.Millisecond), "backup", func() {
		w.MarkIf(fails, backupBeforeRaiseFailed, s.Name)
		v.hasBackup = isTimely && !fails
		s.take(replica.BackedUp{Failed: fails})
	})
}

// disturbWait schedules the downgrade and the leader's crash, once all running servers have the new version.
func (w *World) disturbWait() {
	f := w.release.automatic
	wait := time.Duration(f.For)
	r := w.Roll("automatic upgrade", f.ID)
	isWaiting := func() bool { return !w.healed && w.Checks.LevelProposed < chat.NewestLevel }
	w.After(r.Between(wait/2, wait), "downgrade", f.ID, func() {
		if s := w.shuffled(f)[0]; f.Arg&withDowngrade != 0 && isWaiting() && s.Up {
			w.Mark(downgradedWhileWaiting, s.Name)
			w.downgradeBriefly(s, r.Between(50*time.Millisecond, wait/2+50*time.Millisecond))
		}
	})
	w.After(r.Between(0, wait+2*time.Second), "crash", f.ID, func() {
		if s := w.leader(); f.Arg&withLeaderCrash != 0 && isWaiting() && s != nil {
			w.Mark(leaderLostWhileWaiting, s.Name)
			w.kill(s, r.Between(100*time.Millisecond, time.Second))
		}
	})
}

// downgradeBriefly restarts a server with the old release, and after d with the new one.
func (w *World) downgradeBriefly(s *Server, d time.Duration) {
	const down = 10 * time.Millisecond
	w.kill(s, down)
	w.installOlder(s, chat.NewestLevel-w.release.level)
	w.After(down+d, "upgrade", uint64(s.ID), func() {
		if !w.healed && s.levelsBehind() > 0 {
			w.kill(s, down)
		}
	})
}
