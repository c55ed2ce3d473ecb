package world

import (
	"time"

	"parley/core/replica"
	"parley/core/store"
	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// scriptedNetwork replaces random packet faults with those that the plan lists (its Deviations), in a plan that sets
// Still. It numbers packets with the same contents, so that a deviation can match one of them.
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
func (w *World) name(m *replica.PeerMessage) tape.PacketID {
	if w.tape.Tape == nil && !w.Plan.Still {
		return tape.PacketID{}
	}
	return w.nextPacketID(sayingOf(m))
}

// saveID returns the ID by which a scripted plan refers to a disk write: its server, term and first entry. It returns
// zero unless the run is recorded or scripted.
func (w *World) saveID(s *Server, save *store.Save) tape.PacketID {
	if w.tape.Tape == nil && !w.Plan.Still {
		return tape.PacketID{}
	}
	id := plan.Saying{From: s.ID, Kind: plan.SaveKind, Term: s.Status.Raft.Role.Term}
	if len(save.Append) > 0 {
		id.Index = save.Append[0].Index
	}
	return w.nextPacketID(id)
}

func (w *World) nextPacketID(id plan.Saying) tape.PacketID {
	w.still.packetCounts[id]++
	return tape.PacketID{Saying: id, Nth: w.still.packetCounts[id]}
}

// chance reports whether a packet fault occurs: at random, or in a scripted run if the plan lists it.
func (w *World) chance(r *plan.Roll, ppm uint32, id tape.PacketID, do plan.Accident) bool {
	if w.Plan.Still {
		return w.still.has(id, do)
	}
	return r.Ppm(ppm)
}

// extra returns the delay that a scripted deviation adds to a packet or a save.
func (w *World) extra(id tape.PacketID, do plan.Accident) time.Duration {
	if !w.Plan.Still || w.healed {
		return 0
	}
	return time.Duration(w.still.delays[deviationKey{do, id}])
}

// later returns the delay of a late copy: drawn, or the scripted delay if the plan sets Still.
func (w *World) later(drawn time.Duration, id tape.PacketID) time.Duration {
	if w.Plan.Still {
		return time.Duration(w.Plan.Network.DelayMin) + w.extra(id, plan.Late)
	}
	return drawn
}

// slowSave is the latency that a slow disk adds to each save in a scripted run.
const slowSave = 300 * time.Millisecond

func (w *World) saveTime(s *Server, drawn time.Duration) time.Duration {
	if !w.Plan.Still {
		return drawn
	}
	return w.leastSave(s) + w.extra(s.saving, plan.Slow)
}

func (w *World) leastSave(s *Server) time.Duration {
	d := time.Duration(w.Plan.Knobs.SaveMin)
	if s.slowDiskFaults > 0 {
		d += slowSave
	}
	return d
}
