package plan

import (
	"cmp"
	"slices"
	"time"
)

// This file keeps users chatting during the faults of a short lite run. With half of all fault kinds enabled, its
// cluster would rarely have a leader, and every feature replaces some messages with other operations. Faults therefore
// share a time budget, and scripts get extra messages that no feature replaces. Neither measure depends on the size of
// the catalog.

// addMessages inserts a send after every second operation in the first half of each script. The operation and the send
// split the original pause between them.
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

// minFaultCost is the least that a fault is charged against the budget. It is roughly the downtime of an election,
// which even a brief fault can cause.
const minFaultCost = Span(400 * time.Millisecond)

// faultBudget returns the total duration allowed for the faults of a lite plan. One plan in five is as dense as a std
// plan.
func faultBudget(p *Plan) Span {
	if p.Beyond || Dice(p.Seed).Roll(planPurpose, HashText("dense")).UpTo(5) == 0 {
		return 6 * p.Chaos
	}
	return p.Chaos
}

// keepWithinBudget visits the fault kinds in a random order and removes the faults that exceed the budget. It always
// keeps faults that a feature added, that change membership or that occur once per plan, because they define what the
// run tests.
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
		if cost := max(minFaultCost, min(f.For, p.Chaos-f.At)); cost <= left {
			left -= cost
		} else {
			p.Faults = slices.DeleteFunc(p.Faults, f.equalsButForID)
		}
	}
}

// equalsButForID reports whether two faults are equal apart from their IDs, which mutators may have changed.
func (f Fault) equalsButForID(other Fault) bool {
	other.ID = f.ID
	return f == other
}
