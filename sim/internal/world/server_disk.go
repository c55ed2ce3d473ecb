package world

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

// armedDiskFaults holds the faults that are waiting for a server's next save.
type armedDiskFaults struct {
	sync []plan.Fault // the next save's sync fails
	tear []plan.Fault // the server crashes in the middle of the next save
}

func (s *Server) save(save *store.Save) {
	w := s.w
	if err := s.Disk.Begin(save); err != nil {
		s.later(0, "saved", func() { s.handleSaveResult(save, store.Saved{}, err, 0) })
		return
	}
	s.saves++
	s.SaveAt = w.now
	w.stats.Saves++
	r := w.dice.Roll(diskPurpose, uint64(s.ID)<<48|s.saves)
	d := r.Between(time.Duration(w.Plan.Knobs.SaveMin), time.Duration(w.Plan.Knobs.SaveMax))
	if (s.slowDiskFaults > 0 && !w.healed) || w.exiles.how[s.ID] == plan.WornDisk {
		d += r.Between(50*time.Millisecond, 700*time.Millisecond)
	}
	if w.exiles.how[s.ID] == plan.WornDisk { // slow enough for a leader to hand over
		d += time.Duration(w.Plan.Knobs.SlowSave)
	}
	d += w.conditions.syncDelay(s.ID, r)
	s.saving = w.saveID(s, save)
	d = w.saveTime(s, d)
	if d > time.Duration(w.Plan.Knobs.SaveMax) {
		s.markImpaired(d)
	}
	w.tape.begun(s, save, d)
	ear := r.Between(0, 200*time.Microsecond)
	s.later(d, "saved", func() {
		if s.Stalled > 0 && s.StallAfter == 0 {
			s.later(replica.LimitOf(save)-d, "overdue", func() { s.exitIfSaveOverdue(save) })
		}
		finish := func() { s.whenDiskReady(func() { s.finishSave(save, ear) }) }
		if save.Install != nil {
			s.afterScrub(finish)
		} else {
			finish()
		}
	})
	if len(s.armedFaults.tear) > 0 {
		s.later(d/2, "tear", s.tearInFlightSave)
	}
}

// exitIfSaveOverdue stops the server if a save is still in flight, as versions without StallAfter do.
func (s *Server) exitIfSaveOverdue(save *store.Save) {
	if s.Disk.InFlight == save {
		s.w.Mark(coverage.SaveOverdue, s.Name)
		s.exitOnDiskError(replica.SaveOverdue(save))
	}
}

// finishSave completes or fails the disk write that is in progress. The replica learns the result after the given
// delay.
func (s *Server) finishSave(save *store.Save, ear time.Duration) {
	if n := len(s.armedFaults.sync); n > 0 {
		f := s.armedFaults.sync[0]
		s.armedFaults.sync = s.armedFaults.sync[1:]
		s.failSync(save, f)
		return
	}
	saved, err := s.Disk.Finish()
	s.handleSaveResult(save, saved, err, ear)
}

func (s *Server) handleSaveResult(save *store.Save, saved store.Saved, err error, ear time.Duration) {
	if err != nil {
		var t disk.Trouble
		s.w.Mark(coverage.SaveFailed, s.Name)
		s.w.Checks.SaveFailed(&s.Server, save, err)
		s.w.MarkIf(errors.As(err, &t) && t.Kind == plan.NoSpace, coverage.OutOfSpace, s.Name)
	} else {
		s.kept.Saved(save)
		s.w.tape.Tell(tape.Fact{Kind: tape.FactDurable, On: tape.Node(s.ID), N: saved.Seq, M: uint64(s.Disk.Last())})
		s.w.trace.saved(&saved)
		s.w.Checks.Saved(&s.Server, saved)
		s.saveUnreported = true
		s.w.Mark(coverage.SaveUnreported, s.Name)
	}
	in, stop := replica.SaveAnswer(save, saved, err)
	// The delay lets a crash occur after the save is durable but before the replica knows it.
	s.deliverDiskResult(in, stop, ear, "stored")
}

// deliverDiskResult handles a disk result: it stops the server if stop is set, and otherwise delivers in after d.
func (s *Server) deliverDiskResult(in replica.Input, stop *replica.Stop, d time.Duration, name string) {
	if stop != nil {
		s.exitOnDiskError(stop)
		return
	}
	if in != nil {
		s.later(d, name, func() {
			s.saveUnreported = s.saveUnreported && name != "stored"
			s.take(in)
		})
	}
}

func (s *Server) fetch(f replica.Fetch) {
	s.whenDiskReady(func() {
		rows, err := s.Disk.Rows(f.Ranges)
		in, stop := replica.FetchAnswer(&f, rows, err)
		s.deliverDiskResult(in, stop, s.readDelay(), "fetched")
	})
}

// scrub rereads stored data to detect corruption.
func (s *Server) scrub(n int) {
	s.whenDiskReady(func() {
		found, err := s.Disk.Scrub(n)
		s.w.MarkIf(found.Verdict != store.Clean, coverage.RotScrubbed, s.Name)
		s.releaseAfterScrub()
		in, stop := replica.ScrubAnswer(found, err)
		s.deliverDiskResult(in, stop, s.readDelay(), "scrubbed")
	})
}

// readDelay returns the latency of a disk operation other than a save.
func (s *Server) readDelay() time.Duration {
	d := s.shellDelay()
	if s.slowDiskFaults > 0 {
		d *= 100
		s.markImpaired(d)
	} else if c := s.w.crowd; c != nil && c.slowReads {
		d *= 10
		s.markImpaired(d)
	}
	return d
}

// whenDiskReady calls do now, or when the disk stall ends. The call is dropped if the server crashes first.
func (s *Server) whenDiskReady(do func()) {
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

// stall blocks all disk operations for the duration of f.
func (s *Server) stall(f plan.Fault) {
	w := s.w
	led := s.Up && w.leader() == s
	s.Stalled++
	w.After(time.Duration(f.For), "relief", f.ID, func() {
		if l := w.leader(); led && l != nil && l != s {
			w.Mark(coverage.StallOutlasted, s.Name)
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
	s.markImpaired(0)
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
		s.losePower()
	}
}

// losePower discards all unsynced data.
func (s *Server) losePower() {
	s.w.MarkIf(s.Disk.LosePower(), coverage.VisibleLost, s.Name)
	s.w.MarkIf(s.Files.LosePower(), unsyncedCopyLost, s.Name)
}

// tearInFlightSave crashes the server in the middle of its in-flight save, if there is one and a TornSave fault is armed.
func (s *Server) tearInFlightSave() {
	if s.Disk.InFlight == nil || len(s.armedFaults.tear) == 0 {
		return
	}
	f := s.armedFaults.tear[0]
	s.armedFaults.tear = s.armedFaults.tear[1:]
	s.Disk.CrashMidSave()
	s.w.kill(s, time.Duration(f.For))
}

// exitOnDiskError stops a server whose store has failed, as the real process would. It is restarted later.
func (s *Server) exitOnDiskError(stop *replica.Stop) {
	w := s.w
	w.say(tape.Node(s.ID), "stops: %v", stop)
	s.closeStore()
	switch {
	case disk.IsCorruption(stop) && s.Status.Mending != "" && len(s.Disk.Scars) == s.scarsAtOpen:
		w.fail("repair", "n%d repaired its log with a save that needs data which it knew to be corrupt: %v", s.ID, stop)
	case disk.IsCorruption(stop):
		s.stopForCorruption(stop.Error())
	case store.EndingOf(stop) != store.StayOff:
		w.kill(s, s.restartDelay(stop, w.now-s.startedAt))
	case s.Stalled > 0:
		w.kill(s, w.dice.Roll(lifePurpose, uint64(s.ID)<<16|uint64(s.Life)).Between(20*time.Millisecond, time.Second))
	default:
		w.fail("disk", "n%d: %v", s.ID, stop)
	}
}

// openStore opens and recovers the store, and reports whether it succeeded. On failure, it halts the server or schedules a
// retry.
func (s *Server) openStore() (store.Recovered, bool) {
	w := s.w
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
		w.MarkIf(torn, coverage.TornDropped, s.Name)
		w.MarkIf(hidden, coverage.VisibleNotDurable, s.Name)
		w.Checks.StoreOpened(&s.Server, &rec, damaged)
		s.scarsAtOpen = len(d.Scars)
		return rec, true
	}
	var t disk.Trouble
	switch {
	case disk.IsCorruption(err):
		w.Mark(coverage.RefusedDamaged, s.Name)
		s.halt(err.Error())
	case store.EndingOf(err) != store.StayOff:
		known := errors.As(err, &t)
		w.MarkIf(t.Kind == plan.NoSpace, coverage.RefusedForSpace, s.Name)
		w.MarkIf(t.Kind == plan.ReadError, coverage.RefusedUnreadable, s.Name)
		w.MarkIf(t.Kind == plan.NoFiles, coverage.RefusedForFiles, s.Name)
		w.MarkIf(!known, coverage.DamageUnconfirmed, s.Name)
		w.After(s.restartDelay(err, 0), "restart", uint64(s.ID), func() {
			if !s.Up {
				s.start()
			}
		})
	default:
		w.fail("disk", "n%d cannot open its store: %v", s.ID, err)
	}
	return rec, false
}

// operatorRestartDelay is how long an operator takes to restart a server that has given up.
const operatorRestartDelay = 20 * time.Second

// restartDelay returns how long a server stays down after a disk error. As in a real server, core decides the backoff.
func (s *Server) restartDelay(err error, took time.Duration) time.Duration {
	pause, again := s.restarts.Next(err, took)
	if !again {
		s.w.Mark(coverage.OperatorInspectedDisk, s.Name)
		pause = operatorRestartDelay
		s.restarts = store.RestartBackoff{}
	}
	return pause
}

// stopForCorruption stops a server that has encountered corruption. The next start detects and repairs it, unless the
// store's header is corrupt.
func (s *Server) stopForCorruption(why string) {
	w := s.w
	if s.upgradeIfTooOld() {
		return
	}
	if s.Disk.RowDamage() == "" && s.Disk.LogIsReadable() {
		s.halt(why)
		return
	}
	if w.Checks.ReplicaHalting(&s.Server, why) {
		w.Mark(coverage.StoppedForDamage, s.Name)
		w.kill(s, w.dice.Roll(lifePurpose, uint64(s.ID)<<16|uint64(s.Life)).Between(20*time.Millisecond, time.Second))
	}
}

// halt stops a replica until an operator intervenes, which never happens in a run. Halting is correct only for known,
// injected corruption.
func (s *Server) halt(why string) {
	w := s.w
	if !w.Checks.ReplicaHalting(&s.Server, why) {
		return
	}
	if w.atlas.repairable(s) {
		w.fail("repair", "n%d halted permanently, although its peers could repair all its corrupt data: %s", s.ID, why)
	}
	w.say(tape.Node(s.ID), "halts: %s", why)
	w.Mark(coverage.HaltedForDamage, s.Name)
	s.Halted = why
	s.crash()
}

// clearDiskFaults ends a disk's temporary faults. Corruption remains.
func (s *Server) clearDiskFaults() {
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

// The following code simulates free-space monitoring. The server polls periodically, so the disk may be full before the
// replica learns that it is filling.

const (
	softSpace = 24 << 10 // in bytes, as in replica.Config; a save takes a few hundred
	hardSpace = 8 << 10
	ballast   = softSpace
)

func (s *Server) freeSpaceReport() replica.Disk {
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

// fillDisk limits a disk to f.Arg bytes of free space for the duration of f.
func (w *World) fillDisk(f plan.Fault) {
	s := w.serverOf(f)
	t := &s.Disk.Trouble
	t.Full++
	t.Room = int(min(f.Arg, 1<<30))
	w.After(time.Duration(f.For), "relief", f.ID, func() { t.Full = max(0, t.Full-1) })
	if !s.monitorsSpace {
		s.monitorsSpace = true
		s.releasedBallast = 0
		s.scheduleSpacePoll()
	}
}

func (s *Server) scheduleSpacePoll() {
	s.spacePolls++
	pause := s.w.dice.Roll(diskPurpose, 3<<62|uint64(s.ID)<<48|s.spacePolls).Between(time.Millisecond, 300*time.Millisecond)
	s.w.After(pause, "look", uint64(s.ID), func() {
		if s.monitorsSpace = s.Disk.Trouble.Full > 0; s.monitorsSpace {
			s.scheduleSpacePoll()
		}
		if s.Up {
			s.take(s.freeSpaceReport())
		}
	})
}

// closeStore closes the store on an orderly exit. Like a real server, it does so even after a failure.
func (s *Server) closeStore() {
	closed := s.w.Checks.StoreClosing(&s.Server)
	_ = s.Disk.Close() // the only possible error is the known one that poisoned the store
	closed()
}
