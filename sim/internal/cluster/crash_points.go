package cluster

import (
	"time"

	"parley/sim/internal/disk"
	"parley/sim/plan"
)

// AbandonInFlightSave leaves the disk write that is in progress lost, complete, torn or unsynced, as a crash would.
func (s *Server) AbandonInFlightSave(r plan.Remains) {
	d := s.Disk
	if d.InFlight == nil {
		return
	}
	switch r {
	case plan.SaveLost:
		d.InFlight = nil
	case plan.SaveDurable:
		if _, err := d.Finish(); err != nil && !disk.IsTrouble(err) && !disk.IsCorruption(err) {
			s.cluster.Fail("disk", "n%d: %v", s.ID, err)
		}
	case plan.SaveTorn:
		d.CrashMidSave()
	case plan.SaveUnsynced:
		_ = d.FailSync(true) // the crashed process never sees the error
	}
}

// CrashPoints runs the fault phase and returns every moment just after a replica or its disk changed.
func (cl *Cluster) CrashPoints() []plan.Point {
	seen := make([]stepPosition, len(cl.Servers))
	var all []plan.Point
	for len(cl.queue.heap) > 0 && cl.queue.heap[0].at <= time.Duration(cl.Plan.Chaos) && cl.failure == nil {
		cl.Step()
		for i, s := range cl.Servers {
			now := stepPosition{s.steps, s.Disk.Seq, s.Disk.InFlight != nil}
			if s.Up && now != seen[i] {
				at := plan.Point{On: s.Name, At: plan.Span(cl.now + 1), Saving: now.saving}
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

// stepPosition identifies a replica's progress. Each change is a new crash point.
type stepPosition struct {
	steps, saves uint64
	saving       bool
}
