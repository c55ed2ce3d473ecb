package world

import "parley/sim/plan"

// These purposes separate a run's random streams. Changing the numbers changes every trace. New code doesn't need a
// constant, because World.Roll and Client.Roll take a string.
const (
	tiePurpose    plan.RandomStream = 1
	linkPurpose   plan.RandomStream = 3
	diskPurpose   plan.RandomStream = 4
	lifePurpose   plan.RandomStream = 5
	clockPurpose  plan.RandomStream = 6
	streamPurpose plan.RandomStream = 7
	shellPurpose  plan.RandomStream = 8
	opPurpose     plan.RandomStream = 9
)

// Roll returns the random stream for the nth use of a purpose, which can be any string.
func (w *World) Roll(purpose string, nth uint64) *plan.Roll {
	return w.dice.Roll(lifePurpose, plan.HashText(purpose)^nth)
}
