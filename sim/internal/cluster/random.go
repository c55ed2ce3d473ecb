package cluster

import "parley/sim/plan"

// These purposes separate a run's random streams. Changing the numbers changes every trace. New code doesn't need a
// constant, because Cluster.Roll and Client.Roll take a string.
const (
	tiePurpose    plan.RandomStream = 1
	LinkPurpose   plan.RandomStream = 3
	DiskPurpose   plan.RandomStream = 4
	LifePurpose   plan.RandomStream = 5
	ClockPurpose  plan.RandomStream = 6
	StreamPurpose plan.RandomStream = 7
	shellPurpose  plan.RandomStream = 8
	OpPurpose     plan.RandomStream = 9
)

// Roll returns the random stream for the nth use of a purpose, which can be any string.
func (cl *Cluster) Roll(purpose string, nth uint64) *plan.Roll {
	return cl.Dice.Roll(LifePurpose, plan.HashText(purpose)^nth)
}

// Bit converts a condition to 1 or 0.
func Bit(b bool) uint64 {
	if b {
		return 1
	}
	return 0
}
