package world

import (
	"time"

	"parley/sim/internal/coverage"
	"parley/sim/internal/timing"
	"parley/sim/plan"
)

// loadEvery is the interval between the commands that World.load sends.
const loadEvery = 5 * time.Millisecond

// StallsUnderLoad returns the feature that hangs a leader's disk while commands keep arriving.
func StallsUnderLoad() Feature {
	return Feature{Name: "stalls under load", Faults: []FaultType{
		{plan.FaultSpec{Kind: plan.StallUnderLoad, Aim: at(coverage.CommandProposed, 4), Chance: 250_000, Once: true,
			Shortest: timing.HungDiskLimit + timing.ElectionBase, Longest: timing.HungDiskLimit + time.Second},
			func(w *World, f plan.Fault) {
				s := w.serverOf(f)
				s.stall(f)
				w.load(s, func() bool { return s.Stalled > 0 && !w.Checks.Members().IsSoleVoter(s.ID) })
			}},
	}}
}

// load sends a server a steady stream of commands for as long as it is the leader and the given condition
// holds. Each command becomes a log entry but has no effect, because its sequence number is far ahead of its device's.
func (w *World) load(s *Server, while func() bool) {
	open := w.Checks.Ledger.SignedInDevices(0)
	if !s.Up || s.LeaderTerm() == 0 || len(open) == 0 || !while() {
		return
	}
	s.later(loadEvery, "load", func() { w.load(s, while) })
	if d := open[w.calls%uint64(len(open))]; !s.Paused {
		s.sendVoid(d, farAhead+w.calls)
	}
}
