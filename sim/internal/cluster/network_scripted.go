package cluster

import (
	"time"

	"parley/core/replica"
	"parley/core/store"
	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// scriptedNetwork supports plans that set Still, which have no random packet faults. Such a plan lists each loss,
// duplicate and delay in its Deviations instead, so that the shrinker can remove them one by one. Packets with the same
// contents are numbered, so that a deviation can match one of them.
type scriptedNetwork struct {
	packetCounts map[plan.Saying]int
	delays       map[deviationKey]plan.Span // the planned deviations and their delays; never iterated
}

type deviationKey struct {
	do plan.Accident
	id tape.PacketID
}

func (s *scriptedNetwork) load(all []plan.Deviation) {
	s.packetCounts = map[plan.Saying]int{}
	s.delays = map[deviationKey]plan.Span{}
	for _, d := range all {
		s.delays[deviationKey{d.Do, tape.PacketID{Saying: d.Saying, Nth: d.Nth}}] = d.By
	}
}

func (s *scriptedNetwork) has(id tape.PacketID, do plan.Accident) bool {
	_, ok := s.delays[deviationKey{do, id}]
	return ok
}

// name returns a packet's ID. It returns zero unless the run is recorded or scripted.
func (cl *Cluster) name(m *replica.PeerMessage) tape.PacketID {
	if cl.Tape == nil && !cl.Plan.Still {
		return tape.PacketID{}
	}
	return cl.nextPacketID(sayingOf(m))
}

// saveID returns the ID by which a scripted plan refers to a disk write: its server, term and first entry. It returns
// zero unless the run is recorded or scripted.
func (cl *Cluster) saveID(s *Server, save *store.Save) tape.PacketID {
	if cl.Tape == nil && !cl.Plan.Still {
		return tape.PacketID{}
	}
	id := plan.Saying{From: s.ID, Kind: plan.SaveKind, Term: s.Status.Raft.Role.Term}
	if len(save.Append) > 0 {
		id.Index = save.Append[0].Index
	}
	return cl.nextPacketID(id)
}

func (cl *Cluster) nextPacketID(id plan.Saying) tape.PacketID {
	cl.scriptedNetwork.packetCounts[id]++
	return tape.PacketID{Saying: id, Nth: cl.scriptedNetwork.packetCounts[id]}
}

// chance reports whether a packet fault occurs: at random, or in a scripted run if the plan lists it.
func (cl *Cluster) chance(r *plan.Roll, ppm uint32, id tape.PacketID, do plan.Accident) bool {
	if cl.Plan.Still {
		return cl.scriptedNetwork.has(id, do)
	}
	return r.Ppm(ppm)
}

// extra returns the delay that a scripted deviation adds to a packet or a save.
func (cl *Cluster) extra(id tape.PacketID, do plan.Accident) time.Duration {
	if !cl.Plan.Still || cl.healed {
		return 0
	}
	return time.Duration(cl.scriptedNetwork.delays[deviationKey{do, id}])
}

// later returns the delay of a packet's late duplicate: the random value drawn, or the scripted delay if the plan sets
// Still.
func (cl *Cluster) later(drawn time.Duration, id tape.PacketID) time.Duration {
	if cl.Plan.Still {
		return time.Duration(cl.Plan.Network.DelayMin) + cl.extra(id, plan.Late)
	}
	return drawn
}

// slowSave is the latency that a slow disk adds to each save in a scripted run.
const slowSave = 300 * time.Millisecond

func (cl *Cluster) saveLatency(s *Server, drawn time.Duration) time.Duration {
	if !cl.Plan.Still {
		return drawn
	}
	return cl.minSaveLatency(s) + cl.extra(s.saving, plan.Slow)
}

func (cl *Cluster) minSaveLatency(s *Server) time.Duration {
	d := time.Duration(cl.Plan.Knobs.SaveMin)
	if s.slowDiskFaults > 0 {
		d += slowSave
	}
	return d
}
