package fault

import (
	"math/bits"
	"time"

	"parley/sim/internal/cluster"
	"parley/sim/internal/coverage"
	"parley/sim/internal/disk"
	"parley/sim/internal/tape"
	"parley/sim/internal/timing"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// DiskFaults returns the feature that makes disks slow, failing or corrupt.
func DiskFaults() world.Feature {
	return world.Feature{Name: "disk faults", Faults: []world.FaultType{
		{Spec: plan.FaultSpec{Kind: plan.SlowDisk, Aim: AimRandomServer}, Inject: onServer((*cluster.Server).SlowDisk)},
		{Spec: plan.FaultSpec{Kind: plan.Stall, Aim: aimLongStall}, Inject: func(w *world.World, f plan.Fault) {
			w.ServerOf(f).Stall(f)
		}},
		{Spec: plan.FaultSpec{Kind: plan.TornSave, Aim: AimRandomServer}, Inject: onServer((*cluster.Server).ArmTornSave)},
		{Spec: plan.FaultSpec{Kind: plan.FsyncError, Aim: aimServerWithArg(4)}, Inject: onServer((*cluster.Server).ArmSyncError)},
		{Spec: plan.FaultSpec{Kind: plan.NoSpace, Aim: aimServerWithArg(2 * cluster.SoftSpace)},
			Inject: (*world.World).FillDisk},
		{Spec: plan.FaultSpec{Kind: plan.ReadError, Aim: aimServerWithArg(256), Lasting: 1},
			Inject: func(w *world.World, f plan.Fault) {
				failReads(w, w.ServerOf(f), f)
			}},
		{Spec: plan.FaultSpec{Kind: plan.BadExport, Aim: AimRandomServer}, Inject: func(w *world.World, f plan.Fault) {
			w.ServerOf(f).Disk.Trouble.Spoiled = true
		}},
		{Spec: plan.FaultSpec{Kind: plan.Rot, Aim: aimServerWithArg(len(disk.Rots()) * 2), Chance: corruptionChance, Damage: true},
			Inject: corruptDisk},
		{Spec: plan.FaultSpec{Kind: plan.Wipe, Aim: AimRandomServer, Chance: corruptionChance, Damage: true},
			Inject: wipeDisk},
		{Spec: plan.FaultSpec{Kind: plan.WrongRow, Aim: AimRandomServer, Chance: corruptionChance, Damage: true},
			Inject: (*world.World).InjectWrongRow},
		{Spec: plan.FaultSpec{Kind: plan.LostRow, Aim: AimRandomServer, Chance: corruptionChance,
			Damage: true}, Inject: func(w *world.World, f plan.Fault) {
			s := w.ServerOf(f)
			if !w.MayCorrupt(s) {
				return
			}
			w.Kill(s, time.Duration(f.For))
			disk.LoseRow(s.Disk, w.Dice.Roll(cluster.DiskPurpose, 1<<63|f.ID))
		}},
		{Spec: plan.FaultSpec{Kind: plan.LostSuffix, Aim: AimRandomServer, ByHand: true},
			Inject: func(w *world.World, f plan.Fault) {
				injectDiskRollback(w, f, false)
			}},
		{Spec: plan.FaultSpec{Kind: plan.OldImage, Aim: aimRollback, Longest: 5 * time.Second,
			Chance: corruptionChance, Damage: true},
			Inject: func(w *world.World, f plan.Fault) { injectDiskRollback(w, f, true) }},
		{Spec: plan.FaultSpec{Kind: plan.Clone, Aim: AimRandomServer, Chance: corruptionChance,
			Damage: true}, Inject: func(w *world.World, f plan.Fault) {
			if s := w.ServerOf(f); w.MayCorrupt(s) {
				w.Kill(s, time.Duration(f.For))
				s.Disk.Foreign = w.Servers[int(s.ID)%len(w.Servers)].ID
			}
		}},
		{Spec: plan.FaultSpec{Kind: plan.BadStart, Aim: func(r *plan.Roll, _ *plan.Plan, f *plan.Fault) { f.Arg = r.Next() }},
			Inject: func(w *world.World, f plan.Fault) {
				arg := f.Arg
				for _, s := range w.Servers {
					w.Kill(s, 50*time.Millisecond)
					if f.Arg = bits.RotateLeft64(arg, 8*int(s.ID)); f.Arg%4 != 0 {
						failReads(w, s, f)
					}
				}
			}},
		{Spec: plan.FaultSpec{Kind: plan.NoFiles, Aim: AimRandomServer}, Inject: func(w *world.World, f plan.Fault) {
			s := w.ServerOf(f)
			s.Disk.Trouble.NoFiles++
			w.After(time.Duration(f.For), "relief", f.ID, func() {
				s.Disk.Trouble.NoFiles = max(0, s.Disk.Trouble.NoFiles-1)
			})
			w.Kill(s, 50*time.Millisecond)
		}},
	}}
}

// failReads makes a server's disk reads fail for the duration of f. Arg selects the errors that the store sees.
func failReads(w *world.World, s *cluster.Server, f plan.Fault) {
	t := &s.Disk.Trouble
	t.Failing++
	t.Answers = uint8(f.Arg)
	w.After(time.Duration(f.For), "relief", f.ID, func() { t.Failing = max(0, t.Failing-1) })
}

// corruptionChance is the share of seeds, per million, that enable each kind of corruption. It is low because a replica
// that halts is missing for the rest of the run.
const corruptionChance = 150_000

// aimLongStall draws a server and a duration that is long enough to elect a successor, and occasionally to exceed the
// disk timeout.
func aimLongStall(r *plan.Roll, p *plan.Plan, f *plan.Fault) {
	AimRandomServer(r, p, f)
	f.For = plan.Span(r.Between(300*time.Millisecond, 6*time.Second))
	if r.Ppm(100_000) {
		f.For *= 6
	}
}

func aimServerWithArg(n int) func(*plan.Roll, *plan.Plan, *plan.Fault) {
	return func(r *plan.Roll, p *plan.Plan, f *plan.Fault) {
		AimRandomServer(r, p, f)
		f.Arg = uint64(r.UpTo(n))
	}
}

// corruptDisk corrupts data on a server's disk. Arg selects the kind of corruption, and whether the replica is running
// (even) or down (odd).
func corruptDisk(w *world.World, f plan.Fault) {
	s := w.ServerOf(f)
	kinds := disk.Rots()
	kind := kinds[f.Arg/2%uint64(len(kinds))]
	if !w.MayCorrupt(s) {
		return
	}
	if f.Arg%2 == 1 {
		w.Kill(s, time.Duration(f.For))
	}
	if kind.Spoil(s.Disk, w.Dice.Roll(cluster.DiskPurpose, 1<<63|f.ID)) {
		w.Say(tape.Node(s.ID), "%s", kind.Name)
	}
}

func wipeDisk(w *world.World, f plan.Fault) {
	if s := w.ServerOf(f); w.MayCorrupt(s) {
		w.Kill(s, time.Duration(f.For))
		s.Disk.Wiped = true
		s.Files.RollBack(nil)
	}
}

// LyingDisks returns the feature in which a disk acknowledges saves without keeping them. No protocol survives that, so
// it is used only in plans that must fail (canaries), to show that the checkers work.
func LyingDisks() world.Feature {
	return world.Feature{Name: "lying disks", Faults: []world.FaultType{
		{Spec: plan.FaultSpec{Kind: plan.LyingDisk, ByHand: true, Aim: AimRandomServer},
			Inject: func(w *world.World, f plan.Fault) {
				w.ServerOf(f).Disk.DropsSaves = true
			}},
	}}
}

// StallsUnderLoad returns the feature that hangs a leader's disk while commands keep arriving.
func StallsUnderLoad() world.Feature {
	return world.Feature{Name: "stalls under load", Faults: []world.FaultType{
		{Spec: plan.FaultSpec{Kind: plan.StallUnderLoad, Aim: AimAtMark(coverage.CommandProposed, 4), Chance: 250_000, Once: true,
			Shortest: timing.HungDiskLimit + timing.ElectionBase, Longest: timing.HungDiskLimit + time.Second},
			Inject: func(w *world.World, f plan.Fault) {
				s := w.ServerOf(f)
				s.Stall(f)
				w.Load(s, func() bool { return s.Stalled > 0 && !w.Checks.Members().IsSoleVoter(s.ID) })
			}},
	}}
}
