package world

import "parley/sim/plan"

// The purposes of a world's draws. Traces depend on these numbers. A new purpose needs none: see
// World.Roll and Client.Roll.
const (
	tiePurpose    plan.Purpose = 1
	linkPurpose   plan.Purpose = 3
	diskPurpose   plan.Purpose = 4
	lifePurpose   plan.Purpose = 5
	clockPurpose  plan.Purpose = 6
	streamPurpose plan.Purpose = 7
	shellPurpose  plan.Purpose = 8
	opPurpose     plan.Purpose = 9
)

// Roll returns the random values for the nth use of a purpose, which may be any text.
func (w *World) Roll(purpose string, nth uint64) *plan.Roll {
	return w.dice.Roll(lifePurpose, plan.HashText(purpose)^nth)
}
