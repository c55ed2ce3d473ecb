package world

import "parley/sim/plan"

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

// Next returns the next move of kind do, and whether the plan allows it. For a listed move, it also resumes r where the
// recorded run was.
func (m *fuzzMoves) Next(do string, arg int, r *plan.Roll) (move plan.Move, isAllowed bool) {
	move = plan.Move{Segment: m.segment, Do: do, Nth: m.made[do], RandomOffset: r.Offset(), Arg: arg}
	m.made[do]++
	if m.AllowsAll() {
		return move, true
	}
	move, isAllowed = m.listed[moveName{m.segment, do, move.Nth}]
	if isAllowed {
		r.SetOffset(move.RandomOffset)
	}
	return move, isAllowed
}

// BeginSegment restarts the numbering of moves.
func (m *fuzzMoves) BeginSegment(name string) {
	m.segment = name
	clear(m.made)
}

// AllowsAll reports whether the plan lists no moves.
func (m *fuzzMoves) AllowsAll() bool { return len(m.listed) == 0 }
