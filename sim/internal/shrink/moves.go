package shrink

import (
	"slices"

	"parley/sim/plan"
)

// removeMoves removes actions of the chat fuzzer: first whole segments, then all actions of one kind, then single
// actions.
func (s *shrinker) removeMoves() {
	if !s.recordMoves() {
		return
	}
	s.removeMoveGroups(func(m plan.Move) (plan.Move, bool) { return plan.Move{Segment: m.Segment}, true })
	s.recordMoves()
	s.removeMoveGroups(func(m plan.Move) (plan.Move, bool) { return plan.Move{Do: m.Do}, !m.IsSegment() })
	s.removeMoveGroups(func(m plan.Move) (plan.Move, bool) { return m, !m.IsSegment() })
}

// recordMoves records the chat fuzzer's actions in the plan, and reports whether there are any.
func (s *shrinker) recordMoves() bool {
	if s.over {
		return false
	}
	s.reset(func(p *plan.Plan) { p.Moves = s.o.Record(*p).Moves })
	return len(s.plan().Moves) > 0
}

// removeMoveGroups removes groups of fuzzer actions. It keeps the first action, because an empty list would allow all
// of them.
func (s *shrinker) removeMoveGroups(groupOf func(plan.Move) (group plan.Move, removable bool)) {
	places := map[plan.Move]int{}
	for _, m := range s.plan().Moves {
		group, removable := groupOf(m)
		if _, known := places[group]; removable && !known {
			places[group] = len(places)
		}
	}
	s.thin(len(places), func(p plan.Plan, kept []bool) plan.Plan {
		first := p.Moves[0]
		p.Moves = slices.DeleteFunc(slices.Clone(p.Moves), func(m plan.Move) bool {
			group, removable := groupOf(m)
			return removable && !kept[places[group]] && m != first
		})
		return p
	})
}
