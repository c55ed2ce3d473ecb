package sim

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/sim/internal/disk"
	"parley/sim/internal/report"
	"parley/sim/plan"
)

// playgroundEdit is one click in the playground. It either removes a fault from a plan or appends a fault, a timed send
// or a timed read. Appending leaves the run unchanged before At, because existing IDs are preserved and these kinds
// don't affect how a run is set up.
type playgroundEdit struct {
	Do   string `json:"do"` // "send", "read", "remove", or the kind of a fault
	At   Span   `json:"at"`
	For  Span   `json:"for"`
	On   Target `json:"on"`
	To   Target `json:"to"` // the other user, or the other end of a link
	Text string `json:"text"`
	When Mark   `json:"when"` // the coverage point that triggers the fault, at or after At
	// The ID of the fault to remove; a JSON string, because JavaScript would round it.
	Fault uint64 `json:"fault,string"`

	id uint64 // the ID of the fault or operation that apply added
}

const (
	doRead   = "read"
	doRemove = "remove"
)

// isClientOperation reports whether the edit adds a client operation rather than a fault.
func (e *playgroundEdit) isClientOperation() bool {
	return e.Do == string(plan.DoSend) || e.Do == doRead
}

func (e *playgroundEdit) apply(p Plan) (Plan, error) {
	change := e.add
	if e.Do == doRemove {
		change = e.removeFault
	}
	if err := change(&p); err != nil {
		return p, err
	}
	p.Note = report.NoteForEditedPlan(p.Note)
	return p, p.Check()
}

func (e *playgroundEdit) add(p *Plan) error {
	// Simultaneous events run in random order, so use a later instant to keep earlier clicks first.
	for e.At < p.Chaos && hasEventAt(p, e.At) {
		e.At++
	}
	if e.At >= p.Chaos {
		return fmt.Errorf("after %v all faults heal, and the simulator checks the recovery. Choose an earlier moment",
			p.Chaos)
	}
	e.id = unusedID(p)
	switch e.Do {
	case string(plan.DoSend):
		return e.addSend(p)
	case doRead:
		return e.addRead(p)
	}
	return e.addFault(p)
}

func (e *playgroundEdit) removeFault(p *Plan) error {
	rest := slices.DeleteFunc(slices.Clone(p.Faults), func(f Fault) bool { return f.ID == e.Fault })
	switch n := len(p.Faults) - len(rest); {
	case n == 0:
		return fmt.Errorf("the plan has no fault %d", e.Fault)
	case n > 1:
		return fmt.Errorf("%d faults of the plan have the id %d. Give each an id of its own", n, e.Fault)
	}
	p.Faults = rest
	return nil
}

func hasEventAt(p *Plan, at Span) bool {
	return slices.ContainsFunc(p.Faults, func(f Fault) bool { return f.At == at }) ||
		slices.ContainsFunc(p.Ops, func(op Op) bool { return op.IsTimed() && op.At == at })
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

// unusedText appends a number to text if the plan already uses it or it resembles a scripted message ("m0.1.0"). The
// "exactly-once" checker would treat two messages with the same text as duplicates.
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

func (e *playgroundEdit) addSend(p *Plan) error {
	fromKind, from := e.On.Place()
	toKind, to := e.To.Place()
	switch {
	case fromKind != 'c' || toKind != 'c':
		return errors.New("a message needs a client that sends it, and one that gets it")
	case strings.TrimSpace(e.Text) == "":
		return errors.New("a message needs a text")
	}
	p.Ops = append(slices.Clip(p.Ops),
		Op{ID: e.id, Kind: plan.DoSend, Client: from, To: to, At: e.At, Text: unusedText(p, e.Text)})
	return nil
}

func (e *playgroundEdit) addRead(p *Plan) error {
	readerKind, reader := e.On.Place()
	otherKind, other := e.To.Place()
	if readerKind != 'c' || otherKind != 'c' {
		return errors.New("a read needs the two clients of a conversation")
	}
	at := max(e.At, 1) // an operation with At 0 would be part of the client's script
	p.Ops = append(slices.Clip(p.Ops), Op{ID: e.id, Kind: plan.DoHistory, Client: reader, To: other, At: at})
	return nil
}

func (e *playgroundEdit) addFault(p *Plan) error {
	f := Fault{ID: e.id, Kind: FaultKind(e.Do), At: e.At, For: e.For, On: e.On, When: e.When}
	if f.When != "" {
		f.Nth = 1
	}
	switch f.Kind {
	case plan.Crash, plan.Pause, plan.Suspend, plan.Stall, plan.ClientCrash:
	case plan.Isolate, plan.OneWay, plan.Deaf:
		if p.Machines() == 1 {
			return errors.New("a single server has no links")
		}
	case plan.PowerCut:
		f.On = ""
	case plan.Rot: // corrupts a running server's disk, and has no duration
		f.For = 0
		f.Arg = 2 * uint64(slices.IndexFunc(disk.Rots(), func(r disk.Rot) bool { return r.Name == "row changed" }))
	case plan.CutLink:
		from := serverOf(p, e.On)
		to := serverOf(p, e.To)
		if from == 0 || to == 0 || to == from {
			return errors.New("a link needs two different servers")
		}
		n := p.Machines()
		// The number of servers between the two; the low bit cuts both directions.
		f.Arg = uint64((to-from-1+n)%n)<<1 | 1
	case plan.ClientCut:
		server := serverOf(p, e.To)
		if server == 0 {
			return errors.New("this link needs a client and a server")
		}
		f.Arg = 1 << (server - 1)
	default:
		return fmt.Errorf("there is no action %q", e.Do)
	}
	if f.For == 0 && f.Kind != plan.Rot {
		return errors.New("this fault needs a duration")
	}
	p.Faults = append(slices.Clip(p.Faults), f)
	return nil
}

// serverOf returns the number of the server that t names, or 0 if the plan has no such server.
func serverOf(p *Plan, t Target) int {
	if kind, n := t.Place(); kind == 'n' && n <= p.Machines() {
		return n
	}
	return 0
}

// whyNoEffect explains why the edit had no effect on the run, or returns "" if it had one.
func (e *playgroundEdit) whyNoEffect(c *Case) string {
	struck := slices.ContainsFunc(c.Result.Pinned.Faults, func(f Fault) bool { return f.ID == e.id })
	switch f := c.Result.Failure; {
	case e.Do == doRemove:
		return ""
	case f != nil && f.At < time.Duration(e.At):
		return fmt.Sprintf("the run fails before that moment, at %v", f.At)
	case e.When != "" && !e.isClientOperation() && !struck:
		return fmt.Sprintf(
			"the fault waits for %q, and that does not happen between this moment and the end of the chaos", e.When,
		)
	}
	return report.WhyNotDone(c.Tape, e.id, e.isClientOperation())
}
