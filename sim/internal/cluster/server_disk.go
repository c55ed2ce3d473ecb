package cluster

import (
	"errors"
	"slices"
	"time"

	"parley/core/replica"
	"parley/core/store"
	"parley/sim/internal/coverage"
	"parley/sim/internal/disk"
	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// This file simulates a server's disk I/O: saves, reads, stalls and failures. As in a real server, core/replica decides
// how each disk result is handled.

func (s *Server) save(save *store.Save) {
	cl := s.cluster
	if err := s.Disk.Begin(save); err != nil {
		s.Later(0, "saved", func() { s.handleSaveResult(save, store.Saved{}, err, 0) })
		return
	}
	s.saves++
	s.SaveAt = cl.now
	cl.Stats.Saves++
	r := cl.Dice.Roll(DiskPurpose, uint64(s.ID)<<48|s.saves)
	d := r.Between(time.Duration(cl.Plan.Knobs.SaveMin), time.Duration(cl.Plan.Knobs.SaveMax))
	if (s.slowDiskFaults > 0 && !cl.healed) || cl.Exiles.how[s.ID] == plan.WornDisk {
		d += r.Between(50*time.Millisecond, 700*time.Millisecond)
	}
	if cl.Exiles.how[s.ID] == plan.WornDisk { // slow enough for a leader to hand over
		d += time.Duration(cl.Plan.Knobs.SlowSave)
	}
	d += cl.Overrides.Conditions.syncDelay(s.ID, r)
	s.saving = cl.saveID(s, save)
	d = cl.saveLatency(s, d)
	if d > time.Duration(cl.Plan.Knobs.SaveMax) {
		s.MarkImpaired(d)
	}
	cl.tape.saveBegun(s, save, d)
	reportDelay := r.Between(0, 200*time.Microsecond)
	s.Later(d, "saved", func() {
		if s.Stalled > 0 && s.StallAfter == 0 {
			s.Later(replica.LimitOf(save)-d, "overdue", func() { s.exitIfSaveOverdue(save) })
		}
		finish := func() { s.WhenDiskReady(func() { s.finishSave(save, reportDelay) }) }
		if save.Install != nil {
			s.AfterScrub(finish)
		} else {
			finish()
		}
	})
	if len(s.armedFaults.tear) > 0 {
		s.Later(d/2, "tear", s.tearInFlightSave)
	}
}

// exitIfSaveOverdue stops the server if a save is still in flight, as versions without StallAfter do.
func (s *Server) exitIfSaveOverdue(save *store.Save) {
	if s.Disk.InFlight == save {
		s.cluster.Mark(coverage.SaveOverdue, s.Name)
		s.exitOnDiskError(replica.SaveOverdue(save))
	}
}

// finishSave completes or fails the disk write that is in progress. The replica learns the result after the given
// delay.
func (s *Server) finishSave(save *store.Save, reportDelay time.Duration) {
	if n := len(s.armedFaults.sync); n > 0 {
		f := s.armedFaults.sync[0]
		s.armedFaults.sync = s.armedFaults.sync[1:]
		s.failSync(save, f)
		return
	}
	saved, err := s.Disk.Finish()
	s.handleSaveResult(save, saved, err, reportDelay)
}

func (s *Server) handleSaveResult(save *store.Save, saved store.Saved, err error, reportDelay time.Duration) {
	if err != nil {
		var t disk.Trouble
		s.cluster.Mark(coverage.SaveFailed, s.Name)
		s.cluster.Checks.SaveFailed(&s.Server, save, err)
		s.cluster.MarkIf(errors.As(err, &t) && t.Kind == plan.NoSpace, coverage.OutOfSpace, s.Name)
	} else {
		s.kept.Saved(save)
		s.cluster.Tape.Tell(tape.Fact{Kind: tape.FactDurable, On: tape.Node(s.ID), N: saved.Seq, M: uint64(s.Disk.Last())})
		s.cluster.Trace.Saved(&saved)
		s.cluster.Checks.Saved(&s.Server, saved)
		s.saveUnreported = true
		s.cluster.Mark(coverage.SaveUnreported, s.Name)
	}
	in, stop := replica.SaveAnswer(save, saved, err)
	// The delay lets a crash occur after the save is durable but before the replica knows it.
	s.deliverDiskResult(in, stop, reportDelay, "stored")
}

// deliverDiskResult handles a disk result: it stops the server if stop is set, and otherwise delivers in after d.
func (s *Server) deliverDiskResult(in replica.Input, stop *replica.Stop, d time.Duration, name string) {
	if stop != nil {
		s.exitOnDiskError(stop)
		return
	}
	if in != nil {
		s.Later(d, name, func() {
			s.saveUnreported = s.saveUnreported && name != "stored"
			s.Take(in)
		})
	}
}

func (s *Server) fetch(f replica.Fetch) {
	s.WhenDiskReady(func() {
		rows, err := s.Disk.Rows(f.Ranges)
		in, stop := replica.FetchAnswer(&f, rows, err)
		s.deliverDiskResult(in, stop, s.readDelay(), "fetched")
	})
}

// scrub rereads stored data to detect corruption.
func (s *Server) scrub(n int) {
	s.WhenDiskReady(func() {
		found, err := s.Disk.Scrub(n)
		s.cluster.MarkIf(found.Verdict != store.Clean, coverage.RotScrubbed, s.Name)
		s.releaseAfterScrub()
		in, stop := replica.ScrubAnswer(found, err)
		s.deliverDiskResult(in, stop, s.readDelay(), "scrubbed")
	})
}

// readDelay returns the latency of a disk operation other than a save.
func (s *Server) readDelay() time.Duration {
	d := s.ShellDelay()
	if s.slowDiskFaults > 0 {
		d *= 100
		s.MarkImpaired(d)
	} else if s.cluster.Overrides.SlowReads {
		d *= 10
		s.MarkImpaired(d)
	}
	return d
}

// WhenDiskReady calls do now, or when the disk stall ends. The call is dropped if the server crashes first.
func (s *Server) WhenDiskReady(do func()) {
	if s.Stalled == 0 {
		do()
		return
	}
	life := s.Life
	s.stalledDiskOps = append(s.stalledDiskOps, func() {
		if s.Up && s.Life == life {
			do()
		}
	})
}

// exitOnDiskError stops a server whose store has failed, as the real process would. It is restarted later.
func (s *Server) exitOnDiskError(stop *replica.Stop) {
	cl := s.cluster
	cl.Say(tape.Node(s.ID), "stops: %v", stop)
	s.closeStore()
	switch {
	case disk.IsCorruption(stop) && s.Status.Mending != "" && len(s.Disk.Scars) == s.corruptionsAtOpen:
		cl.Fail("repair", "n%d repaired its log with a save that needs data which it knew to be corrupt: %v", s.ID, stop)
	case disk.IsCorruption(stop):
		s.stopForCorruption(stop.Error())
	case store.EndingOf(stop) != store.StayOff:
		cl.Kill(s, s.restartDelay(stop, cl.now-s.startedAt))
	case s.Stalled > 0:
		cl.Kill(s, cl.Dice.Roll(LifePurpose, uint64(s.ID)<<16|uint64(s.Life)).Between(20*time.Millisecond, time.Second))
	default:
		cl.Fail("disk", "n%d: %v", s.ID, stop)
	}
}

// openStore opens and recovers the store, and reports whether it succeeded. On failure, it halts the server or
// schedules a retry.
func (s *Server) openStore() (store.Recovered, bool) {
	cl := s.cluster
	d := s.Disk
	torn := d.Torn
	hidden := d.Unsynced != nil
	damaged := d.Condemned || len(d.Scars) > 0
	err := d.Reopen()
	var rec store.Recovered
	if err == nil {
		rec, err = d.Recover()
	}
	if err == nil {
		cl.MarkIf(torn, coverage.TornDropped, s.Name)
		cl.MarkIf(hidden, coverage.VisibleNotDurable, s.Name)
		cl.Checks.StoreOpened(&s.Server, &rec, damaged)
		s.corruptionsAtOpen = len(d.Scars)
		return rec, true
	}
	var t disk.Trouble
	switch {
	case disk.IsCorruption(err):
		cl.Mark(coverage.RefusedDamaged, s.Name)
		s.halt(err.Error())
	case store.EndingOf(err) != store.StayOff:
		known := errors.As(err, &t)
		cl.MarkIf(t.Kind == plan.NoSpace, coverage.RefusedForSpace, s.Name)
		cl.MarkIf(t.Kind == plan.ReadError, coverage.RefusedUnreadable, s.Name)
		cl.MarkIf(t.Kind == plan.NoFiles, coverage.RefusedForFiles, s.Name)
		cl.MarkIf(!known, coverage.DamageUnconfirmed, s.Name)
		cl.After(s.restartDelay(err, 0), "restart", uint64(s.ID), func() {
			if !s.Up {
				s.Start()
			}
		})
	default:
		cl.Fail("disk", "n%d cannot open its store: %v", s.ID, err)
	}
	return rec, false
}

// operatorRestartDelay is how long an operator takes to restart a server that has given up.
const operatorRestartDelay = 20 * time.Second

// restartDelay returns how long a server stays down after a disk error. As in a real server, core decides the backoff.
func (s *Server) restartDelay(err error, took time.Duration) time.Duration {
	pause, again := s.restarts.Next(err, took)
	if !again {
		s.cluster.Mark(coverage.OperatorInspectedDisk, s.Name)
		pause = operatorRestartDelay
		s.restarts = store.RestartBackoff{}
	}
	return pause
}

// stopForCorruption stops a server that has encountered corruption. The next start detects and repairs it, unless the
// store's header is corrupt.
func (s *Server) stopForCorruption(why string) {
	cl := s.cluster
	if s.upgradeIfTooOld() {
		return
	}
	if s.Disk.RowDamage() == "" && s.Disk.LogIsReadable() {
		s.halt(why)
		return
	}
	if cl.Checks.ReplicaHalting(&s.Server, why) {
		cl.Mark(coverage.StoppedForDamage, s.Name)
		cl.Kill(s, cl.Dice.Roll(LifePurpose, uint64(s.ID)<<16|uint64(s.Life)).Between(20*time.Millisecond, time.Second))
	}
}

// halt stops a replica until an operator intervenes, which never happens in a run. Halting is correct only for known,
// injected corruption.
func (s *Server) halt(why string) {
	cl := s.cluster
	if !cl.Checks.ReplicaHalting(&s.Server, why) {
		return
	}
	if cl.Atlas.repairable(s) {
		cl.Fail("repair", "n%d halted permanently, although its peers could repair all its corrupt data: %s", s.ID, why)
	}
	cl.Say(tape.Node(s.ID), "halts: %s", why)
	cl.Mark(coverage.HaltedForDamage, s.Name)
	s.Halted = why
	s.Crash()
}

// The following code simulates free-space monitoring. The server polls periodically, so the disk may be full before the
// replica learns that it is filling.

// Thresholds of free disk space.
const (
	SoftSpace = 24 << 10 // in bytes, as in replica.Config; a save takes a few hundred
	HardSpace = 8 << 10
	ballast   = SoftSpace
)

// FreeSpaceReport returns the input that tells the replica how much disk space is free.
func (s *Server) FreeSpaceReport() replica.Disk {
	return replica.Disk{Free: s.Disk.Trouble.Free() - s.releasedBallast, Ballast: ballast - s.releasedBallast,
		Released: s.releasedBallast}
}

// releaseBallast frees half of the server's reserved disk space (the ballast) if the last step requested it. The
// replica sees the space at the next poll.
func (s *Server) releaseBallast() {
	if s.releasedBallast < ballast && slices.Contains(s.Out.Notes, replica.Note{Kind: replica.BallastWanted}) {
		s.releasedBallast += ballast / 2
		s.Disk.Trouble.Room += ballast / 2
	}
}

// FillDisk limits a disk to f.Arg bytes of free space for the duration of f.
func (cl *Cluster) FillDisk(f plan.Fault) {
	s := cl.ServerOf(f)
	t := &s.Disk.Trouble
	t.Full++
	t.Room = int(min(f.Arg, 1<<30))
	cl.After(time.Duration(f.For), "relief", f.ID, func() { t.Full = max(0, t.Full-1) })
	if !s.monitorsSpace {
		s.monitorsSpace = true
		s.releasedBallast = 0
		s.scheduleSpacePoll()
	}
}

func (s *Server) scheduleSpacePoll() {
	s.spacePolls++
	pause := s.cluster.Dice.Roll(DiskPurpose, 3<<62|uint64(s.ID)<<48|s.spacePolls).Between(time.Millisecond, 300*time.Millisecond)
	s.cluster.After(pause, "look", uint64(s.ID), func() {
		if s.monitorsSpace = s.Disk.Trouble.Full > 0; s.monitorsSpace {
			s.scheduleSpacePoll()
		}
		if s.Up {
			s.Take(s.FreeSpaceReport())
		}
	})
}

// closeStore closes the store on an orderly exit. Like a real server, it does so even after a failure.
func (s *Server) closeStore() {
	closed := s.cluster.Checks.StoreClosing(&s.Server)
	_ = s.Disk.Close() // the only possible error is the known one that poisoned the store
	closed()
}

// Coverage points of a server's disk.
const (
	PurgeBegun       plan.Mark = "purge begun"
	PurgeFailed      plan.Mark = "purge failed"
	UnsyncedCopyLost plan.Mark = "power cut undoes a change in a folder of files"
)

// startPurge starts the purge that a step requested, if any. It runs in the background and takes as long as several
// reads.
func (s *Server) startPurge(out *replica.Output) {
	cl := s.cluster
	s.Disk.Freed.Kept = cl.Plan.HasErasure()
	if out.Purge == nil {
		return
	}
	answer := replica.Purged{Through: out.Purge.Through}
	end, err := s.Disk.BeginPurge(answer.Through)
	if err != nil {
		cl.Fail("disk", "n%d: %v", s.ID, err)
		return
	}
	cl.Mark(PurgeBegun, s.Name)
	s.Later(10*s.readDelay(), "purge", func() {
		s.WhenDiskReady(func() {
			if cl.now < s.purgesFailUntil && !cl.healed {
				answer.Why = "the database is busy"
			} else if err := end(); err != nil {
				answer.Why = err.Error()
			}
			cl.MarkIf(answer.Why != "", PurgeFailed, s.Name)
			s.Later(s.readDelay(), "purged", func() { s.Take(answer) })
		})
	})
}

// RetainLogs simulates a continuous backup that is stuck on every running server, or that has been turned off. The
// "limits" and "erasure" checkers verify that replica.RetainLog defeats neither the limit on the log nor a purge.
func (cl *Cluster) RetainLogs(isOn bool) {
	for _, s := range cl.Servers {
		if !s.Up {
			continue
		}
		var request replica.RetainLog
		if isOn {
			request.After, _, _, _ = s.Machine.Progress()
		}
		s.Take(request)
	}
}

// Saves returns the number of saves that the server has begun.
func (s *Server) Saves() uint64 { return s.saves }
