package world

import (
	"slices"
	"time"

	"parley/sim/internal/disk"
	"parley/sim/plan"
)

// ExactCrashes returns the feature that crashes a replica at an exact crash point. Generated plans never use it.
func ExactCrashes() Feature {
	return Feature{Name: "exact crashes", Faults: []FaultType{
		{plan.FaultSpec{Kind: plan.Die, Aim: aimServerWithArg(int(plan.RemainsKinds)),
			ByHand: true}, func(w *World, f plan.Fault) {
			if s := w.serverOf(f); s.Up {
				s.abandonInFlightSave(plan.Remains(f.Arg % uint64(plan.RemainsKinds)))
				w.kill(s, time.Duration(f.For))
			}
		}},
	}}
}

// abandonInFlightSave leaves the disk write that is in progress lost, complete, torn or unsynced, as a crash would.
func (s *Server) abandonInFlightSave(r plan.Remains) {
	d := s.Disk
	if d.InFlight == nil {
		return
	}
	switch r {
	case plan.SaveLost:
		d.InFlight = nil
	case plan.SaveDurable:
		if _, err := d.Finish(); err != nil && !disk.IsTrouble(err) && !disk.IsCorruption(err) {
			s.w.fail("disk", "n%d: %v", s.ID, err)
		}
	case plan.SaveTorn:
		d.CrashMidSave()
	case plan.SaveUnsynced:
		_ = d.FailSync(true) // the crashed process never sees the error
	}
}

// CrashPoints runs the fault phase and returns every moment just after a replica or its disk changed.
func (w *World) CrashPoints() []plan.Point {
	seen := make([]stepPosition, len(w.Servers))
	var all []plan.Point
	for len(w.queue.heap) > 0 && w.queue.heap[0].at <= time.Duration(w.Plan.Chaos) && w.failure == nil {
		w.step()
		for i, s := range w.Servers {
			now := stepPosition{s.steps, s.Disk.Seq, s.Disk.InFlight != nil}
			if s.Up && now != seen[i] {
				at := plan.Point{On: s.Name, At: plan.Span(w.now + 1), Saving: now.saving}
				// Keep only one point per instant.
				if n := len(all); n > 0 && all[n-1].On == at.On && all[n-1].At == at.At {
					all = all[:n-1]
				}
				all = append(all, at)
			}
			seen[i] = now
		}
	}
	return all
}

// ClientCrashPoints is like CrashPoints, but returns the moments after each step of a client, its outbox or its cursor.
func (w *World) ClientCrashPoints() (all []plan.Point) {
	seen := make([]uint64, len(w.Clients))
	w.runUntil(time.Duration(w.Plan.Chaos), func() bool {
		for i, c := range w.Clients {
			if c.up && c.steps != seen[i] {
				all = append(all, plan.Point{On: c.Name, At: plan.Span(w.now + 1), Saving: c.saving != nil})
			}
			seen[i] = c.steps
		}
		return false
	})
	return slices.Compact(all)
}

// stepPosition identifies a replica's progress. Each change is a new crash point.
type stepPosition struct {
	steps, saves uint64
	saving       bool
}
