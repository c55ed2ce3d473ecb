package cluster

import (
	"time"

	"parley/core/store"
	"parley/sim/internal/coverage"
	"parley/sim/internal/disk"
	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// This file has the state of a disk's temporary faults. Package fault decides when they are injected.

// armedDiskFaults holds the faults that are waiting for a server's next save.
type armedDiskFaults struct {
	sync []plan.Fault // the next save's sync fails
	tear []plan.Fault // the server crashes in the middle of the next save
}

// Stall blocks all disk operations for the duration of f.
func (s *Server) Stall(f plan.Fault) {
	cl := s.cluster
	led := s.Up && cl.Leader() == s
	s.Stalled++
	cl.After(time.Duration(f.For), "relief", f.ID, func() {
		if l := cl.Leader(); led && l != nil && l != s {
			cl.Mark(coverage.StallOutlasted, s.Name)
		}
		s.endStall()
	})
}

// endStall ends one stall fault. After the last one, it runs the blocked operations.
func (s *Server) endStall() {
	if s.Stalled--; s.Stalled > 0 {
		return
	}
	s.Stalled = 0
	s.MarkImpaired(0)
	held := s.stalledDiskOps
	s.stalledDiskOps = nil
	for _, do := range held {
		do()
	}
}

// failSync fails the in-flight save's fsync, which stops the server. f.Arg selects what survives: nothing (0), the
// written data (1 or 2), or the written data until a power failure before the next start (3).
func (s *Server) failSync(save *store.Save, f plan.Fault) {
	err := s.Disk.FailSync(f.Arg%4 != 0)
	s.handleSaveResult(save, store.Saved{}, err, 0)
	if f.Arg%4 == 3 && !s.Up {
		s.LosePower()
	}
}

// LosePower discards all unsynced data.
func (s *Server) LosePower() {
	s.cluster.MarkIf(s.Disk.LosePower(), coverage.VisibleLost, s.Name)
	s.cluster.MarkIf(s.Files.LosePower(), UnsyncedCopyLost, s.Name)
}

// tearInFlightSave crashes the server in the middle of its in-flight save, if there is one and a TornSave fault is
// armed.
func (s *Server) tearInFlightSave() {
	if s.Disk.InFlight == nil || len(s.armedFaults.tear) == 0 {
		return
	}
	f := s.armedFaults.tear[0]
	s.armedFaults.tear = s.armedFaults.tear[1:]
	s.Disk.CrashMidSave()
	s.cluster.Kill(s, time.Duration(f.For))
}

// ClearDiskFaults ends a disk's temporary faults. Corruption remains.
func (s *Server) ClearDiskFaults() {
	s.releaseAfterScrub()
	s.Disk.Trouble = disk.Troubles{}
	s.armedFaults = armedDiskFaults{}
	s.slowDiskFaults = 0
	s.restarts = store.RestartBackoff{}
	if s.Stalled > 0 {
		s.Stalled = 1
		s.endStall()
	}
}

// MayCorrupt reports whether the cluster must survive corruption of this server's disk.
func (cl *Cluster) MayCorrupt(s *Server) bool {
	ok := cl.Atlas.Allows(s)
	cl.MarkIf(!ok, coverage.DamageForbidden, s.Name)
	return ok
}

// CorruptDuringSnapshot deletes a row, and delays the snapshot in progress until the scrubber has run. It reports
// whether it deleted a row.
func (cl *Cluster) CorruptDuringSnapshot(f plan.Fault) bool {
	s := cl.ServerOf(f)
	hasRows := s.Up && s.Status.Quarantine == "" && s.Status.Mending == ""
	if !hasRows || !cl.MayCorrupt(s) || !disk.LoseRow(s.Disk, cl.Dice.Roll(DiskPurpose, 1<<63|f.ID)) {
		return false
	}
	cl.Say(tape.Node(s.ID), "a row is gone")
	s.waitingForScrub = []func(){}
	s.Later(2*cl.scrubEvery(), "relief", s.releaseAfterScrub)
	return true
}

// AfterScrub calls do now or, if CorruptDuringSnapshot is active, after the scrubber has run.
func (s *Server) AfterScrub(do func()) {
	if s.waitingForScrub == nil {
		do()
		return
	}
	s.waitingForScrub = append(s.waitingForScrub, do)
}

// releaseAfterScrub runs the actions that AfterScrub deferred. They race with the scrubber's report.
func (s *Server) releaseAfterScrub() {
	for _, do := range s.waitingForScrub {
		s.Later(2*s.ShellDelay(), "snapshot-done", do)
	}
	s.waitingForScrub = nil
}

// SlowDisk slows the server's disk down for the duration of f.
func (s *Server) SlowDisk(f plan.Fault) {
	s.slowDiskFaults++
	s.cluster.After(time.Duration(f.For), "relief", f.ID, func() { s.slowDiskFaults = max(0, s.slowDiskFaults-1) })
}

// ArmTornSave makes the server crash in the middle of its current or next save.
func (s *Server) ArmTornSave(f plan.Fault) {
	s.armedFaults.tear = append(s.armedFaults.tear, f)
	s.tearInFlightSave()
}

// ArmSyncError makes the sync of the server's next save fail.
func (s *Server) ArmSyncError(f plan.Fault) {
	s.armedFaults.sync = append(s.armedFaults.sync, f)
}

// FailPurges makes the server's purges fail for the duration of f.
func (s *Server) FailPurges(f plan.Fault) {
	s.purgesFailUntil = max(s.purgesFailUntil, s.cluster.now+time.Duration(f.For))
}

// HasSlowDisk reports whether a slow-disk fault is active.
func (s *Server) HasSlowDisk() bool { return s.slowDiskFaults > 0 }

// SavesSlowly reports whether a save has been in flight for more than a second.
func (s *Server) SavesSlowly() bool {
	return s.Disk.InFlight != nil && s.cluster.now-s.SaveAt > time.Second
}
