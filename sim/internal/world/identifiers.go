package world

import "parley/sim/plan"

// fewIdentifiers has callers take most of what they choose from a pool of Arg values, from then on: keys, names and
// bytes of uploads, tokens, invites, keys of posts, push endpoints, sources of imports and ids of calls.
const fewIdentifiers plan.FaultKind = "few-identifiers"

// Collisions is the feature of identifiers that collide. A third of the plans have it.
func Collisions() Feature {
	return Feature{
		Name: "collisions",
		Faults: []FaultType{{plan.FaultSpec{Kind: fewIdentifiers, Aim: nobody, ByHand: true, Mixed: true},
			func(w *World, f plan.Fault) { w.pool = f.Arg }}},
		Mix: func(p *plan.Plan, r *plan.Roll) {
			if r.UpTo(3) == 0 {
				p.Faults = append(p.Faults, plan.Fault{ID: plan.HashText(string(fewIdentifiers)) >> 16,
					Kind: fewIdentifiers, Arg: uint64(2 + r.UpTo(2))})
			}
		},
	}
}

// Collides says that callers share a pool of identifiers.
func (w *World) Collides() bool { return w.pool > 0 }

// Identifier returns what a caller chooses in place of a unique value: one of the pool. A quarter stay unique, so that
// callers get on when the pool is used up.
func (w *World) Identifier(unique uint64) uint64 {
	if x := plan.Mix(unique); w.Collides() && x%4 > 0 {
		return (1 + x/4%w.pool) * (1<<56 + 1) // cards show only the first bytes of a hash
	}
	return unique
}
