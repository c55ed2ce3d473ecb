package world

import (
	"time"

	"parley/sim/internal/coverage"
	"parley/sim/internal/timing"
	"parley/sim/plan"
)

// loadEvery is the time between two commands of a load.
const loadEvery = 5 * time.Millisecond

// StallsUnderLoad is the feature of a leader whose disk hangs while commands keep coming.
func StallsUnderLoad() Feature {
	return Feature{Name: "stalls under load", Faults: []FaultType{
		{plan.FaultSpec{Kind: plan.StallUnderLoad, Aim: at(coverage.CommandProposed, 4), Chance: 250_000, Once: true,
			Shortest: timing.HungDiskLimit + timing.ElectionBase, Longest: timing.HungDiskLimit + time.Second},
			func(w *World, f plan.Fault) {
				s := w.serverOf(f)
				s.stall(f)
				w.load(s, func() bool { return s.Stalled > 0 && !w.Checks.Members().Alone(s.ID) })
			}},
	}}
}

// load gives a server commands without a gap, as long as it leads and something holds. Each becomes an entry and
// changes nothing, for its number is far ahead of its device's.
func (w *World) load(s *Server, while func() bool) {
	open := w.Checks.Ledger.Open(0)
	if !s.Up || s.Leads() == 0 || len(open) == 0 || !while() {
		return
	}
	s.later(loadEvery, "load", func() { w.load(s, while) })
	if d := open[w.calls%uint64(len(open))]; !s.Paused {
		s.void(d, farAhead+w.calls)
	}
}
