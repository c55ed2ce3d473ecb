package fault

import (
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/check"
	"parley/sim/internal/cluster"
	"parley/sim/internal/timing"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// PartitionsDuringChanges returns the feature that sends reads to a leader that is partitioned during a membership
// change.
func PartitionsDuringChanges() world.Feature {
	aim := func(r *plan.Roll, p *plan.Plan, f *plan.Fault) {
		aimBetweenChangeSteps(r, p, f)
		f.Arg = uint64(r.UpTo(2))
	}
	return world.Feature{Name: "splits in changes", Faults: []world.FaultType{
		{Spec: plan.FaultSpec{Kind: plan.SplitInChange, Changes: true, Chance: 700_000, Shortest: timing.ElectionBase,
			Aim: aim}, Inject: splitAndRead},
	}}
}

func splitAndRead(w *world.World, f plan.Fault) {
	s := w.ServerOf(f)
	if !s.Up || s.LeaderTerm() == 0 {
		return
	}
	side := LargestSideWithoutQuorum(w, s, f)
	w.CutLinks(f, func(a, b raft.ID) bool { return Separates(side, a, b) })
	// The reads continue until the leader steps down, and just after.
	for i := range 4 {
		afterUnlessHealed(w, time.Duration(i)*timing.ElectionBase/2, f, func() { SendQuorumReads(w, s, side) })
	}
}

// LargestSideWithoutQuorum returns the leader s and as many other servers as possible without forming a quorum. It
// prefers the departing servers, or the joining servers if f.Arg is 1.
func LargestSideWithoutQuorum(w *world.World, s *cluster.Server, f plan.Fault) check.ServerSet {
	c := s.InForce()
	side := check.GroupOf(s.ID)
	first := ^check.GroupOf(c.Voters...)
	if f.Arg == 1 && c.Joint() {
		first = ^check.GroupOf(c.Old...)
	}
	for _, among := range []check.ServerSet{first, ^first} {
		for _, o := range w.Shuffled(f) {
			if more := side | among&check.GroupOf(o.ID); !more.Decides(c) {
				side = more
			}
		}
	}
	return side
}

// Separates reports whether exactly one of two servers is on the given side.
func Separates(side check.ServerSet, a, b raft.ID) bool {
	return (side & check.GroupOf(a, b)).Size() == 1
}

// SendQuorumReads sends requests that need a quorum's confirmation to a leader and to the servers that it can reach.
func SendQuorumReads(w *world.World, lead *cluster.Server, side check.ServerSet) {
	for _, id := range side.IDs() {
		if o := w.Server(id); o.Up {
			o.CallNow(replica.Call{Query: replica.Barrier{}})
		}
	}
	if lead.Up {
		lead.CallNow(replica.Call{Query: replica.Change{Kind: replica.Lead, IDs: []raft.ID{lead.ID}}})
	}
}
