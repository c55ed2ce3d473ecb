package world

import (
	"slices"
	"time"

	"parley/sim/internal/disk"
	"parley/sim/plan"
)

// ExactCrashes is the feature of crashes at exact points, which no seed draws.
func ExactCrashes() Feature {
	return Feature{Name: "exact crashes", Faults: []FaultType{
		{plan.FaultSpec{Kind: plan.Die, Aim: aServerWith(int(plan.RemainsKinds)),
			ByHand: true}, func(w *World, f plan.Fault) {
			if s := w.serverOf(f); s.Up {
				s.abandon(plan.Remains(f.Arg % uint64(plan.RemainsKinds)))
				w.kill(s, time.Duration(f.For))
			}
		}},
	}}
}

// abandon ends the save in flight as it is to be found.
func (s *Server) abandon(r plan.Remains) {
	d := s.Disk
	if d.InFlight == nil {
		return
	}
	switch r {
	case plan.NothingThere:
		d.InFlight = nil
	case plan.AllThere:
		if _, err := d.Finish(); err != nil && !disk.IsTrouble(err) && !disk.IsDamage(err) {
			s.w.fail("disk", "n%d: %v", s.ID, err)
		}
	case plan.HalfThere:
		d.Tear()
	case plan.OnlyVisible:
		_ = d.FailSync(true) // the process that would hear of it is gone
	}
}

// Points are all moments during the chaos of a plan behind which a replica or its disk is not as it was before.
func (w *World) Points() []plan.Point {
	seen := make([]pose, len(w.Servers))
	var all []plan.Point
	for len(w.queue.heap) > 0 && w.queue.heap[0].at <= time.Duration(w.Plan.Chaos) && w.failure == nil {
		w.step()
		for i, s := range w.Servers {
			now := pose{s.steps, s.Disk.Seq, s.Disk.InFlight != nil}
			if s.Up && now != seen[i] {
				at := plan.Point{On: s.Name, At: plan.Span(w.now + 1), Saving: now.saving}
				if n := len(all); n > 0 && all[n-1].On == at.On && all[n-1].At == at.At { // one instant is one moment
					all = all[:n-1]
				}
				all = append(all, at)
			}
			seen[i] = now
		}
	}
	return all
}

// ClientPoints are the same for clients: the moments behind each step of a client, of its outbox and of its cursor.
func (w *World) ClientPoints() (all []plan.Point) {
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

// pose tells apart the moments of a replica.
type pose struct {
	steps, saves uint64
	saving       bool
}
