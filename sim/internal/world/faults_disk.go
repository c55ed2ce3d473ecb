package world

import (
	"math/bits"
	"time"

	"parley/sim/internal/coverage"
	"parley/sim/internal/disk"
	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// DiskFaults returns the feature that makes disks slow, failing or corrupt.
func DiskFaults() Feature {
	return Feature{Name: "disk faults", Faults: []FaultType{
		{plan.FaultSpec{Kind: plan.SlowDisk, Aim: aimRandomServer}, func(w *World, f plan.Fault) {
			s := w.serverOf(f)
			s.slowDiskFaults++
			w.After(time.Duration(f.For), "relief", f.ID, func() { s.slowDiskFaults = max(0, s.slowDiskFaults-1) })
		}},
		{plan.FaultSpec{Kind: plan.Stall, Aim: aimLongStall}, func(w *World, f plan.Fault) {
			w.serverOf(f).stall(f)
		}},
		{plan.FaultSpec{Kind: plan.TornSave, Aim: aimRandomServer}, func(w *World, f plan.Fault) {
			s := w.serverOf(f)
			s.armedFaults.tear = append(s.armedFaults.tear, f)
			s.tearInFlightSave()
		}},
		{plan.FaultSpec{Kind: plan.FsyncError, Aim: aimServerWithArg(4)}, func(w *World, f plan.Fault) {
			s := w.serverOf(f)
			s.armedFaults.sync = append(s.armedFaults.sync, f)
		}},
		{plan.FaultSpec{Kind: plan.NoSpace, Aim: aimServerWithArg(2 * softSpace)}, (*World).fillDisk},
		{plan.FaultSpec{Kind: plan.ReadError, Aim: aimServerWithArg(256), Lasting: 1}, func(w *World, f plan.Fault) {
			w.failReads(w.serverOf(f), f)
		}},
		{plan.FaultSpec{Kind: plan.BadExport, Aim: aimRandomServer}, func(w *World, f plan.Fault) {
			w.serverOf(f).Disk.Trouble.Spoiled = true
		}},
		{plan.FaultSpec{Kind: plan.Rot, Aim: aimServerWithArg(len(disk.Rots()) * 2), Chance: damageChance, Damage: true},
			(*World).corruptDisk},
		{plan.FaultSpec{Kind: plan.Wipe, Aim: aimRandomServer, Chance: damageChance, Damage: true}, (*World).wipe},
		{plan.FaultSpec{Kind: plan.WrongRow, Aim: aimRandomServer, Chance: damageChance, Damage: true}, (*World).injectWrongRow},
		{plan.FaultSpec{Kind: plan.LostRow, Aim: aimRandomServer, Chance: damageChance,
			Damage: true}, func(w *World, f plan.Fault) {
			s := w.serverOf(f)
			if !w.mayDamage(s) {
				return
			}
			w.kill(s, time.Duration(f.For))
			disk.LoseRow(s.Disk, w.dice.Roll(diskPurpose, 1<<63|f.ID))
		}},
		{plan.FaultSpec{Kind: plan.LostSuffix, Aim: aimRandomServer, ByHand: true}, func(w *World, f plan.Fault) {
			w.injectDiskRollback(f, false)
		}},
		{plan.FaultSpec{Kind: plan.OldImage, Aim: aimRollback, Longest: 5 * time.Second,
			Chance: damageChance, Damage: true},
			func(w *World, f plan.Fault) { w.injectDiskRollback(f, true) }},
		{plan.FaultSpec{Kind: plan.Clone, Aim: aimRandomServer, Chance: damageChance,
			Damage: true}, func(w *World, f plan.Fault) {
			if s := w.serverOf(f); w.mayDamage(s) {
				w.kill(s, time.Duration(f.For))
				s.Disk.Foreign = w.Servers[int(s.ID)%len(w.Servers)].ID
			}
		}},
		{plan.FaultSpec{Kind: plan.BadStart, Aim: func(r *plan.Roll, _ *plan.Plan, f *plan.Fault) { f.Arg = r.Next() }},
			func(w *World, f plan.Fault) {
				arg := f.Arg
				for _, s := range w.Servers {
					w.kill(s, 50*time.Millisecond)
					if f.Arg = bits.RotateLeft64(arg, 8*int(s.ID)); f.Arg%4 != 0 {
						w.failReads(s, f)
					}
				}
			}},
		{plan.FaultSpec{Kind: plan.NoFiles, Aim: aimRandomServer}, func(w *World, f plan.Fault) {
			s := w.serverOf(f)
			s.Disk.Trouble.NoFiles++
			w.After(time.Duration(f.For), "relief", f.ID, func() {
				s.Disk.Trouble.NoFiles = max(0, s.Disk.Trouble.NoFiles-1)
			})
			w.kill(s, 50*time.Millisecond)
		}},
	}}
}

// failReads makes a server's disk reads fail for the duration of f. Arg selects the errors that the store sees.
func (w *World) failReads(s *Server, f plan.Fault) {
	t := &s.Disk.Trouble
	t.Failing++
	t.Answers = uint8(f.Arg)
	w.After(time.Duration(f.For), "relief", f.ID, func() { t.Failing = max(0, t.Failing-1) })
}

// damageChance is the share of seeds, per million, that enable each kind of corruption. It is low because a replica
// that halts is missing for the rest of the run.
const damageChance = 150_000

// aimLongStall draws a server and a duration that is long enough to elect a successor, and occasionally to exceed the
// disk timeout.
func aimLongStall(r *plan.Roll, p *plan.Plan, f *plan.Fault) {
	aimRandomServer(r, p, f)
	f.For = plan.Span(r.Between(300*time.Millisecond, 6*time.Second))
	if r.Ppm(100_000) {
		f.For *= 6
	}
}

func aimServerWithArg(n int) func(*plan.Roll, *plan.Plan, *plan.Fault) {
	return func(r *plan.Roll, p *plan.Plan, f *plan.Fault) {
		aimRandomServer(r, p, f)
		f.Arg = uint64(r.UpTo(n))
	}
}

// corruptDisk corrupts data on a server's disk. Arg selects the kind of corruption, and whether the replica is running
// (even) or down (odd).
func (w *World) corruptDisk(f plan.Fault) {
	s := w.serverOf(f)
	kinds := disk.Rots()
	kind := kinds[f.Arg/2%uint64(len(kinds))]
	if !w.mayDamage(s) {
		return
	}
	if f.Arg%2 == 1 {
		w.kill(s, time.Duration(f.For))
	}
	if kind.Spoil(s.Disk, w.dice.Roll(diskPurpose, 1<<63|f.ID)) {
		w.say(tape.Node(s.ID), "%s", kind.Name)
	}
}

func (w *World) wipe(f plan.Fault) {
	if s := w.serverOf(f); w.mayDamage(s) {
		w.kill(s, time.Duration(f.For))
		s.Disk.Wiped = true
		s.Files.RollBack(nil)
	}
}

func (w *World) mayDamage(s *Server) bool {
	ok := w.atlas.allows(s)
	w.MarkIf(!ok, coverage.DamageForbidden, s.Name)
	return ok
}

// LyingDisks returns the feature for the fault in canary plans. Generated plans never use it.
func LyingDisks() Feature {
	return Feature{Name: "lying disks", Faults: []FaultType{
		{plan.FaultSpec{Kind: plan.LyingDisk, ByHand: true, Aim: aimRandomServer}, func(w *World, f plan.Fault) {
			w.serverOf(f).Disk.DropsSaves = true
		}},
	}}
}
