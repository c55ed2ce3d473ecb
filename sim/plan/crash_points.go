package plan

import "slices"

// Every crash point: a short plan is run once, and then again for each moment at which a replica had just done
// something or its disk had, and for each state in which a disk may be found after a death at that moment.
// What a seed meets by chance is met here without exception.

// Point is a moment of a run at which a replica or a client may die.
type Point struct {
	On     Target
	At     Span // right behind what happened then
	Saving bool // a save is in flight
}

// Deaths are the plan with a death at the point, one for each state in which the disk may be found: of one
// replica, and of all at once, as when the power fails. What is not synced does not survive that.
func (at Point) Deaths(p Plan, down Span) []Plan {
	var all []Plan
	if kind, _ := at.On.Place(); kind == 'c' {
		for r := range HalfThere {
			if r == AllThere && !at.Saving {
				break
			}
			q := at.death(p, down, r, at.On)
			q.Faults[len(q.Faults)-1].Kind = ClientDie
			all = append(all, q)
		}
		return all
	}
	for r := range RemainsKinds {
		if r == NothingThere || at.Saving {
			all = append(all, at.death(p, down, r, at.On))
		}
		if r != OnlyVisible {
			var everybody []Target
			for _, id := range p.VoterIDs() {
				everybody = append(everybody, Target(id.String()))
			}
			all = append(all, at.death(p, down, r, everybody...))
		}
	}
	return all
}

func (at Point) death(p Plan, down Span, r Remains, on ...Target) Plan {
	p.Faults = slices.Clone(p.Faults)
	for i, who := range on {
		p.Faults = append(p.Faults,
			Fault{ID: 1<<40 + uint64(i), At: at.At, For: down, Kind: Die, On: who, Arg: uint64(r)})
	}
	return p
}

// Remains is what of a save in flight is there after a death.
type Remains uint64

// The legal states. What is durable is there in each of them.
const (
	NothingThere Remains = iota
	AllThere
	HalfThere   // and recovery sees that it is half
	OnlyVisible // written and not synced: recovery makes it durable
	RemainsKinds
)

func (r Remains) String() string {
	return [RemainsKinds]string{"nothing of the save", "all of the save", "half of the save",
		"the save, not synced"}[r%RemainsKinds]
}
