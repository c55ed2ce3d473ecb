package world

import "parley/sim/plan"

// fuzzMoves lets the shrinker remove individual actions (moves) of package chatfuzz. A recorded run lists the moves
// that it made. The shrinker puts a subset into the plan, and the next run skips all other moves.
type fuzzMoves struct {
	listed      map[moveKey]plan.Move // if empty, all moves are allowed
	segment     string
	countByKind map[string]int // the number of moves in this segment, by kind
}

type moveKey struct {
	segment, do string
	nth         int
}

func newFuzzMoves(list []plan.Move) fuzzMoves {
	m := fuzzMoves{listed: map[moveKey]plan.Move{}, countByKind: map[string]int{}}
	for _, move := range list {
		m.listed[moveKey{move.Segment, move.Do, move.Nth}] = move
	}
	return m
}

// Next returns the next move of kind do, and whether the plan allows it. For a listed move, it also sets r to its
// recorded position, so that skipped moves don't change this move's random values.
func (m *fuzzMoves) Next(do string, arg int, r *plan.Roll) (move plan.Move, isAllowed bool) {
	move = plan.Move{Segment: m.segment, Do: do, Nth: m.countByKind[do], RandomOffset: r.Offset(), Arg: arg}
	m.countByKind[do]++
	if m.AllowsAll() {
		return move, true
	}
	move, isAllowed = m.listed[moveKey{m.segment, do, move.Nth}]
	if isAllowed {
		r.SetOffset(move.RandomOffset)
	}
	return move, isAllowed
}

// BeginSegment restarts the numbering of moves.
func (m *fuzzMoves) BeginSegment(name string) {
	m.segment = name
	clear(m.countByKind)
}

// AllowsAll reports whether the plan lists no moves.
func (m *fuzzMoves) AllowsAll() bool { return len(m.listed) == 0 }
