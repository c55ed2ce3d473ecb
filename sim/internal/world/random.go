package world

import "parley/sim/plan"

// These purposes separate a run's random streams. Changing the numbers changes every trace. New code doesn't need a
// constant, because World.Roll and Client.Roll take a string.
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

// Roll returns the random stream for the nth use of a purpose, which can be any string.
func (w *World) Roll(purpose string, nth uint64) *plan.Roll {
	return w.dice.Roll(lifePurpose, plan.HashText(purpose)^nth)
}
