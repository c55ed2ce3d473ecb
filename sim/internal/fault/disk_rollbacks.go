package fault

import (
	"time"

	"parley/sim/internal/world"
	"parley/sim/plan"
)

// ServerRollbacks returns the feature that combines a disk rollback with lagging and slow peers.
func ServerRollbacks() world.Feature {
	return world.Feature{Name: "server rollbacks", Mix: addRollback}
}

// addRollback adds a disk rollback to one plan in six. A minority misses the writes that the rollback undoes, and
// another server may be slow or absent when the rolled-back one starts. In half of these plans the minority does not
// restart, so that only the rolled-back server asks its peers for their logs before rejoining.
func addRollback(p *plan.Plan, r *plan.Roll) {
	if p.Voters < 3 || r.UpTo(6) > 0 {
		return
	}
	add := func(kind plan.FaultKind, on plan.Target, from, to time.Duration) {
		id := uint64(0)
		for _, f := range p.Faults {
			id = max(id, f.ID)
		}
		p.Faults = append(p.Faults,
			plan.Fault{ID: id + 1, Kind: kind, On: on, At: plan.Span(from), For: plan.Span(to - from)})
	}
	end := time.Duration(p.Chaos) * 3 / 4
	copied := r.Between(0, end)
	restored := copied + r.Between(50*time.Millisecond, max(100*time.Millisecond, (end-copied)>>r.UpTo(4)))
	victim := plan.Fault{On: plan.TheLeader}
	if r.UpTo(3) == 0 {
		aimServerOrRole(r, p, &victim)
	}
	add(plan.OldImage, victim.On, copied, restored)
	lag := []plan.FaultKind{plan.Crash, plan.Crash, plan.Isolate, plan.Pause}[r.UpTo(4)]
	for range (p.Voters - 1) / 2 {
		add(lag, plan.TheFollower, copied, restored+r.Between(0, 200*time.Millisecond))
	}
	trouble := []plan.FaultKind{plan.Pause, plan.Pause, plan.Stall, plan.Isolate, plan.SlowDisk, plan.Crash}
	kind := trouble[r.UpTo(len(trouble))]
	add(kind, plan.TheFollower, restored-time.Millisecond, restored+r.Between(0, 3*time.Second))
}

// aimRollback targets any server. Half of the time, the server restarts between the snapshot and the rollback.
func aimRollback(r *plan.Roll, p *plan.Plan, f *plan.Fault) {
	aimServerOrRole(r, p, f)
	f.Arg = uint64(max(0, r.UpTo(6)-2))
}

// injectDiskRollback takes a snapshot of a disk now and restores it when the fault ends. The server restarts f.Arg
// times in between. Unless whole is set, the records of the server's own starts and of its peers are not restored.
func injectDiskRollback(w *world.World, f plan.Fault, whole bool) {
	s := w.ServerOf(f)
	rollBack := s.SnapshotDisk(whole)
	for i := range f.Arg {
		w.After(time.Duration(i)*time.Duration(f.For)/4, "lives on", f.ID, func() {
			if !w.Healed() {
				w.Kill(s, 50*time.Millisecond)
			}
		})
	}
	w.After(time.Duration(f.For), "back", f.ID, func() {
		generated := f.Arg > 0 || w.Plan.Knobs.SurveyWait != 0 // a handwritten plan may damage a majority
		if generated && (w.Healed() || s.Halted != "" || !w.MayCorrupt(s)) {
			return
		}
		rollBack()
	})
}
