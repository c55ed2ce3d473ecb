package linearizability

import (
	"slices"

	"github.com/anishathalye/porcupine"
)

// Porcupine stores one bit per operation with every state that it visits, so its memory grows quadratically. This file
// therefore cuts a long conversation at points in time, and has Porcupine search one segment after another.
//
// A segment is finished once it has ordered every operation that returned before the cut. The next segment starts from
// the resulting state, and inherits the operations that are still pending. Every valid order passes through such a
// boundary, so cutting changes no verdict as long as the search backtracks: if a segment has no valid order, the
// previous segment must find another boundary. That is rare, because the responses usually fix the state.

// segmentSize is the number of calls that start in one segment.
const segmentSize = 500

// The search measures its work in units of a rejected step, which is much cheaper than an accepted one.
const (
	stepCost       = 16
	maxSegmentWork = 1 << 30 // for one segment
)

// searchNode is a state of the model, and the order of operations that led there from the start of a segment.
type searchNode struct {
	state
	pageProgress
	previous     *searchNode
	last         *entry
	depth        int // the number of operations since the start of the history
	remainingOps int // the number of operations that the segment must still order
}

// boundary is where one segment ends and the next starts.
type boundary struct {
	searchNode
	pending []*entry
}

// segment is one run of Porcupine.
type segment struct {
	pruner   *pruner
	start    searchNode
	entries  []*entry
	cutTime  int64      // the operations that return before this time are due
	isLast   bool       // all operations that are not optional are due
	deadEnds []boundary // from which the next segment has failed

	remainingWork int
	end           *boundary // the result, or nil if there is no valid order
	deepest       *searchNode
}

// search is the result of searching one object's operations for a valid order.
type search struct {
	partition       *partition
	result          porcupine.CheckResult
	first           *segment
	furthestFailure *segment // the failed segment that got furthest
	cost            int
}

func (s *search) steps() int { return s.cost / stepCost }

// searchObject searches for a valid order, in segments of the given size.
func searchObject(p *partition, budget, size int) *search {
	s := searchSegments(p, budget, size)
	if s.result != porcupine.Unknown {
		return s
	}
	// Concurrent edits leave many boundaries to rule out. Ignoring those of other messages can only remove conflicts,
	// so a conflict that remains is real.
	if simpler := p.withoutEditsExcept(s.furthestFailure.disputedSeq()); simpler != nil {
		again := searchSegments(simpler, budget, size)
		again.cost += s.cost
		s.cost = again.cost
		if again.result == porcupine.Illegal {
			return again
		}
	}
	return s
}

func searchSegments(p *partition, budget, size int) *search {
	s := &search{partition: p, result: porcupine.Illegal}
	shortcuts := newPruner(p)
	count := max(1, (len(shortcuts.entries)+size-1)/size)
	budget = min(budget, maxSegmentWork/stepCost) * stepCost
	allowance := int64(budget) + int64(budget/50)*int64(count-1)
	deadEnds := make([][]boundary, count+1)
	for path := []boundary{{}}; len(path) > 0; {
		i := len(path) - 1
		if i == count {
			s.result = porcupine.Ok
			break
		}
		pc := newSegment(shortcuts, path[i], i*size, size)
		pc.deadEnds = deadEnds[i+1]
		if s.first == nil {
			s.first = pc
		}
		fuel := int(min(int64(budget), allowance))
		pc.run(fuel)
		allowance -= int64(fuel - pc.remainingWork)
		s.cost += fuel - pc.remainingWork
		if pc.end != nil {
			path = append(path, *pc.end)
			continue
		}
		if s.furthestFailure == nil || pc.deepest.depth > s.furthestFailure.deepest.depth {
			s.furthestFailure = pc
		}
		if pc.remainingWork < 0 {
			s.result = porcupine.Unknown
			break
		}
		deadEnds[i] = append(deadEnds[i], path[i])
		path = path[:i]
	}
	return s
}

// newSegment returns the segment that starts at a boundary and adds up to size entries, from the index first on.
func newSegment(shortcuts *pruner, from boundary, first, size int) *segment {
	all := shortcuts.entries
	next := min(first+size, len(all))
	pc := &segment{pruner: shortcuts, start: from.searchNode, entries: slices.Concat(from.pending, all[first:next]),
		isLast: next == len(all)}
	if !pc.isLast {
		pc.cutTime = all[next].from
	}
	for _, e := range pc.entries {
		if pc.isDue(e) {
			pc.start.remainingOps++
		}
	}
	return pc
}

func (pc *segment) isDue(e *entry) bool { return !e.optional && (pc.isLast || e.to < pc.cutTime) }

// run has Porcupine search the segment. Porcupine supports only a time limit, so the steps are counted here. Once the
// work limit is used up, every step fails and the search unwinds.
func (pc *segment) run(fuel int) {
	pc.remainingWork = fuel
	pc.deepest = &pc.start
	if pc.start.remainingOps == 0 {
		pc.finish(&pc.start)
		return
	}
	porcupine.CheckOperations(porcupineModel, pc.history())
}

// history returns the segment in Porcupine's format. An operation's input is its entry, which includes the response,
// and its output is the segment.
func (pc *segment) history() []porcupine.Operation {
	ops := make([]porcupine.Operation, len(pc.entries))
	for i, e := range pc.entries {
		ops[i] = porcupine.Operation{Input: e, Output: pc, Call: e.from, Return: e.to}
	}
	return ops
}

// finished is Porcupine's state once a segment has reached a boundary. It accepts the operations that remain pending.
type finished struct{}

// porcupineModel adapts model.go to Porcupine. Its state is nil at the start of a segment, then a *searchNode, and
// finally finished.
var porcupineModel = porcupine.Model{
	Init: func() any { return nil },
	Step: func(from, input, output any) (bool, any) {
		pc := output.(*segment)
		switch at := from.(type) {
		case nil:
			return pc.step(&pc.start, input.(*entry))
		case *searchNode:
			return pc.step(at, input.(*entry))
		}
		return true, finished{}
	},
	Equal: func(a, b any) bool {
		s, sRunning := a.(*searchNode)
		t, tRunning := b.(*searchNode)
		return sRunning == tRunning && (!sRunning || s.equal(t.state))
	},
}

func (pc *segment) step(at *searchNode, e *entry) (bool, any) {
	pc.remainingWork--
	if pc.remainingWork < 0 || !pc.pruner.isWorthTrying(at, e) {
		return false, nil
	}
	ok, after := at.step(&e.operation)
	if !ok {
		return false, nil
	}
	pc.remainingWork -= stepCost
	if e.kind >= schedule { // the new state has its own copy of the scheduled messages
		pc.remainingWork -= stepCost * len(after.items)
	}
	pc.remainingWork -= stepCost * (len(pc.entries) / 1024) // the bits that Porcupine stores
	next := &searchNode{state: after, pageProgress: at.after(e), previous: at, last: e, depth: at.depth + 1,
		remainingOps: at.remainingOps}
	if next.depth > pc.deepest.depth {
		pc.deepest = next
	}
	if pc.isDue(e) {
		next.remainingOps--
	}
	if next.remainingOps > 0 {
		return true, next
	}
	return pc.finish(next), finished{}
}

// finish makes a search node the end of the segment, unless the next segment has already failed from there.
func (pc *segment) finish(at *searchNode) bool {
	end := boundary{searchNode: *at, pending: pc.unorderedEntries(at)}
	end.previous = nil // lets the rest of the segment be collected
	end.last = nil
	pc.remainingWork -= len(pc.entries) + len(pc.deadEnds)
	// Count the bits that Porcupine stores for the pending operations.
	pc.remainingWork -= stepCost * min(len(end.pending)*(len(pc.entries)/1024), maxSegmentWork/stepCost)
	if pc.remainingWork < 0 {
		return false
	}
	for _, dead := range pc.deadEnds {
		if slices.Equal(dead.pending, end.pending) && dead.equal(end.state) {
			return false
		}
	}
	pc.end = &end
	return true
}

// unorderedEntries returns the segment's entries that have not taken effect at a search node.
func (pc *segment) unorderedEntries(at *searchNode) (left []*entry) {
	ordered := map[*entry]bool{}
	for p := at; p.last != nil; p = p.previous {
		if at.remainingOps > 0 || !pc.isDue(p.last) {
			ordered[p.last] = true
		}
	}
	for _, e := range pc.entries {
		if !ordered[e] && (at.remainingOps > 0 || !pc.isDue(e)) {
			left = append(left, e)
		}
	}
	return left
}

// withoutEditsExcept returns a copy of the partition that has only the edits of one message, and accepts any edited text
// for the others. It returns nil if there are no other edits.
func (p *partition) withoutEditsExcept(number uint64) *partition {
	simpler := *p
	simpler.entries = slices.DeleteFunc(slices.Clone(p.entries), func(e *entry) bool {
		return e.kind == edit && e.seq != number
	})
	if len(simpler.entries) == len(p.entries) {
		return nil
	}
	simpler.acceptAnyEditedText(func(_ *entry, m *message) bool { return m.seq != number })
	return &simpler
}
