package world

import (
	"errors"
	"slices"
	"time"

	"parley/core/replica"
	"parley/sim/internal/coverage"
	"parley/sim/internal/disk"
	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// What a server has to do with its disk: it saves, reads, waits for it when it stalls, and ends when
// it fails. What an answer of the disk comes to is for core/replica to say, here as in a real shell.

// dangers are faults that have been aimed at a server and wait for their moment.
type dangers struct {
	sync []plan.Fault // the next save's sync fails
	tear []plan.Fault // the life ends in the middle of the next save
}

func (s *Server) save(save *replica.Save) {
	w := s.w
	if err := s.Disk.Begin(save); err != nil {
		s.later(0, "saved", func() { s.saved(save, replica.Saved{}, err, 0) })
		return
	}
	s.saves++
	s.SaveAt = w.now
	w.stats.Saves++
	r := w.dice.Roll(diskPurpose, uint64(s.ID)<<48|s.saves)
	d := r.Between(time.Duration(w.Plan.Knobs.SaveMin), time.Duration(w.Plan.Knobs.SaveMax))
	if (s.slow > 0 && !w.healed) || w.exiles.how[s.ID] == plan.WornDisk {
		d += r.Between(50*time.Millisecond, 700*time.Millisecond)
	}
	if w.exiles.how[s.ID] == plan.WornDisk { // slow enough for a leader to hand over
		d += time.Duration(w.Plan.Knobs.SlowSave)
	}
	d += w.conditions.syncDelay(s.ID, r)
	s.saving = w.nameSave(s, save)
	d = w.saveTime(s, d)
	if d > time.Duration(w.Plan.Knobs.SaveMax) {
		s.trouble(d)
	}
	w.tape.begun(s, save, d)
	ear := r.Between(0, 200*time.Microsecond)
	s.later(d, "saved", func() {
		if s.Stalled > 0 && s.StallAfter == 0 {
			s.later(replica.LimitOf(save)-d, "overdue", func() { s.overdue(save) })
		}
		finish := func() { s.unstalled(func() { s.finish(save, ear) }) }
		if save.Install != nil {
			s.afterScrub(finish)
		} else {
			finish()
		}
	})
	if len(s.dangers.tear) > 0 {
		s.later(d/2, "tear", s.tear)
	}
}

// overdue ends the life if a save has not come back, as the versions do that know no stalls.
func (s *Server) overdue(save *replica.Save) {
	if s.Disk.InFlight == save {
		s.w.Mark(coverage.SaveOverdue, s.Name)
		s.die(replica.SaveOverdue(save))
	}
}

// finish is the moment at which the disk has done a save, or has not.
func (s *Server) finish(save *replica.Save, ear time.Duration) {
	if n := len(s.dangers.sync); n > 0 {
		f := s.dangers.sync[0]
		s.dangers.sync = s.dangers.sync[1:]
		s.failSync(save, f)
		return
	}
	saved, err := s.Disk.Finish()
	s.saved(save, saved, err, ear)
}

func (s *Server) saved(save *replica.Save, saved replica.Saved, err error, ear time.Duration) {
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
		s.untold = true
		s.w.Mark(coverage.SaveUntold, s.Name)
	}
	in, stop := replica.SaveAnswer(save, saved, err)
	// The crash that hits between the disk's word and the machine's ear is a case of its own.
	s.answered(in, stop, ear, "stored")
}

// answered takes what an answer of the disk came to.
func (s *Server) answered(in replica.Input, stop *replica.Stop, d time.Duration, name string) {
	if stop != nil {
		s.die(stop)
		return
	}
	if in != nil {
		s.later(d, name, func() {
			s.untold = s.untold && name != "stored"
			s.take(in)
		})
	}
}

func (s *Server) fetch(f replica.Fetch) {
	s.unstalled(func() {
		rows, err := s.Disk.Rows(f.Ranges)
		in, stop := replica.FetchAnswer(&f, rows, err)
		s.answered(in, stop, s.readDelay(), "fetched")
	})
}

// scrub reads again what is there.
func (s *Server) scrub(n int) {
	s.unstalled(func() {
		found, err := s.Disk.Scrub(n)
		s.w.MarkIf(found.Verdict != replica.Clean, coverage.RotScrubbed, s.Name)
		s.scrubbed()
		in, stop := replica.ScrubAnswer(found, err)
		s.answered(in, stop, s.readDelay(), "scrubbed")
	})
}

// readDelay is how long the disk takes to answer what is not a save.
func (s *Server) readDelay() time.Duration {
	d := s.shellDelay()
	if s.slow > 0 {
		d *= 100
		s.trouble(d)
	} else if c := s.w.crowd; c != nil && c.slowReads {
		d *= 10
		s.trouble(d)
	}
	return d
}

// unstalled does something now, or when the disk of this life moves again.
func (s *Server) unstalled(do func()) {
	if s.Stalled == 0 {
		do()
		return
	}
	life := s.Life
	s.held = append(s.held, func() {
		if s.Up && s.Life == life {
			do()
		}
	})
}

// stall lets nothing finish that the disk is asked for, for a while.
func (s *Server) stall(f plan.Fault) {
	w := s.w
	led := s.Up && w.leader() == s
	s.Stalled++
	w.After(time.Duration(f.For), "relief", f.ID, func() {
		if l := w.leader(); led && l != nil && l != s {
			w.Mark(coverage.StallOutlasted, s.Name)
		}
		s.flow()
	})
}

// flow is the end of one stall.
func (s *Server) flow() {
	if s.Stalled--; s.Stalled > 0 {
		return
	}
	s.Stalled = 0
	s.trouble(0)
	held := s.held
	s.held = nil
	for _, do := range held {
		do()
	}
}

// failSync ends the save in flight and this life. Arg says what is left: 0 nothing, 1 and 2 what was
// written, 3 the same until the power fails, which it does before the next start.
func (s *Server) failSync(save *replica.Save, f plan.Fault) {
	err := s.Disk.FailSync(f.Arg%4 != 0)
	s.saved(save, replica.Saved{}, err, 0)
	if f.Arg%4 == 3 && !s.Up {
		s.losePower()
	}
}

// losePower takes from the disk what is not durable.
func (s *Server) losePower() {
	s.w.MarkIf(s.Disk.LosePower(), coverage.VisibleLost, s.Name)
	s.w.MarkIf(s.Files.LosePower(), unsyncedCopyLost, s.Name)
}

// tear ends the life in the middle of the save that is in flight, if one is.
func (s *Server) tear() {
	if s.Disk.InFlight == nil || len(s.dangers.tear) == 0 {
		return
	}
	f := s.dangers.tear[0]
	s.dangers.tear = s.dangers.tear[1:]
	s.Disk.Tear()
	s.w.kill(s, time.Duration(f.For))
}

// die ends a life as the process does whose store has failed. It is started again later.
func (s *Server) die(stop *replica.Stop) {
	w := s.w
	w.say(tape.Node(s.ID), "stops: %v", stop)
	s.shuts()
	switch {
	case disk.IsDamage(stop):
		s.stopFor(stop.Error())
	case replica.EndingOf(stop) != replica.StayOff:
		w.kill(s, s.pause(stop, w.now-s.born))
	case s.Stalled > 0:
		w.kill(s, w.dice.Roll(lifePurpose, uint64(s.ID)<<16|uint64(s.Life)).Between(20*time.Millisecond, time.Second))
	default:
		w.fail("disk", "n%d: %v", s.ID, stop)
	}
}

// open opens the store, or says why this is no moment for it.
func (s *Server) open() (replica.Recovered, bool) {
	w := s.w
	d := s.Disk
	torn := d.Torn
	hidden := d.Unsynced != nil
	damaged := d.Condemned || len(d.Scars) > 0
	err := d.Reopen()
	var rec replica.Recovered
	if err == nil {
		rec, err = d.Recover()
	}
	if err == nil {
		w.MarkIf(torn, coverage.TornDropped, s.Name)
		w.MarkIf(hidden, coverage.VisibleNotDurable, s.Name)
		w.Checks.Opened(&s.Server, &rec, damaged)
		return rec, true
	}
	var t disk.Trouble
	switch {
	case disk.IsDamage(err):
		w.Mark(coverage.RefusedDamaged, s.Name)
		s.halt(err.Error())
	case replica.EndingOf(err) != replica.StayOff:
		known := errors.As(err, &t)
		w.MarkIf(t.Kind == plan.NoSpace, coverage.RefusedForSpace, s.Name)
		w.MarkIf(t.Kind == plan.ReadError, coverage.RefusedUnreadable, s.Name)
		w.MarkIf(t.Kind == plan.NoFiles, coverage.RefusedForFiles, s.Name)
		w.MarkIf(!known, coverage.DamageUnconfirmed, s.Name)
		w.After(s.pause(err, 0), "restart", uint64(s.ID), func() {
			if !s.Up {
				s.start()
			}
		})
	default:
		w.fail("disk", "open n%d: %v", s.ID, err)
	}
	return rec, false
}

// personComes is how long it takes until a person looks at a server that has given up, and starts it again.
const personComes = 20 * time.Second

// pause is how long a server stays down whose disk has ended a life: core says when the next one is worth trying, here
// as in a real shell.
func (s *Server) pause(err error, took time.Duration) time.Duration {
	pause, again := s.restarts.Next(err, took)
	if !again {
		s.w.Mark(coverage.PersonCame, s.Name)
		pause = personComes
		s.restarts = replica.Restarts{}
	}
	return pause
}

// stopFor ends a life for damage that it came upon. The next start will find it, too, and know what to do,
// unless it is the head that is damaged.
func (s *Server) stopFor(why string) {
	w := s.w
	if s.upgradeIfTooOld() {
		return
	}
	if s.Disk.RowDamage() == "" && s.Disk.LogIsReadable() {
		s.halt(why)
		return
	}
	if w.Checks.Halting(&s.Server, why) {
		w.Mark(coverage.StoppedForDamage, s.Name)
		w.kill(s, w.dice.Roll(lifePurpose, uint64(s.ID)<<16|uint64(s.Life)).Between(20*time.Millisecond, time.Second))
	}
}

// halt ends a replica until a person has looked at it, which nobody does in a run. That is right only
// where the atlas lists damage.
func (s *Server) halt(why string) {
	w := s.w
	if !w.Checks.Halting(&s.Server, why) {
		return
	}
	if w.atlas.repairable(s) {
		w.fail("repair", "n%d stops for good, and the others could repair all that is damaged: %s", s.ID, why)
	}
	w.say(tape.Node(s.ID), "halts: %s", why)
	w.Mark(coverage.HaltedForDamage, s.Name)
	s.Halted = why
	s.crash()
}

// mendDisk ends the troubles of a disk. Damage stays.
func (s *Server) mendDisk() {
	s.scrubbed()
	s.Disk.Trouble = disk.Troubles{}
	s.dangers = dangers{}
	s.slow = 0
	s.restarts = replica.Restarts{}
	if s.Stalled > 0 {
		s.Stalled = 1
		s.flow()
	}
}

// What a server's shell says of the room on its disk. It looks now and then, so the disk may be full
// before the machine has heard that it is filling up.

const (
	softSpace = 24 << 10 // bytes, as replica.Config has them: a save takes some hundred
	hardSpace = 8 << 10
	ballast   = softSpace
)

func (s *Server) space() replica.Disk {
	return replica.Disk{Free: s.Disk.Trouble.Free() - s.released, Ballast: ballast - s.released, Released: s.released}
}

// releaseBallast gives up half of the ballast if the last step has asked for it. The machine hears of
// that at the next look.
func (s *Server) releaseBallast() {
	if s.released < ballast && slices.Contains(s.Out.Notes, replica.Note{Kind: replica.BallastWanted}) {
		s.released += ballast / 2
		s.Disk.Trouble.Room += ballast / 2
	}
}

// fill leaves a disk with so much room, and those who write to it with no more for a while.
func (w *World) fill(f plan.Fault) {
	s := w.serverOf(f)
	t := &s.Disk.Trouble
	t.Full++
	t.Room = int(min(f.Arg, 1<<30))
	w.After(time.Duration(f.For), "relief", f.ID, func() { t.Full = max(0, t.Full-1) })
	if !s.looking {
		s.looking = true
		s.released = 0
		s.lookLater()
	}
}

func (s *Server) lookLater() {
	s.looks++
	pause := s.w.dice.Roll(diskPurpose, 3<<62|uint64(s.ID)<<48|s.looks).Between(time.Millisecond, 300*time.Millisecond)
	s.w.After(pause, "look", uint64(s.ID), func() {
		if s.looking = s.Disk.Trouble.Full > 0; s.looking {
			s.lookLater()
		}
		if s.Up {
			s.take(s.space())
		}
	})
}

// shuts closes the store of a server that ends in order, as a real one does, also after a failure.
func (s *Server) shuts() {
	closed := s.w.Checks.Closing(&s.Server)
	_ = s.Disk.Close() // says what is known: why it is poisoned
	closed()
}
