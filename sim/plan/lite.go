package plan

import (
	"cmp"
	"slices"
	"time"
)

// People are to chat while the faults strike, also in a lite world, which is short. With half of all kinds of faults
// its cluster would hardly ever have a leader, and each feature replaces some of its messages with other operations. So
// faults share a budget of time, and scripts get messages that no feature replaces. Neither depends on the size of the
// catalog.

// addMessages puts a message behind every second operation of the first half of each script. It takes half of that
// operation's rest.
func addMessages(p *Plan) {
	const firstID = 1 << 24
	length := make([]int, p.Clients)
	for _, op := range p.Ops {
		length[op.Client]++
	}
	done := make([]int, p.Clients)
	var ops []Op
	for _, op := range p.Ops {
		done[op.Client]++
		if n := done[op.Client]; n%2 == 1 || 2*n > length[op.Client] {
			ops = append(ops, op)
			continue
		}
		op.Rest /= 2
		ops = append(ops, op, Op{ID: firstID + op.ID, Client: op.Client, Kind: DoSend, To: op.To, Rest: op.Rest})
	}
	p.Ops = ops
}

// leastCost is about how long an election keeps people waiting, however short the fault was.
const leastCost = Span(400 * time.Millisecond)

// faultBudget is how long the faults of a lite plan may last together. One plan in five is dense, as std plans are.
func faultBudget(p *Plan) Span {
	if p.Beyond || Dice(p.Seed).Roll(planPurpose, HashText("dense")).UpTo(5) == 0 {
		return 6 * p.Chaos
	}
	return p.Chaos
}

// keepWithinBudget takes the kinds of faults in an order that the seed draws, and keeps the faults that fit. It keeps
// all that a feature has added, that change members, or that a plan has only once: those are what a world is about.
func (c Catalog) keepWithinBudget(p *Plan, drawn []Fault) {
	isOptional := func(f Fault) bool {
		spec := c.Faults[slices.IndexFunc(c.Faults, func(s FaultSpec) bool { return s.Kind == f.Kind })]
		return !spec.Once && !spec.Changes && !(spec.Damage && p.Beyond)
	}
	drawn = slices.DeleteFunc(drawn, func(f Fault) bool {
		return !isOptional(f) || !slices.ContainsFunc(p.Faults, f.equalsButForID)
	})
	rank := func(f Fault) uint64 {
		return Dice(p.Seed).Draw(planPurpose, HashText("budget"), HashText(string(f.Kind)))
	}
	slices.SortStableFunc(drawn, func(a, b Fault) int { return cmp.Compare(rank(a), rank(b)) })
	left := faultBudget(p)
	for _, f := range drawn {
		if cost := max(leastCost, min(f.For, p.Chaos-f.At)); cost <= left {
			left -= cost
		} else {
			p.Faults = slices.DeleteFunc(p.Faults, f.equalsButForID)
		}
	}
}

// equalsButForID finds a fault again after mixers have renumbered it.
func (f Fault) equalsButForID(other Fault) bool {
	other.ID = f.ID
	return f == other
}
