package crosscheck

import (
	"slices"

	"github.com/anishathalye/porcupine"
)

// An object is a name, a room or group, or the direct conversation of two accounts.
type object struct {
	name      string
	room      uint64
	low, high uint64
}

// A partition has all operations on one object. A history is linearizable if that of each object is
// (Herlihy and Wing, theorem 1).
type partition struct {
	object
	entries []*entry
	end     int64 // later than every answer

	// What the answers show of a conversation. It spares the search the orders that are bound to fail.
	highest uint64             // of the numbers
	given   map[uint64]bool    // the numbers of acknowledged sends
	shown   map[uint64]message // on pages and with their first texts, by number
	edited  map[message]bool   // the numbers and texts of the edited messages on pages
}

// An entry is an operation in a partition.
type entry struct {
	operation
	call     *call
	optional bool // it may take effect at any time after its call, or never
}

// partitions are in the order of their first operations, so that a report is the same each time.
type partitions struct {
	list     []*partition
	byObject map[object]*partition
	end      int64
}

func (all *partitions) of(o object) *partition {
	if all.byObject[o] == nil {
		all.byObject[o] = &partition{object: o, end: all.end, given: map[uint64]bool{}, shown: map[uint64]message{},
			edited: map[message]bool{}}
		all.list = append(all.list, all.byObject[o])
	}
	return all.byObject[o]
}

func (p *partition) add(c *call, op operation, optional bool) {
	p.entries = append(p.entries, &entry{op, c, optional})
	if optional {
		return
	}
	p.highest = max(p.highest, op.number)
	if op.kind == deliver {
		p.given[op.number] = true
	}
	for i, m := range op.messages {
		switch {
		case op.kind == send:
			p.given[op.number-uint64(i)] = true
		case op.kind == read && m.edited:
			p.edited[message{number: m.number, text: m.text}] = true
		case op.kind == read:
			p.shown[m.number] = m
		}
	}
}

// hasGaps says that the conversation has numbers which no acknowledged send has got.
func (p *partition) hasGaps() bool { return uint64(len(p.given)) < p.highest }

// isUnseen says that no answer needs an optional operation. If there is an order with it, there is one without it.
func (p *partition) isUnseen(e *entry) bool {
	if !e.optional {
		return false
	}
	if e.kind == send || e.kind == deliver {
		return !p.hasGaps()
	}
	return e.kind == edit && !p.edited[message{number: e.number, text: e.messages[0].text}]
}

// mayGet says whether the answers leave a number to the message of an optional operation.
func (p *partition) mayGet(m message, number uint64) bool {
	shown, isShown := p.shown[number]
	return number <= p.highest && !p.given[number] && (!isShown || shown.matches(m))
}

// theEnd is an operation that comes after every answer, and the state to which it leads. An optional operation that
// never took effect is put behind it.
type theEnd struct{}

// history returns the operations as Porcupine takes them.
func (p *partition) history() []porcupine.Operation {
	var ops []porcupine.Operation
	for _, e := range p.entries {
		switch {
		case p.isUnseen(e):
		case e.optional:
			ops = append(ops, porcupine.Operation{Input: e, Output: p, Call: e.call.from, Return: p.end + 1})
		default:
			ops = append(ops, porcupine.Operation{Input: e, Output: p, Call: e.call.from, Return: e.call.to})
		}
	}
	if slices.ContainsFunc(ops, func(o porcupine.Operation) bool { return o.Return > p.end }) {
		ops = append(ops, porcupine.Operation{Input: theEnd{}, Output: p, Call: p.end, Return: p.end + 1})
	}
	return ops
}

// newModel returns the model as Porcupine takes it. An operation's input is its entry, answer included, and its output
// is its partition.
func newModel() porcupine.Model {
	return porcupine.Model{
		Init: func() any { return state{} },
		Step: func(from, input, output any) (bool, any) {
			s, running := from.(state)
			e, isEntry := input.(*entry)
			if !running || !isEntry {
				return true, theEnd{}
			}
			switch p := output.(*partition); {
			case e.optional && e.kind == send && !p.mayGet(e.messages[0], s.count+1):
				return false, nil
			case e.optional && e.kind == deliver && !p.mayGet(s.items[e.item].message, s.count+1):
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

// search has Porcupine look for an order, in at most so many steps. Porcupine has only a limit of time, so the steps
// are counted here. When they are used up nothing fits any more, and the search unwinds.
func (p *partition) search(budget int) (result porcupine.CheckResult, steps int) {
	ops := p.history()
	plain := newModel()
	counted := plain
	counted.Step = func(from, input, output any) (bool, any) {
		if steps++; steps > budget {
			return false, nil
		}
		ok, next := plain.Step(from, input, output)
		if ok { // Porcupine keeps a bit for each operation with each state, and so the budget limits memory too
			steps += len(ops) / 1024
		}
		if s, running := next.(state); running && input.(*entry).kind >= schedule { // it has a copy of all items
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
