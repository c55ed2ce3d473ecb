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

// Roll returns a stream of random values that depends only on the seed, purpose and nth. purpose can be any string, and
// nth separates its uses, such as one for each fault ID. The same arguments always return the same values.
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
