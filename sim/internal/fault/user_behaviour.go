package fault

import (
	"slices"

	"parley/sim/internal/chatfuzz"
	"parley/sim/internal/client"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// valueReuse is a pseudo-fault. Once it is injected, users remember every value in their calls and reuse those values
// in later calls. See package valuereuse.
const valueReuse plan.FaultKind = "old-values"

// ValueReuse returns the feature that makes users reuse old values. Two plans in three have it.
func ValueReuse() world.Feature {
	spec := plan.FaultSpec{Kind: valueReuse, Aim: Nobody, ByHand: true, AddedByMutator: true}
	return world.Feature{Name: "old values", Marks: []plan.Mark{client.CommandReused, client.OldDeviceReused},
		Faults: []world.FaultType{{Spec: spec, Inject: func(w *world.World, _ plan.Fault) { w.Pool.BeginReusingValues() }}},
		Mix: func(p *plan.Plan, r *plan.Roll) {
			if r.UpTo(3) > 0 {
				p.Faults = append(p.Faults, plan.Fault{ID: 1 << 26, Kind: valueReuse})
			}
		}}
}

// fewIdentifiers is a pseudo-fault that makes callers draw most identifiers from a pool of Arg values. It affects the
// keys, names and contents of uploads, tokens, invites, post keys, push endpoints, import sources and call IDs.
const fewIdentifiers plan.FaultKind = "few-identifiers"

// IdentifierCollisions returns the feature that makes identifiers collide. A third of the plans have it.
func IdentifierCollisions() world.Feature {
	return world.Feature{
		Name: "collisions",
		Faults: []world.FaultType{{Spec: plan.FaultSpec{Kind: fewIdentifiers, Aim: Nobody, ByHand: true, AddedByMutator: true},
			Inject: func(w *world.World, f plan.Fault) { w.ShareIdentifiers(f.Arg) }}},
		Mix: func(p *plan.Plan, r *plan.Roll) {
			if r.UpTo(3) == 0 {
				p.Faults = append(p.Faults, plan.Fault{ID: plan.HashText(string(fewIdentifiers)) >> 16,
					Kind: fewIdentifiers, Arg: uint64(2 + r.UpTo(2))})
			}
		},
	}
}

// These pseudo-faults make clients direct most later commands at one account, room or message.
const (
	oneAccount plan.FaultKind = "one-account"
	oneRoom    plan.FaultKind = "one-room"
	oneMessage plan.FaultKind = "one-message"
)

func focusFaults() []plan.FaultKind {
	return []plan.FaultKind{chatfuzz.OneAccount: oneAccount, chatfuzz.OneRoom: oneRoom, chatfuzz.OneMessage: oneMessage}
}

// CommandFocus returns the feature that concentrates most commands on one account, room or message.
func CommandFocus() world.Feature {
	feature := world.Feature{Name: "focus", Mix: addFocus}
	for focus := chatfuzz.OneAccount; focus <= chatfuzz.OneMessage; focus++ {
		spec := plan.FaultSpec{Kind: focusFaults()[focus], Aim: Nobody, ByHand: true, AddedByMutator: true}
		feature.Faults = append(feature.Faults, world.FaultType{Spec: spec, Inject: func(w *world.World, _ plan.Fault) {
			w.Pool.SetFocus(focus)
		}})
	}
	return feature
}

// addFocus makes two plans in five concentrate on one account, room or message. In larger profiles it also drops a
// quarter of the client operations, to save time for the chat fuzzer in the final phase.
func addFocus(p *plan.Plan, r *plan.Roll) {
	if r.UpTo(5) >= 2 {
		return
	}
	f := plan.Fault{ID: 1<<26 + 1, Kind: focusFaults()[1+r.UpTo(3)]}
	if p.Profile != plan.Lite {
		// Operations without a pause only configure an epilogue, so keep them.
		p.Ops = slices.DeleteFunc(p.Ops, func(op plan.Op) bool { return op.Rest > 0 && r.UpTo(4) == 0 })
	}
	p.Faults = append(p.Faults, f)
}
