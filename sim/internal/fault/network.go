package fault

import (
	"time"

	"parley/core/raft"
	"parley/sim/internal/client"
	"parley/sim/internal/cluster"
	"parley/sim/internal/coverage"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// NetworkFaults returns the feature that partitions the network and loses, duplicates or delays packets.
func NetworkFaults() world.Feature {
	return world.Feature{Name: "network faults", Faults: []world.FaultType{
		{Spec: plan.FaultSpec{Kind: plan.Partition, Aim: Nobody, Lasting: 1}, Inject: func(w *world.World, f plan.Fault) {
			sides := w.Dice.Draw(cluster.LinkPurpose, 0, f.ID)
			w.CutLinks(f, func(a, b raft.ID) bool { return sides>>a&1 != sides>>b&1 })
		}},
		{Spec: plan.FaultSpec{Kind: plan.Groups, Aim: Nobody}, Inject: partitionIntoGroups},
		{Spec: plan.FaultSpec{Kind: plan.Bridge, Aim: aimServerOrRole, Lasting: 1}, Inject: partitionWithBridge},
		{Spec: plan.FaultSpec{Kind: plan.Ring, Aim: Nobody, Lasting: 1}, Inject: partitionIntoRing},
		{Spec: plan.FaultSpec{Kind: plan.OneWay, Aim: aimServerOrRole, Lasting: 1},
			Inject: func(w *world.World, f plan.Fault) {
				w.CutLinks(f, func(from, _ raft.ID) bool { return from == w.ServerOf(f).ID })
			}},
		{Spec: plan.FaultSpec{Kind: plan.Deaf, Aim: aimServerOrRole, Lasting: 1},
			Inject: func(w *world.World, f plan.Fault) {
				w.CutLinks(f, func(_, to raft.ID) bool { return to == w.ServerOf(f).ID })
			}},
		{Spec: plan.FaultSpec{Kind: plan.CutLink, Aim: aimLink, Lasting: 1}, Inject: func(w *world.World, f plan.Fault) {
			a := w.ServerOf(f).ID
			b := otherEnd(w, f)
			bothWays := f.Arg&1 == 1
			w.CutLinks(f, func(from, to raft.ID) bool {
				isReverse := from == b && to == a
				return (from == a && to == b) || (bothWays && isReverse)
			})
		}},
		{Spec: plan.FaultSpec{Kind: plan.Flap, Aim: aimLink, Shortest: 200 * time.Millisecond}, Inject: flapLink},
		{Spec: plan.FaultSpec{Kind: plan.Isolate, Aim: aimLeader}, Inject: func(w *world.World, f plan.Fault) {
			w.Isolate(w.ServerOf(f), f)
		}},
		{Spec: plan.FaultSpec{Kind: plan.IsolateNext, Aim: aimSuccessor}, Inject: func(w *world.World, f plan.Fault) {
			w.Isolate(w.ServerOf(f), f)
		}},
		{Spec: plan.FaultSpec{Kind: plan.Clog, Aim: aimLinkScope}, Inject: (*world.World).ClogLinks},
		{Spec: plan.FaultSpec{Kind: plan.Swizzle, Aim: Nobody, Shortest: 200 * time.Millisecond},
			Inject: (*world.World).ClogLinksInTurn},
		{Spec: plan.FaultSpec{Kind: plan.LossBurst, Aim: aimLinkScope}, Inject: (*world.World).DropPackets},
		{Spec: plan.FaultSpec{Kind: plan.DupBurst, Aim: aimLinkScope}, Inject: (*world.World).DuplicatePackets},
		{Spec: plan.FaultSpec{Kind: plan.LateBurst, Aim: aimLinkScope}, Inject: (*world.World).ResendPacketsLate},
		{Spec: plan.FaultSpec{Kind: plan.SlowBurst, Aim: aimLinkScope}, Inject: (*world.World).AddRandomPacketDelay},
		{Spec: plan.FaultSpec{Kind: plan.LateAcks, Aim: aimLeaderEarly, Shortest: time.Second, Longest: 4 * time.Second,
			Times: 2}, Inject: (*world.World).DelayAcksToLeader},
		{Spec: plan.FaultSpec{Kind: plan.PeerReset, Aim: aimLinkScope}, Inject: (*world.World).ResetPeers},

		{Spec: plan.FaultSpec{Kind: plan.StreamReset, Aim: aimRandomClient},
			Inject: func(w *world.World, f plan.Fault) { w.Pool.ClientOf(f).HangUp() }},
		{Spec: plan.FaultSpec{Kind: plan.ClientCut, Aim: aimClientCut}, Inject: onClients((*client.Pool).CutClient)},
		{Spec: plan.FaultSpec{Kind: plan.ClientSlow, Aim: aimRandomClient}, Inject: onClients((*client.Pool).SlowClient)},
	}}
}

// aimLeaderEarly targets the leader early in the fault phase, to leave time for a long fault.
func aimLeaderEarly(r *plan.Roll, p *plan.Plan, f *plan.Fault) {
	aimLeader(r, p, f)
	f.At = f.At / 2
	f.For = min(f.For, p.Chaos/4)
}

// aimLink targets a server and one of its peers. The lowest bit of Arg selects both directions, and the rest selects
// the peer.
func aimLink(r *plan.Roll, p *plan.Plan, f *plan.Fault) {
	aimServerOrRole(r, p, f)
	f.Arg = uint64(r.UpTo(2 * plan.MaxVoters))
}

// otherEnd returns the peer that f.Arg selects.
func otherEnd(w *world.World, f plan.Fault) raft.ID {
	n := uint64(len(w.Servers))
	return raft.ID((uint64(w.ServerOf(f).ID)-1+1+f.Arg>>1%max(1, n-1))%n + 1)
}

// aimLinkScope targets a set of links. The lowest two bits of Arg select the links to the server (0), from it (1), both
// (2) or all links (3). The rest is a rate per million packets.
func aimLinkScope(r *plan.Roll, p *plan.Plan, f *plan.Fault) {
	aimServerOrRole(r, p, f)
	f.Arg = uint64(r.LogUpTo(900_000))<<2 | uint64(r.UpTo(4))
}

func partitionIntoGroups(w *world.World, f plan.Fault) {
	r := w.Dice.Roll(cluster.LinkPurpose, 1<<57|f.ID)
	k := 3 + r.UpTo(3)
	group := map[raft.ID]int{}
	for i, s := range w.Shuffled(f) {
		group[s.ID] = i % k
	}
	w.CutLinks(f, func(a, b raft.ID) bool { return group[a] != group[b] })
}

// partitionWithBridge splits the other servers into two halves that can reach the fault's target but not each other.
func partitionWithBridge(w *world.World, f plan.Fault) {
	middle := w.ServerOf(f).ID
	side := map[raft.ID]int{}
	n := 0
	for _, s := range w.Shuffled(f) {
		if s.ID != middle {
			n++
			side[s.ID] = n % 2
		}
	}
	w.CutLinks(f, func(a, b raft.ID) bool { return a != middle && b != middle && side[a] != side[b] })
	markAfterFault(w, f, coverage.BridgeHealed, w.Server(middle))
}

// partitionIntoRing arranges the servers in a circle, in which each reaches just enough neighbours to form a majority.
func partitionIntoRing(w *world.World, f plan.Fault) {
	n := len(w.Servers)
	place := map[raft.ID]int{}
	for i, s := range w.Shuffled(f) {
		place[s.ID] = i
	}
	reach := (n/2 + 1) / 2
	w.CutLinks(f, func(a, b raft.ID) bool {
		d := (place[a] - place[b] + n) % n
		return min(d, n-d) > reach
	})
	markAfterFault(w, f, coverage.RingHealed, w.Servers[0])
}

func markAfterFault(w *world.World, f plan.Fault, m plan.Mark, s *cluster.Server) {
	w.After(time.Duration(f.For), "relief", f.ID, func() {
		if !w.Healed() {
			w.Mark(m, s.Name)
		}
	})
}

func flapLink(w *world.World, f plan.Fault) {
	a := w.ServerOf(f).ID
	b := otherEnd(w, f)
	r := w.Dice.Roll(cluster.LinkPurpose, 1<<58|f.ID)
	period := r.Between(20*time.Millisecond, 300*time.Millisecond)
	end := w.Now() + time.Duration(f.For)
	if a == b {
		return
	}
	var turn func(by int)
	turn = func(by int) {
		w.ShutLink(a, b, by)
		w.ShutLink(b, a, by)
		if by < 0 && (w.Now() >= end || w.Healed()) {
			w.Mark(coverage.FlapEnded, w.Server(a).Name)
			return
		}
		w.After(r.Between(period/2, period), "flap", f.ID, func() { turn(-by) })
	}
	turn(1)
}

// aimClientCut targets a client, and takes it completely offline in one fault of four.
func aimClientCut(r *plan.Roll, p *plan.Plan, f *plan.Fault) {
	aimRandomClient(r, p, f)
	if f.ID%4 == 0 {
		f.Arg = 1<<plan.MaxMachines - 1
	}
}

// VoteFaults returns the feature that delays and repeats the packets of elections.
func VoteFaults() world.Feature {
	return world.Feature{Name: "vote faults", Faults: []world.FaultType{
		{Spec: plan.FaultSpec{Kind: plan.LateVotes, Aim: Nobody, Shortest: 300 * time.Millisecond},
			Inject: (*world.World).DelayVotes},
		{Spec: plan.FaultSpec{Kind: plan.Echo, Aim: Nobody, Lasting: 1}, Inject: (*world.World).EchoVotes},
	}}
}
