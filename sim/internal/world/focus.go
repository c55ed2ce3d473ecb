package world

import (
	"slices"

	"parley/sim/internal/chatfuzz"
	"parley/sim/plan"
)

// These pseudo-faults make clients direct most later commands at one account, room or message. In the epilogue,
// simulated users send Arg more such commands.
const (
	oneAccount plan.FaultKind = "one-account"
	oneRoom    plan.FaultKind = "one-room"
	oneMessage plan.FaultKind = "one-message"
)

func focusFaults() []plan.FaultKind {
	return []plan.FaultKind{chatfuzz.OneAccount: oneAccount, chatfuzz.OneRoom: oneRoom, chatfuzz.OneMessage: oneMessage}
}

// Focuses returns the feature that concentrates most commands on one account, room or message.
func Focuses() Feature {
	feature := Feature{Name: "focus", Mix: addFocus}
	for focus := chatfuzz.OneAccount; focus <= chatfuzz.OneMessage; focus++ {
		spec := plan.FaultSpec{Kind: focusFaults()[focus], Aim: nobody, ByHand: true, Mixed: true}
		feature.Faults = append(feature.Faults, FaultType{spec, func(w *World, f plan.Fault) {
			w.userState.focus = focus
			w.userState.focusCommands = int(min(f.Arg, 100_000))
		}})
	}
	return feature
}

// FocusedFuzz returns the epilogue for runs with a focus. It is a separate feature because it must run before the
// epilogues that replace the cluster.
func FocusedFuzz() Feature {
	return Feature{Name: "focused crowd", Epilogue: &Epilogue{
		Due: func(w *World) bool { return w.userState.focusCommands > 0 },
		Run: func(w *World) {
			w.withCrowd("a crowd gives many commands about one thing", func() {
				w.crowd.comparesState = true
				chatfuzz.RunFocused(w.crowd, w.model(), w.crowd.r.UpTo, w.userState.focusCommands, w.userState.focus,
					w.Plan.HasErasure())
			})
		},
	}}
}

// addFocus gives two plans in five a focus. It never sets Arg, because the swarm epilogue makes the same moves. Larger
// profiles drop a quarter of the client operations, which makes up for some of the swarm's cost.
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

// Focused randomly decides whether a command should target the run's focus of this kind. The focused message is in the
// focused room.
func (w *World) Focused(on chatfuzz.Focus, r *plan.Roll) bool {
	return (w.userState.focus == on || (on == chatfuzz.OneRoom && w.userState.focus == chatfuzz.OneMessage)) && r.UpTo(5) > 0
}
