package world

import (
	"slices"

	"parley/sim/internal/crowd"
	"parley/sim/plan"
)

// These have clients aim most of their commands at one thing, from then on. A crowd ends the world with
// Arg more of them.
const (
	oneAccount plan.FaultKind = "one-account"
	oneRoom    plan.FaultKind = "one-room"
	oneMessage plan.FaultKind = "one-message"
)

func focusFaults() []plan.FaultKind {
	return []plan.FaultKind{crowd.OneAccount: oneAccount, crowd.OneRoom: oneRoom, crowd.OneMessage: oneMessage}
}

// Focuses is the feature of worlds that spend most commands on one account, room or message.
func Focuses() Feature {
	feature := Feature{Name: "focus", Mix: addFocus}
	for focus := crowd.OneAccount; focus <= crowd.OneMessage; focus++ {
		spec := plan.FaultSpec{Kind: focusFaults()[focus], Aim: nobody, ByHand: true, Mixed: true}
		feature.Faults = append(feature.Faults, FaultType{spec, func(w *World, f plan.Fault) {
			w.people.focus = focus
			w.people.focusCommands = int(min(f.Arg, 100_000))
		}})
	}
	return feature
}

// FocusedCrowd is the epilogue of such worlds. It is a feature of its own, because it must come before those that
// replace the cluster.
func FocusedCrowd() Feature {
	return Feature{Name: "focused crowd", Epilogue: &Epilogue{
		Due: func(w *World) bool { return w.people.focusCommands > 0 },
		Run: func(w *World) {
			w.withCrowd("a crowd gives many commands about one thing", func() {
				w.crowd.comparesState = true
				crowd.RunFocused(w.crowd, w.model(), w.crowd.r.UpTo, w.people.focusCommands, w.people.focus,
					w.Plan.HasErasure())
			})
		},
	}}
}

// addFocus gives two plans in five a focus. The larger ones pay for their crowd with a quarter of the
// clients' operations.
func addFocus(p *plan.Plan, r *plan.Roll) {
	if r.UpTo(5) >= 2 {
		return
	}
	f := plan.Fault{ID: 1<<26 + 1, Kind: focusFaults()[1+r.UpTo(3)]}
	if p.Profile != plan.Lite {
		f.Arg = 300
		// those of crowds have no rest
		p.Ops = slices.DeleteFunc(p.Ops, func(op plan.Op) bool { return op.Rest > 0 && r.UpTo(4) == 0 })
	}
	p.Faults = append(p.Faults, f)
}

// Focused says whether a command is to be aimed at the one thing of this kind. The one message is in the one room.
func (w *World) Focused(on crowd.Focus, r *plan.Roll) bool {
	return (w.people.focus == on || (on == crowd.OneRoom && w.people.focus == crowd.OneMessage)) && r.UpTo(5) > 0
}
