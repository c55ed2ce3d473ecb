package linearizability

import (
	"time"

	"github.com/anishathalye/porcupine"
)

// Porcupine, which others trust, is the second opinion: nobody is accused on the word of our own
// engine alone where porcupine can be asked.

// Porcupine keeps every configuration that it comes to, with a bit for every operation, and
// branches on every read. What is larger than this, or takes it more steps, it is not asked about.
const (
	confirmOperations = 1000
	confirmSteps      = 200_000
)

// backstop ends a search that the steps did not end. It is far beyond what they allow, so that the
// verdict does not depend on the machine.
const backstop = 10 * time.Minute

// confirm asks porcupine about a part for which the engine found no order.
func (s *searcher) confirm(part []*operation, stats *Stats) searched {
	if len(part) > confirmOperations {
		return foundNone
	}
	switch s.oracle(part, confirmSteps) {
	case foundOrder:
		return disputed
	case foundNone:
		stats.Confirmed = true
	}
	return foundNone
}

// oracle searches a part with porcupine. That has no budget of its own, so the steps are counted here;
// when they are used up nothing fits any more, and the search unwinds.
func (s *searcher) oracle(ops []*operation, budget int) searched {
	sp, steps := s.compiler.compile(s.record, ops)
	history := make([]porcupine.Operation, len(steps))
	for i := range steps {
		st := &steps[i]
		history[i] = porcupine.Operation{ClientId: i, Input: st, Call: stamp(st.call), Return: stamp(st.ret)}
	}
	model := sp.model(sp.initial())
	try := model.Step
	model.Step = func(from, input, output any) (bool, any) {
		if budget--; budget < 0 {
			return false, from
		}
		return try(from, input, output)
	}
	switch result := porcupine.CheckOperationsTimeout(model, history, backstop); {
	case sp.imprecise:
	case result == porcupine.Ok:
		return foundOrder
	case result == porcupine.Illegal && budget >= 0:
		return foundNone
	}
	return gaveUp
}

// model is the specification as porcupine takes it.
func (sp *spec) model(start *state) porcupine.Model {
	return porcupine.Model{
		Init: func() any { return start },
		Step: func(from, input, _ any) (bool, any) {
			next := from.(*state).clone()
			_, ok := sp.step(next, input.(*step))
			return ok, next
		},
		Equal:             func(a, b any) bool { return a.(*state).equal(b.(*state)) },
		Hash:              func(s any) uint64 { return s.(*state).hash.a },
		DescribeOperation: func(input, _ any) string { return harmless(input.(*step).describe()) },
		DescribeState:     func(s any) string { return harmless(sp.describe(s.(*state))) },
	}
}

// stamp keeps a time within porcupine's signed ones; forever stays the last.
func stamp(t uint64) int64 { return int64(min(t, 1<<63-1)) }
