package sim

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/sim/internal/disk"
	"parley/sim/internal/report"
)

// edit is one click in the playground. It appends a fault or a timed send to a plan, and touches nothing else. All ids
// and switches stay, and no switch depends on these kinds. So the run stays the same up to At.
type edit struct {
	Do   string `json:"do"` // "send", or the kind of a fault
	At   Span   `json:"at"`
	For  Span   `json:"for"`
	On   Target `json:"on"`
	To   Target `json:"to"` // the recipient, or the other end of a link
	Text string `json:"text"`

	id uint64 // of what apply has added
}

func (e *edit) isSend() bool { return e.Do == string(DoSend) }

func (e *edit) apply(p Plan) (Plan, error) {
	for e.At < p.Chaos && isTaken(&p, e.At) { // events of one instant come in any order, and an earlier click must stay earlier
		e.At++
	}
	if e.At >= p.Chaos {
		return p, fmt.Errorf("after %v all faults heal, and the simulator checks the recovery. Choose an earlier moment", p.Chaos)
	}
	e.id = unusedID(&p)
	add := e.addFault
	if e.isSend() {
		add = e.addSend
	}
	if err := add(&p); err != nil {
		return p, err
	}
	return p, p.Check()
}

func isTaken(p *Plan, at Span) bool {
	return slices.ContainsFunc(p.Faults, func(f Fault) bool { return f.At == at }) ||
		slices.ContainsFunc(p.Ops, func(op Op) bool { return op.Text != "" && op.At == at })
}

func unusedID(p *Plan) uint64 {
	used := map[uint64]bool{}
	for _, f := range p.Faults {
		used[f.ID] = true
	}
	for _, op := range p.Ops {
		used[op.ID] = true
	}
	id := uint64(1)
	for used[id] {
		id++
	}
	return id
}

// unusedText numbers a text that the plan has, or that looks like those of scripts ("m0.1.0"). The checker
// "exactly-once" would take two messages with one text for a duplicate.
func unusedText(p *Plan, text string) string {
	unused := text
	if _, err := fmt.Sscanf(text, "%c%d.%d", new(rune), new(uint64), new(uint64)); err == nil {
		unused += " (1)"
	}
	for n := 2; slices.ContainsFunc(p.Ops, func(op Op) bool { return op.Text == unused }); n++ {
		unused = fmt.Sprintf("%s (%d)", text, n)
	}
	return unused
}

func (e *edit) addSend(p *Plan) error {
	fromKind, from := e.On.Place()
	toKind, to := e.To.Place()
	switch {
	case fromKind != 'c' || toKind != 'c':
		return errors.New("a message needs a client that sends it, and one that gets it")
	case strings.TrimSpace(e.Text) == "":
		return errors.New("a message needs a text")
	}
	p.Ops = append(slices.Clip(p.Ops), Op{ID: e.id, Kind: DoSend, Client: from, To: to, At: e.At, Text: unusedText(p, e.Text)})
	return nil
}

func (e *edit) addFault(p *Plan) error {
	f := Fault{ID: e.id, Kind: FaultKind(e.Do), At: e.At, For: e.For, On: e.On}
	switch f.Kind {
	case Crash, Pause, Isolate:
	case PowerCut:
		f.On = ""
	case Rot: // while the server runs. Damage has no duration
		f.For = 0
		f.Arg = 2 * uint64(slices.IndexFunc(disk.Rots(), func(r disk.Rot) bool { return r.Name == "row changed" }))
	case CutLink:
		_, from := e.On.Place()
		kind, to := e.To.Place()
		n := p.Machines()
		if kind != 'n' || to < 1 || to > n || to == from {
			return errors.New("a link needs two different servers")
		}
		f.Arg = uint64((to-from-1+n)%n)<<1 | 1 // how many servers lie between the two; both directions
	default:
		return fmt.Errorf("there is no action %q", e.Do)
	}
	switch {
	case f.For == 0 && f.Kind != Rot:
		return errors.New("this fault needs a duration")
	case f.Kind == Isolate && p.Machines() == 1:
		return errors.New("a single server has no links")
	}
	p.Faults = append(slices.Clip(p.Faults), f)
	return nil
}

// whyNotDone says why the edit has done nothing in the run of its plan, or returns "".
func (e *edit) whyNotDone(c *Case) string {
	if f := c.Result.Failure; f != nil && f.At < time.Duration(e.At) {
		return fmt.Sprintf("the run fails before that moment, at %v", f.At)
	}
	return report.WhyNotDone(c.Tape, e.id, e.isSend())
}
