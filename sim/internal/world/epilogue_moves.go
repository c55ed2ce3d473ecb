package world

import (
	"slices"

	"parley/core/replica"
	"parley/sim/internal/chatfuzz"
	"parley/sim/internal/describe"
	"parley/sim/plan"
)

// fuzzMoves makes the actions of package chatfuzz shrinkable. A recording lists the moves that were made, and a plan that
// lists moves allows only those.
type fuzzMoves struct {
	listed  map[moveName]plan.Move // if empty, all moves are allowed
	segment string
	made    map[string]int // the number of moves in this turn, by kind
}

type moveName struct {
	segment, do string
	nth         int
}

func newFuzzMoves(list []plan.Move) fuzzMoves {
	m := fuzzMoves{listed: map[moveName]plan.Move{}, made: map[string]int{}}
	for _, move := range list {
		m.listed[moveName{move.Segment, move.Do, move.Nth}] = move
	}
	return m
}

// move reports whether the next move of kind do is allowed, and returns the argument to use for it.
func (c *fuzzCluster) move(do string, arg int) (int, bool) {
	m := &c.w.moves
	move := plan.Move{Segment: m.segment, Do: do, Nth: m.made[do], RandomOffset: c.r.Drawn(), Arg: arg}
	m.made[do]++
	if len(m.listed) > 0 {
		listed, ok := m.listed[moveName{m.segment, do, move.Nth}]
		if !ok {
			return arg, false
		}
		move = listed
		c.r.Resume(move.RandomOffset)
	}
	if t := c.w.tape.Tape; t != nil && !c.Failed() {
		t.Moves = append(t.Moves, move)
	}
	return move.Arg, true
}

func (c *fuzzCluster) mayMove(do string) bool {
	_, ok := c.move(do, 0)
	return ok && !c.Failed()
}

func (c *fuzzCluster) BeginSegment(name string, left int) (int, bool) {
	c.w.moves.segment = name
	clear(c.w.moves.made)
	return c.move("turn", left)
}

func (c *fuzzCluster) PickScenario(drawn int) (int, bool) { return c.move("story", drawn) }

// allowed returns the orders that the plan has not removed. Requests for a feature level are always kept, because the
// checks rely on that level and could otherwise fail in the same way without a bug.
func (c *fuzzCluster) allowed(orders []chatfuzz.Request) []chatfuzz.Request {
	isDrill := c.r == nil // a fixed scenario that only uses sendOrders; its orders aren't moves
	if isDrill || (len(c.w.moves.listed) == 0 && c.w.tape.Tape == nil) {
		return orders
	}
	return slices.DeleteFunc(slices.Clone(orders), func(o chatfuzz.Request) bool {
		_, needed := o.Query.(replica.Require)
		return !needed && !c.mayMove(describe.Kind(o.Command, o.Query))
	})
}
