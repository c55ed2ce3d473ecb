package sim

import (
	"math/bits"
	"time"
)

// What happens to disks. The first ones are over after a while; damage stays.
const (
	SlowDisk   FaultKind = "slow-disk"   // a replica's saves take very long
	Stall      FaultKind = "stall"       // nothing that a disk is asked for finishes, while packets flow
	TornSave   FaultKind = "torn-save"   // a replica dies in the middle of a save
	FsyncError FaultKind = "fsync-error" // a save fails, with unknown outcome
	NoSpace    FaultKind = "no-space"    // a disk has only so many bytes left
	ReadError  FaultKind = "read-error"  // a disk cannot be read
	Rot        FaultKind = "rot"         // something changes, goes, or lands elsewhere: see rots
	Wipe       FaultKind = "wipe"        // a directory is empty
	BadExport  FaultKind = "bad-export"  // a snapshot is not what was read from the disk
	LostRow    FaultKind = "lost-row"    // a row is gone, and nothing is where it was
	WrongRow   FaultKind = "wrong-row"   // a replica writes another row than the others, and nothing shows
	BadStart   FaultKind = "bad-start"   // all replicas die, and disks cannot be read while they start
	NoFiles    FaultKind = "no-files"    // a replica starts while no file can be opened
	LostSuffix FaultKind = "lost-suffix" // the last saves, though acknowledged, are gone
	OldImage   FaultKind = "old-image"   // a directory is what it was some time ago
	Clone      FaultKind = "clone"       // a directory is a copy of another server's
)

func diskFaults() []family {
	return []family{
		{kind: SlowDisk, aim: aServer, strike: func(w *world, f Fault) {
			s := w.serverOf(f)
			s.slow++
			w.after(time.Duration(f.For), "relief", f.ID, func() { s.slow = max(0, s.slow-1) })
		}},
		{kind: Stall, aim: aServerForLong, strike: func(w *world, f Fault) { w.serverOf(f).stall(f) }},
		{kind: TornSave, aim: aServer, strike: func(w *world, f Fault) {
			s := w.serverOf(f)
			s.dangers.tear = append(s.dangers.tear, f)
			s.tear()
		}},
		{kind: FsyncError, aim: aServerWith(4), strike: func(w *world, f Fault) {
			s := w.serverOf(f)
			s.dangers.sync = append(s.dangers.sync, f)
		}},
		{kind: NoSpace, aim: aServerWith(2 * softSpace), strike: (*world).fill},
		{kind: ReadError, aim: aServerWith(256), lasting: 1, strike: func(w *world, f Fault) { w.failReads(w.serverOf(f), f) }},
		{kind: BadExport, aim: aServer, strike: func(w *world, f Fault) { w.serverOf(f).disk.trouble.spoiled = true }},
		{kind: Rot, aim: aServerWith(len(rots()) * 2), chance: damageChance, damage: true, strike: (*world).rot},
		{kind: Wipe, aim: aServer, chance: damageChance, damage: true, strike: (*world).wipe},
		{kind: WrongRow, aim: aServer, chance: damageChance, damage: true, strike: (*world).goAstray},
		{kind: LostRow, aim: aServer, chance: damageChance, damage: true, strike: func(w *world, f Fault) {
			s := w.serverOf(f)
			if !w.mayDamage(s) {
				return
			}
			w.kill(s, time.Duration(f.For))
			loseRow(s.disk, w.dice.roll(diceDisk, 1<<63|f.ID))
		}},
		{kind: LostSuffix, aim: aServer, byHand: true, strike: func(w *world, f Fault) { w.goBack(f, false) }},
		{kind: OldImage, aim: aServerTold, longest: 5 * time.Second, chance: damageChance, damage: true,
			strike: func(w *world, f Fault) { w.goBack(f, true) }},
		{kind: Clone, aim: aServer, chance: damageChance, damage: true, strike: func(w *world, f Fault) {
			if s := w.serverOf(f); w.mayDamage(s) {
				w.kill(s, time.Duration(f.For))
				s.disk.foreign = w.servers[int(s.id)%len(w.servers)].id
			}
		}},
		{kind: BadStart, aim: func(r *roll, _ *Plan, f *Fault) { f.Arg = r.next() }, strike: func(w *world, f Fault) {
			arg := f.Arg
			for _, s := range w.servers {
				w.kill(s, 50*time.Millisecond)
				if f.Arg = bits.RotateLeft64(arg, 8*int(s.id)); f.Arg%4 != 0 {
					w.failReads(s, f)
				}
			}
		}},
		{kind: NoFiles, aim: aServer, strike: func(w *world, f Fault) {
			s := w.serverOf(f)
			s.disk.trouble.noFiles++
			w.after(time.Duration(f.For), "relief", f.ID, func() { s.disk.trouble.noFiles = max(0, s.disk.trouble.noFiles-1) })
			w.kill(s, 50*time.Millisecond)
		}},
	}
}

// failReads lets reads fail for a while. Arg says what a store is told meanwhile.
func (w *world) failReads(s *server, f Fault) {
	t := &s.disk.trouble
	t.failing, t.answers = t.failing+1, uint8(f.Arg)
	w.after(time.Duration(f.For), "relief", f.ID, func() { t.failing = max(0, t.failing-1) })
}

// damageChance is how many seeds in a million have a kind of damage: a replica that halts for it is
// missing for the rest of the run.
const damageChance = 150_000

// aServerForLong is long enough for a successor, and now and then for the patience with a disk to end.
func aServerForLong(r *roll, p *Plan, f *Fault) {
	aServer(r, p, f)
	f.For = Span(r.between(300*time.Millisecond, 6*time.Second))
	if r.ppm(100_000) {
		f.For *= 6
	}
}

// aServerTold is one whose peers know that it has lived since.
func aServerTold(r *roll, p *Plan, f *Fault) {
	aServer(r, p, f)
	f.Arg = uint64(1 + r.upTo(3))
}

func aServerWith(n int) func(*roll, *Plan, *Fault) {
	return func(r *roll, p *Plan, f *Fault) {
		aServer(r, p, f)
		f.Arg = uint64(r.upTo(n))
	}
}

// rot lets something on a disk go bad: Arg says what, and whether while the replica runs (even) or
// while it is down.
func (w *world) rot(f Fault) {
	s, kinds := w.serverOf(f), rots()
	kind := kinds[f.Arg/2%uint64(len(kinds))]
	if !w.mayDamage(s) {
		return
	}
	if f.Arg%2 == 1 {
		w.kill(s, time.Duration(f.For))
	}
	if kind.spoil(s.disk, w.dice.roll(diceDisk, 1<<63|f.ID)) {
		w.say(node(s.id), "%s", kind.name)
	}
}

func (w *world) wipe(f Fault) {
	if s := w.serverOf(f); w.mayDamage(s) {
		w.kill(s, time.Duration(f.For))
		s.disk.wiped = true
	}
}

func (w *world) mayDamage(s *server) bool {
	ok := w.atlas.allows(s)
	w.markIf(!ok, DamageForbidden, s.name)
	return ok
}

// goBack takes a picture of a disk now, and puts it back after the time of the fault: all of it, or all
// but the boot number. With an Arg the replica lives on in so many other lives first, and the picture is put back only if
// all others have seen one of them: then the first that it meets stops it. Without, nobody asks the atlas, and it may not
// be survived.
func (w *world) goBack(f Fault, boot bool) {
	s := w.serverOf(f)
	then := s.disk.picture()
	was := s.disk.boot
	for i := range f.Arg {
		w.after(time.Duration(i)*time.Duration(f.For)/4, "lives on", f.ID, func() {
			if !w.healed {
				w.kill(s, 50*time.Millisecond)
			}
		})
	}
	w.after(time.Duration(f.For), "back", f.ID, func() {
		if f.Arg > 0 && (w.healed || s.halted != "" || !w.mayDamage(s) || !w.atlas.wouldTell(s, was)) {
			return
		}
		w.kill(s, 50*time.Millisecond)
		if f.Arg > 0 {
			had := *s.disk.durable()
			s.had = &had
		}
		s.disk.image, s.disk.unsynced = then, nil
		s.rolledBack = true
		if boot {
			s.disk.boot, s.disk.lives = was, s.disk.lives[:was+1]
		}
		w.checks.rolledBack(s)
	})
}
