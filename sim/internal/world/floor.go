package world

import (
	"time"

	"parley/sim/internal/check"
	"parley/sim/plan"
)

// Every cluster starts below chat.FloorLevel and raises itself as soon as it has a leader. That takes one commit and is
// usually over before the first random fault, so this file aims faults at it.

// MinLevelFaults returns the feature that interrupts a new cluster's first raise.
func MinLevelFaults() Feature { return Feature{Name: "floor faults", Mix: interruptFirstRaise} }

// interruptFirstRaise affects a fifth of the plans. It crashes, pauses or isolates the first one or two leaders that
// propose the raise.
func interruptFirstRaise(p *plan.Plan, r *plan.Roll) {
	if r.UpTo(5) != 0 {
		return
	}
	for i := range 1 + r.UpTo(2) {
		p.Faults = append(p.Faults, plan.Fault{
			ID:   plan.HashText("first raise")>>16 + uint64(i),
			Kind: []plan.FaultKind{plan.CrashWhen, plan.CrashWhen, plan.PauseWhen, plan.IsolateWhen}[r.UpTo(4)],
			On:   plan.ThatOne, When: check.FloorProposed, Nth: i + 1,
			For: plan.Span(r.Between(20*time.Millisecond, time.Second)),
		})
	}
}
