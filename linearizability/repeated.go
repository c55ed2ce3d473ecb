package linearizability

import (
	"reflect"
	"slices"
)

// A repeated command is one that several processes asked for, one after the other: what one gave up, or
// was killed over, the next takes up again under the same number. It is one operation, called by the
// first and answered to whoever heard first.
type repeated struct {
	no    int // part of the first
	id    uint64
	state callState
	begun bool
}

// repeated translates an event of such a command.
func (j *joiner) repeated(r *repeated, p *joinedPart, e Event) []Event {
	if !r.begun {
		r.begun, r.no, r.id = true, p.no, j.number(Inv, p, e.ID)
		e.ID, e.P = r.id, j.number("process", p, e.P)
		return []Event{e}
	}
	e.ID = r.id
	mine := p.no == r.no && r.state == callOpen
	switch {
	case e.E == Try:
		return []Event{e}
	case e.E == Inv, r.state == callDone, e.E == Info && !mine:
		return nil
	case e.E == Info:
		r.state = callUnknown
		return []Event{e}
	}
	before := r.state
	r.state = callDone
	if mine {
		return []Event{e}
	}
	e.E = Resolved
	if before == callUnknown {
		return []Event{e}
	}
	return []Event{{E: Info, ID: e.ID, T: e.T, Why: "its process was not heard of again"}, e}
}

// named is a command as servers know it.
type named struct {
	dev  string
	dseq uint64
}

// A told is what one process knows of a command.
type told struct {
	at        partID
	call, ans Event
}

// repeats finds the commands that processes repeated for each other. Calls of one number that are not the
// same, or were answered differently, are left apart: that is for Check to see.
func repeats(parts []*History) map[partID]*repeated {
	commands := map[named][]*told{}
	shared := sharedDevices(parts)
	for i, h := range parts {
		calls := map[uint64]*told{}
		for e := range h.All() {
			switch c := calls[e.ID]; e.E {
			case Inv:
				if e.Dseq > 0 && e.Op != OpVoid && shared[e.Dev] {
					c = &told{at: partID{Inv, i, e.ID}, call: e}
					calls[e.ID] = c
					commands[named{e.Dev, e.Dseq}] = append(commands[named{e.Dev, e.Dseq}], c)
				}
			case OK, Err, Fail, Resolved:
				if c != nil {
					c.ans = e
				}
			}
		}
	}
	again := map[partID]*repeated{}
	for _, list := range commands {
		list = slices.DeleteFunc(list, func(c *told) bool { return c.ans.E == Fail })
		if len(list) > 1 && sameCommand(list) {
			one := &repeated{}
			for _, c := range list {
				again[c.at] = one
			}
		}
	}
	return again
}

// sharedDevices are those that commands of several parts come from.
func sharedDevices(parts []*History) map[string]bool {
	part, shared := map[string]int{}, map[string]bool{}
	for i, h := range parts {
		for e := range h.All() {
			if e.E == Inv && e.Dseq > 0 {
				if first, known := part[e.Dev]; known && first != i {
					shared[e.Dev] = true
				}
				part[e.Dev] = i
			}
		}
	}
	return shared
}

func sameCommand(list []*told) bool {
	what := func(e Event) Event {
		e.E, e.ID, e.P, e.T, e.Why = "", 0, 0, 0, ""
		return e
	}
	var answered *told
	for _, c := range list {
		if !reflect.DeepEqual(what(c.call), what(list[0].call)) {
			return false
		}
		if c.ans.E == "" {
			continue
		}
		if answered != nil && !reflect.DeepEqual(what(c.ans), what(answered.ans)) {
			return false
		}
		answered = c
	}
	return true
}
