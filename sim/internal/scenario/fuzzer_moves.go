package scenario

import (
	"slices"

	"parley/core/replica"
	"parley/sim/internal/chatfuzz"
	"parley/sim/internal/describe"
)

// move reports whether the next move of kind do is allowed, and returns the argument to use for it.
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

// filterByPlan returns the requests that the plan has not removed. Requests for a feature level are always kept, because the
// checks rely on that level and could otherwise fail in the same way without a bug.
func (c *fuzzCluster) filterByPlan(requests []chatfuzz.Request) []chatfuzz.Request {
	isDrill := c.r == nil // a fixed scenario that only uses sendRequests; its requests aren't moves
	if isDrill || (c.w.Moves.AllowsAll() && c.w.Tape == nil) {
		return requests
	}
	return slices.DeleteFunc(slices.Clone(requests), func(o chatfuzz.Request) bool {
		_, needed := o.Query.(replica.Require)
		return !needed && !c.mayMove(describe.Kind(o.Command, o.Query))
	})
}
