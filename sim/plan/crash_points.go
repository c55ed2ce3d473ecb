package plan

import "slices"

// This file supports exhaustive crash testing. A short plan is run once to collect every moment at which a replica or
// its disk changed. It is then rerun for each of those moments, and for each state in which a crash could leave the
// disk.

// Point is a crash point: a moment at which a replica or a client can be crashed.
type Point struct {
	On     Target
	At     Span // immediately after the event at this time
	Saving bool // a save is in flight
}

// Deaths returns variants of p that crash at this point, one for each possible disk state. For a replica, it covers
// both a single crash and a power failure of all replicas, which loses unsynced data.
func (at Point) Deaths(p Plan, down Span) []Plan {
	var all []Plan
	if kind, _ := at.On.Place(); kind == 'c' {
		for r := range SaveTorn {
			if r == SaveDurable && !at.Saving {
				break
			}
			q := at.withCrash(p, down, r, at.On)
			q.Faults[len(q.Faults)-1].Kind = ClientDie
			all = append(all, q)
		}
		return all
	}
	for r := range RemainsKinds {
		if r == SaveLost || at.Saving {
			all = append(all, at.withCrash(p, down, r, at.On))
		}
		if r != SaveUnsynced {
			var everybody []Target
			for _, id := range p.VoterIDs() {
				everybody = append(everybody, Target(id.String()))
			}
			all = append(all, at.withCrash(p, down, r, everybody...))
		}
	}
	return all
}

func (at Point) withCrash(p Plan, down Span, r Remains, on ...Target) Plan {
	p.Faults = slices.Clone(p.Faults)
	for i, who := range on {
		p.Faults = append(p.Faults,
			Fault{ID: 1<<40 + uint64(i), At: at.At, For: down, Kind: Die, On: who, Arg: uint64(r)})
	}
	return p
}

// Remains says how much of an in-flight save survives a crash.
type Remains uint64

// The possible states of an in-flight save after a crash. Earlier, durable saves survive in all of them.
const (
	SaveLost Remains = iota
	SaveDurable
	SaveTorn     // a torn write, which recovery detects
	SaveUnsynced // written and not synced: recovery makes it durable
	RemainsKinds
)

func (r Remains) String() string {
	return [RemainsKinds]string{"nothing of the save", "all of the save", "half of the save",
		"the save, not synced"}[r%RemainsKinds]
}
