package world

import (
	"parley/core/replica"
	lin "parley/linearizability"
	"parley/linearizability/transcribe"
	"parley/sim/plan"
)

// recorder writes the history that package linearizability checks. It stamps with a counter of its own, never with
// virtual time: equal stamps would mean "concurrent" and quietly weaken the verdict.
type recorder struct {
	h      lin.History
	t      uint64
	ops    uint64
	procs  uint64
	subs   uint64
	closed bool

	// A long history goes to a file as it grows, and h holds only its end.
	out     *lin.Encoder
	written int          // events that have left h
	waiting []*operation // called, perhaps without a number yet; in order. What follows stays in h
	err     error
}

// keepEvents is how many events a recorder with a file lets gather.
const keepEvents = 1 << 12

func (r *recorder) stamp() uint64 { r.t++; return r.t }

func (r *recorder) add(e lin.Event) int {
	e.T = r.stamp()
	return r.put(e)
}

func (r *recorder) put(e lin.Event) int {
	if r.out != nil && len(r.h.Events) >= keepEvents {
		r.flush()
	}
	r.h.Events = append(r.h.Events, e)
	return r.written + len(r.h.Events) - 1
}

func (r *recorder) event(place int) *lin.Event { return &r.h.Events[place-r.written] }

// flush writes what cannot change any more: all before the first call that still waits for its
// number.
func (r *recorder) flush() {
	end := r.written + len(r.h.Events)
	for len(r.waiting) > 0 && r.isFinal(r.waiting[0]) {
		r.waiting = r.waiting[1:]
	}
	if len(r.waiting) > 0 {
		end = r.waiting[0].inv
	}
	r.write(end)
}

// isFinal says that the record of a call will not change: it has its number.
func (r *recorder) isFinal(o *operation) bool { return o.done || r.event(o.inv).Dseq != 0 }

func (r *recorder) write(end int) {
	ready := end - r.written
	for _, e := range r.h.Events[:ready] {
		if err := r.out.Encode(e); err != nil && r.err == nil {
			r.err = err
		}
	}
	r.h.Events = append(r.h.Events[:0], r.h.Events[ready:]...)
	r.written = end
}

// operation is one logical request of a client, from its first attempt to its definite answer.
type operation struct {
	id   uint64
	inv  int // place of its inv among the events
	proc uint64
	kind lin.Op
	info bool // recorded as unknown
	done bool
}

// begin records that an operation is called. Which number it gets is filled in later.
func (r *recorder) begin(proc uint64, e lin.Event) *operation {
	r.ops++
	e.E, e.ID, e.P = lin.Inv, r.ops, proc
	o := &operation{id: r.ops, inv: r.add(e), proc: proc, kind: e.Op}
	if r.out != nil && !e.IsRead() {
		r.waiting = append(r.waiting, o)
	}
	return o
}

// number notes which number a call got. An operation that has one keeps it.
func (r *recorder) number(o *operation, dseq uint64) {
	if o.inv >= r.written {
		r.event(o.inv).Dseq = dseq
	}
}

func (r *recorder) fail(o *operation, why string) {
	if !o.done && !o.info {
		o.done = true
		r.add(lin.Event{E: lin.Fail, ID: o.id, Why: why})
	}
}

func (r *recorder) unknown(o *operation, why string) {
	if !o.done && !o.info {
		o.info = true
		r.add(lin.Event{E: lin.Info, ID: o.id, Why: why})
	}
}

// answer records what a server said about a command or a read, decided in the log or by a read.
func (r *recorder) answer(o *operation, reply *replica.Reply) {
	if o.done {
		return
	}
	o.done = true
	e := transcribe.Answer(o.kind, reply)
	if e.ID = o.id; o.info {
		e.E = lin.Resolved
	}
	r.add(e)
}

// never records that an operation of unknown outcome cannot take effect any more.
func (r *recorder) never(o *operation) {
	if o.done {
		return
	}
	if !o.info {
		r.fail(o, "voided")
		return
	}
	o.done = true
	r.add(lin.Event{E: lin.Resolved, ID: o.id, Never: true})
}

// burnt records what became of a Void: it took the number, or has an error that says why not.
func (r *recorder) burnt(o *operation, code string, at uint64) {
	o.done = true
	e := lin.Event{E: lin.OK, ID: o.id, Pos: at}
	if code != "" {
		e.E, e.Code = lin.Err, code
	}
	r.add(e)
}

// end closes the history. Its lines are counted from the meta line on.
func (r *recorder) end() {
	r.add(lin.Event{E: lin.End, Lines: uint64(r.written+len(r.h.Events)) + 1})
}

func (r *recorder) phase(name string) { r.add(lin.Event{E: lin.Phase, Name: name}) }

func (r *recorder) fault(f plan.Fault) {
	e := r.event(r.add(lin.Event{E: lin.Fault, Kind: string(f.Kind), On: string(f.On)}))
	e.Until = e.T
}

func (r *recorder) sub(dev string, after uint64) uint64 {
	r.subs++
	r.add(lin.Event{E: lin.Sub, Sub: r.subs, Dev: dev, After: after})
	return r.subs
}

func (r *recorder) ack(sub, n uint64) { r.add(lin.Event{E: lin.Ack, Sub: sub, N: n}) }

func (r *recorder) close(sub uint64, why string) { r.add(lin.Event{E: lin.Close, Sub: sub, Why: why}) }

func (r *recorder) push(sub uint64, p *replica.Push) { r.add(transcribe.Push(sub, p)) }
