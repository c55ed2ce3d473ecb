package fault

import (
	"cmp"
	"time"

	"parley/core/replica"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// OwnFault is a user-supplied fault that combines existing faults, drops selected packets, or does both.
type OwnFault struct {
	Kind plan.FaultKind
	On   plan.Target // the target that Options.Generate uses; empty means a random replica
	// Parts returns the faults to inject, each with an At relative to this fault. It may be nil.
	Parts func(plan.Fault) []plan.Fault
	// Loses reports whether to drop a packet while the fault is active. It may be nil.
	Loses func(plan.Fault, *replica.PeerMessage) bool
}

// OwnFeature returns a feature for user-supplied faults. Every generated plan includes them.
func OwnFeature(faults []OwnFault) world.Feature {
	all := world.Feature{Name: "own"}
	for _, own := range faults {
		aim := func(r *plan.Roll, p *plan.Plan, f *plan.Fault) {
			if f.On = own.On; f.On == "" {
				AimRandomServer(r, p, f)
			}
		}
		all.Faults = append(all.Faults, world.FaultType{Spec: plan.FaultSpec{Kind: own.Kind, Chance: 1_000_000, Aim: aim},
			Inject: func(w *world.World, f plan.Fault) { injectCustomFault(w, &own, f) }})
	}
	return all
}

func injectCustomFault(w *world.World, own *OwnFault, f plan.Fault) {
	if own.Loses != nil {
		w.AddPacketFilter(f, own.Loses)
	}
	if own.Parts == nil {
		return
	}
	for i, part := range own.Parts(f) {
		part.ID = cmp.Or(part.ID, f.ID<<16|uint64(i+1))
		w.After(time.Duration(part.At), "fault", part.ID, func() {
			if on, ok := w.Resolve(part.On); ok && !w.Healed() {
				part.On = on
				part.At = plan.Span(w.Now())
				w.InjectFault(part)
			}
		})
	}
}
