package crosscheck

import (
	"slices"

	"github.com/anishathalye/porcupine"
)

// object identifies a name, a room or group DM, or the DM between two accounts.
type object struct {
	name      string
	room      uint64
	low, high uint64
}

// partition holds all operations on one object. A history is linearizable if the history of each object is (Herlihy and
// Wing, theorem 1).
type partition struct {
	object
	entries []*entry
	end     int64 // a time after every response

	// The remaining fields summarise what the responses reveal about a conversation. They let the search skip orders
	// that are bound to fail.
	highestSeq       uint64
	ackedSeqs        map[uint64]bool    // sequence numbers of acknowledged sends
	observedMessages map[uint64]message // unedited messages in pages, by sequence number
	observedEdits    map[message]bool   // sequence numbers and texts of the edited messages in pages
}

// entry is an operation in a partition.
type entry struct {
	operation
	call     *call
	optional bool // the operation may take effect at any time after its call, or never
}

// partitions holds the partitions in the order of their first operations, which makes reports deterministic.
type partitions struct {
	list     []*partition
	byObject map[object]*partition
	end      int64
}

func (all *partitions) of(o object) *partition {
	if all.byObject[o] == nil {
		all.byObject[o] = &partition{object: o, end: all.end, ackedSeqs: map[uint64]bool{}, observedMessages: map[uint64]message{},
			observedEdits: map[message]bool{}}
		all.list = append(all.list, all.byObject[o])
	}
	return all.byObject[o]
}

func (p *partition) add(c *call, op operation, optional bool) {
	p.entries = append(p.entries, &entry{op, c, optional})
	if optional {
		return
	}
	p.highestSeq = max(p.highestSeq, op.number)
	if op.kind == deliver {
		p.ackedSeqs[op.number] = true
	}
	for i, m := range op.messages {
		switch {
		case op.kind == send:
			p.ackedSeqs[op.number-uint64(i)] = true
		case op.kind == read && m.edited:
			p.observedEdits[message{number: m.number, text: m.text}] = true
		case op.kind == read:
			p.observedMessages[m.number] = m
		}
	}
}

// hasGaps reports whether the conversation has sequence numbers that no acknowledged send received.
func (p *partition) hasGaps() bool { return uint64(len(p.ackedSeqs)) < p.highestSeq }

// isUnneeded reports whether an optional operation, which need not have taken effect, can be left out because no
// response depends on it. If a valid order with it exists, so does one without it.
func (p *partition) isUnneeded(e *entry) bool {
	if !e.optional {
		return false
	}
	if e.kind == send || e.kind == deliver {
		return !p.hasGaps()
	}
	return e.kind == edit && !p.observedEdits[message{number: e.number, text: e.messages[0].text}]
}

// mayHaveSeq reports whether the responses allow the message of an optional operation to have the given sequence
// number.
func (p *partition) mayHaveSeq(m message, number uint64) bool {
	shown, isShown := p.observedMessages[number]
	return number <= p.highestSeq && !p.ackedSeqs[number] && (!isShown || shown.matches(m))
}

// endOfHistory is both a sentinel operation that follows every response and the state after it. An optional operation
// that never took effect is ordered after the sentinel.
type endOfHistory struct{}

// history returns the partition's operations in Porcupine's format.
func (p *partition) history() []porcupine.Operation {
	var ops []porcupine.Operation
	for _, e := range p.entries {
		switch {
		case p.isUnneeded(e):
		case e.optional:
			ops = append(ops, porcupine.Operation{Input: e, Output: p, Call: e.call.from, Return: p.end + 1})
		default:
			ops = append(ops, porcupine.Operation{Input: e, Output: p, Call: e.call.from, Return: e.call.to})
		}
	}
	if slices.ContainsFunc(ops, func(o porcupine.Operation) bool { return o.Return > p.end }) {
		ops = append(ops, porcupine.Operation{Input: endOfHistory{}, Output: p, Call: p.end, Return: p.end + 1})
	}
	return ops
}

// newModel returns the model in Porcupine's format. An operation's input is its entry, including the response, and its
// output is its partition.
func newModel() porcupine.Model {
	return porcupine.Model{
		Init: func() any { return state{} },
		Step: func(from, input, output any) (bool, any) {
			s, running := from.(state)
			e, isEntry := input.(*entry)
			if !running || !isEntry {
				return true, endOfHistory{}
			}
			switch p := output.(*partition); {
			case e.optional && e.kind == send && !p.mayHaveSeq(e.messages[0], s.count+1):
				return false, nil
			case e.optional && e.kind == deliver && !p.mayHaveSeq(s.items[e.item].message, s.count+1):
				return false, nil
			}
			if ok, next := s.step(&e.operation); ok {
				return true, next
			}
			return false, nil
		},
		Equal: func(a, b any) bool {
			s, sRunning := a.(state)
			t, tRunning := b.(state)
			return sRunning == tRunning && s.equal(t)
		},
	}
}

// search runs Porcupine's search for a valid order, using at most budget steps. Porcupine supports only a time limit,
// so the steps are counted here. Once the budget is exhausted, every step fails and the search unwinds.
func (p *partition) search(budget int) (result porcupine.CheckResult, steps int) {
	ops := p.history()
	plain := newModel()
	counted := plain
	counted.Step = func(from, input, output any) (bool, any) {
		if steps++; steps > budget {
			return false, nil
		}
		ok, next := plain.Step(from, input, output)
		// Porcupine stores one bit per operation with each state. Charging for that makes the budget limit memory too.
		if ok {
			steps += len(ops) / 1024
		}
		// Charge for the scheduled messages too, because the new state has its own copy of them.
		if s, running := next.(state); running && input.(*entry).kind >= schedule {
			steps += len(s.items)
		}
		return ok, next
	}
	counted.Equal = func(a, b any) bool {
		steps++
		return plain.Equal(a, b)
	}
	switch {
	case porcupine.CheckOperations(counted, ops):
		return porcupine.Ok, steps
	case steps > budget:
		return porcupine.Unknown, budget
	}
	return porcupine.Illegal, steps
}
