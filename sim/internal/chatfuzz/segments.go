package chatfuzz

import (
	"fmt"
	"slices"
)

// segmentFilter lets a plan skip parts of the fuzzer's work, so that a failure can be shrunk. See plan.Move.
type segmentFilter interface {
	// BeginSegment starts a named part, and reports whether it should run. It also returns how many commands were left at this
	// point when the plan was recorded.
	BeginSegment(name string, left int) (int, bool)
	// PickScenario returns which scenario the current segment runs, and whether it runs one.
	PickScenario(drawn int) (int, bool)
}

// beginSegment starts a part of the fuzzer's work that shrinking may skip, and reports whether it should run. Its name
// and number must be unique within a simulation run.
func (c *fuzzer) beginSegment(name string, number int) bool {
	left, ok := c.cluster.BeginSegment(fmt.Sprint(name, " ", number), c.commandsLeft)
	c.commandsLeft = left
	return ok
}

// runOneOf runs a random scenario, and repeats none until all have run. unused holds the indexes of the scenarios that
// have not run yet.
func (c *fuzzer) runOneOf(unused *[]int, scenarios ...func()) {
	if len(*unused) == 0 {
		for i := range scenarios {
			*unused = append(*unused, i)
		}
	}
	i := c.randIntn(len(*unused))
	scenario, ok := c.cluster.PickScenario((*unused)[i])
	*unused = slices.Delete(*unused, i, i+1)
	if ok && scenario >= 0 && scenario < len(scenarios) {
		scenarios[scenario]()
	}
}
