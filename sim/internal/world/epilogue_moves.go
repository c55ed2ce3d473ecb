package world

import (
	"slices"

	"parley/core/replica"
	"parley/sim/internal/crowd"
	"parley/sim/internal/describe"
	"parley/sim/plan"
)

// crowdMoves lets shrinking work on crowds. A tape records their moves, and a plan that lists moves allows only those.
type crowdMoves struct {
	listed map[moveName]plan.Move // empty: all are allowed
	turn   string
	made   map[string]int // in this turn, by kind
}

type moveName struct {
	turn, do string
	nth      int
}

func newCrowdMoves(list []plan.Move) crowdMoves {
	m := crowdMoves{listed: map[moveName]plan.Move{}, made: map[string]int{}}
	for _, move := range list {
		m.listed[moveName{move.Turn, move.Do, move.Nth}] = move
	}
	return m
}

// move says whether the crowd may make its next move of a kind, and with which choice.
func (c *crowdCluster) move(do string, arg int) (int, bool) {
	m := &c.w.moves
	move := plan.Move{Turn: m.turn, Do: do, Nth: m.made[do], Drawn: c.r.Drawn(), Arg: arg}
	m.made[do]++
	if len(m.listed) > 0 {
		listed, ok := m.listed[moveName{m.turn, do, move.Nth}]
		if !ok {
			return arg, false
		}
		move = listed
		c.r.Resume(move.Drawn)
	}
	if t := c.w.tape.Tape; t != nil && !c.Over() {
		t.Moves = append(t.Moves, move)
	}
	return move.Arg, true
}

func (c *crowdCluster) may(do string) bool {
	_, ok := c.move(do, 0)
	return ok && !c.Over()
}

func (c *crowdCluster) Turn(name string, left int) (int, bool) {
	c.w.moves.turn = name
	clear(c.w.moves.made)
	return c.move("turn", left)
}

func (c *crowdCluster) Story(drawn int) (int, bool) { return c.move("story", drawn) }

// allowed returns the orders that the plan has not left out. Checks rely on the feature level that a crowd asks for, so
// without that request a world could fail in the same way, and have no bug.
func (c *crowdCluster) allowed(orders []crowd.Order) []crowd.Order {
	isDrill := c.r == nil // it only borrows give: its orders are fixed, and are no moves
	if isDrill || (len(c.w.moves.listed) == 0 && c.w.tape.Tape == nil) {
		return orders
	}
	return slices.DeleteFunc(slices.Clone(orders), func(o crowd.Order) bool {
		_, needed := o.Query.(replica.Require)
		return !needed && !c.may(describe.Kind(o.Command, o.Query))
	})
}
