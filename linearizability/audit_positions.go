package linearizability

import (
	"cmp"
	"slices"
)

// auditPositions checks that the log positions in responses agree with real time: a call never has a lower position than
// one that returned before it started. It also checks that a command keeps its position when it is sent again.
func (k *checker) auditPositions() {
	byStart := slices.DeleteFunc(slices.Clone(k.calls), func(c *call) bool { return !c.succeeded() || c.answer.Pos == 0 })
	byEnd := slices.Clone(byStart)
	slices.SortStableFunc(byEnd, func(a, b *call) int { return cmp.Compare(a.to, b.to) })
	var highest *call                // among the calls that have returned
	previous := map[uint64]*call{}   // the last call of each process, which clock skew can't reorder
	commands := map[string][]*call{} // the commands of each device, sorted by number
	for _, c := range byStart {
		for ; len(byEnd) > 0 && byEnd[0].to < c.from; byEnd = byEnd[1:] {
			if highest == nil || byEnd[0].answer.Pos > highest.answer.Pos {
				highest = byEnd[0]
			}
		}
		sent := commands[c.Dev]
		i, isRetry := slices.BinarySearchFunc(sent, c, func(a, b *call) int { return cmp.Compare(a.Dseq, b.Dseq) })
		switch {
		case !isRetry:
			k.auditOrder(highest, c)
			if previous[c.P] != highest {
				k.auditOrder(previous[c.P], c)
			}
		case sent[i].answer.Pos != c.answer.Pos:
			first := sent[i]
			k.violation(RulePositions, []*call{c, first}, "command %d of %s took effect at both %d (call %d) and %d (call %d)",
				c.Dseq, k.describeCaller(c), first.answer.Pos, first.ID, c.answer.Pos, c.ID)
		}
		if !isRetry && c.Dseq != 0 && c.Dev != Operator && !c.isIntegrationPost() {
			commands[c.Dev] = slices.Insert(sent, i, c)
		}
		previous[c.P] = c
	}
}

// auditOrder checks the positions of two calls, of which earlier returned before later started. earlier may be nil.
func (k *checker) auditOrder(earlier, later *call) {
	if earlier == nil {
		return
	}
	if later.answer.Pos < earlier.answer.Pos || (later.answer.Pos == earlier.answer.Pos && later.isSend()) {
		k.violation(RulePositions, []*call{later, earlier},
			"call %d of %s has log position %d, but started after call %d had returned with %d",
			later.ID, k.describeCaller(later), later.answer.Pos, earlier.ID, earlier.answer.Pos)
	}
}
