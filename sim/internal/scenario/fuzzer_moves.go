package scenario

import (
	"slices"

	"parley/core/replica"
	"parley/sim/internal/chatfuzz"
	"parley/sim/internal/describe"
)

// move reports whether the plan allows the fuzzer's next action of kind do, and returns the argument to use for it.
// Only shrunk plans forbid actions; see world/fuzzer_moves.go.
func (c *fuzzCluster) move(do string, arg int) (int, bool) {
	move, isAllowed := c.w.Moves.Next(do, arg, c.r)
	if !isAllowed {
		return arg, false
	}
	if t := c.w.Tape; t != nil && !c.Failed() {
		t.Moves = append(t.Moves, move)
	}
	return move.Arg, true
}

func (c *fuzzCluster) mayMove(do string) bool {
	_, ok := c.move(do, 0)
	return ok && !c.Failed()
}

func (c *fuzzCluster) BeginSegment(name string, left int) (int, bool) {
	c.w.Moves.BeginSegment(name)
	return c.move("turn", left)
}

func (c *fuzzCluster) PickScenario(drawn int) (int, bool) { return c.move("story", drawn) }

// filterByPlan returns the requests that the plan has not removed. Requests for a feature level are always kept,
// because the checks rely on that level and could otherwise fail in the same way without a bug.
func (c *fuzzCluster) filterByPlan(requests []chatfuzz.Request) []chatfuzz.Request {
	isFixedScenario := c.r == nil // it only uses sendRequests, and its requests aren't moves
	if isFixedScenario || (c.w.Moves.AllowsAll() && c.w.Tape == nil) {
		return requests
	}
	return slices.DeleteFunc(slices.Clone(requests), func(o chatfuzz.Request) bool {
		_, needed := o.Query.(replica.Require)
		return !needed && !c.mayMove(describe.Kind(o.Command, o.Query))
	})
}
