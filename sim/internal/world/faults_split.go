package world

import (
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/check"
	"parley/sim/internal/timing"
	"parley/sim/plan"
)

// SplitsInChanges returns the feature that sends reads to a leader that is partitioned during a membership change.
func SplitsInChanges() Feature {
	aim := func(r *plan.Roll, p *plan.Plan, f *plan.Fault) {
		aimBetweenChangeSteps(r, p, f)
		f.Arg = uint64(r.UpTo(2))
	}
	return Feature{Name: "splits in changes", Faults: []FaultType{
		{plan.FaultSpec{Kind: plan.SplitInChange, Changes: true, Chance: 700_000, Shortest: timing.ElectionBase,
			Aim: aim}, (*World).splitAndRead},
	}}
}

func (w *World) splitAndRead(f plan.Fault) {
	s := w.serverOf(f)
	if !s.Up || s.LeaderTerm() == 0 {
		return
	}
	side := w.shortOfQuorum(s, f)
	w.cutLinks(f, func(a, b raft.ID) bool { return separates(side, a, b) })
	// The reads continue until the leader steps down, and just after.
	for i := range 4 {
		w.afterUnlessHealed(time.Duration(i)*timing.ElectionBase/2, f, func() { w.readOnSide(s, side) })
	}
}

// shortOfQuorum returns the leader s and as many other servers as possible without forming a quorum. It prefers the
// departing servers, or the joining servers if f.Arg is 1.
func (w *World) shortOfQuorum(s *Server, f plan.Fault) check.ServerSet {
	c := s.InForce()
	side := check.GroupOf(s.ID)
	first := ^check.GroupOf(c.Voters...)
	if f.Arg == 1 && c.Joint() {
		first = ^check.GroupOf(c.Old...)
	}
	for _, among := range []check.ServerSet{first, ^first} {
		for _, o := range w.shuffled(f) {
			if more := side | among&check.GroupOf(o.ID); !more.Decides(c) {
				side = more
			}
		}
	}
	return side
}

func separates(side check.ServerSet, a, b raft.ID) bool {
	return (side & check.GroupOf(a, b)).Size() == 1
}

// readOnSide sends requests that need a quorum's confirmation to a leader and to the servers that it can reach.
func (w *World) readOnSide(lead *Server, side check.ServerSet) {
	for _, id := range side.IDs() {
		if o := w.server(id); o.Up {
			o.ask(replica.Call{Query: replica.Barrier{}})
		}
	}
	if lead.Up {
		lead.ask(replica.Call{Query: replica.Change{Kind: replica.Lead, IDs: []raft.ID{lead.ID}}})
	}
}
