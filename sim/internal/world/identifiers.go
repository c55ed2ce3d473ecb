package world

import "parley/sim/plan"

// fewIdentifiers is a pseudo-fault that makes callers draw most identifiers from a pool of Arg values. It affects the
// keys, names and contents of uploads, tokens, invites, post keys, push endpoints, import sources and call IDs.
const fewIdentifiers plan.FaultKind = "few-identifiers"

// Collisions returns the feature that makes identifiers collide. A third of the plans have it.
func Collisions() Feature {
	return Feature{
		Name: "collisions",
		Faults: []FaultType{{plan.FaultSpec{Kind: fewIdentifiers, Aim: nobody, ByHand: true, Mixed: true},
			func(w *World, f plan.Fault) { w.identifierPoolSize = f.Arg }}},
		Mix: func(p *plan.Plan, r *plan.Roll) {
			if r.UpTo(3) == 0 {
				p.Faults = append(p.Faults, plan.Fault{ID: plan.HashText(string(fewIdentifiers)) >> 16,
					Kind: fewIdentifiers, Arg: uint64(2 + r.UpTo(2))})
			}
		},
	}
}

// SharesIdentifiers reports whether callers share a pool of identifiers.
func (w *World) SharesIdentifiers() bool { return w.identifierPoolSize > 0 }

// Identifier maps a unique value to one from the shared pool, if there is a pool. A quarter of the values stay unique,
// so that callers still make progress when the pool is exhausted.
func (w *World) Identifier(unique uint64) uint64 {
	if x := plan.Mix(unique); w.SharesIdentifiers() && x%4 > 0 {
		return (1 + x/4%w.identifierPoolSize) * (1<<56 + 1) // vary the first byte too, because failure reports show only a prefix
	}
	return unique
}
