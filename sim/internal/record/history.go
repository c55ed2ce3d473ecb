package record

import (
	"parley/core/replica"
	lin "parley/linearizability"
	"parley/linearizability/transcribe"
	"parley/sim/plan"
)

// Recorder writes the history that package linearizability checks. It stamps with a counter of its own, never with
// virtual time: equal stamps would mean "concurrent" and quietly weaken the verdict.
type Recorder struct {
	h      lin.History
	t      uint64
	ops    uint64
	procs  uint64
	subs   uint64
	closed bool

	// A long history goes to a file as it grows, and h holds only its end.
	out     *lin.Encoder
	written int          // events that have left h
	waiting []*Operation // called, perhaps without a number yet; in order. What follows stays in h
	err     error
}

// keepEvents is how many events a recorder with a file lets gather.
const keepEvents = 1 << 12

func (r *Recorder) stamp() uint64 { r.t++; return r.t }

func (r *Recorder) add(e lin.Event) int {
	e.T = r.stamp()
	return r.put(e)
}

func (r *Recorder) put(e lin.Event) int {
	if r.out != nil && len(r.h.Events) >= keepEvents {
		r.flush()
	}
	r.h.Events = append(r.h.Events, e)
	return r.written + len(r.h.Events) - 1
}

func (r *Recorder) event(place int) *lin.Event { return &r.h.Events[place-r.written] }

// flush writes what cannot change any more: all before the first call that still waits for its
// number.
func (r *Recorder) flush() {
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
func (r *Recorder) isFinal(o *Operation) bool { return o.done || r.event(o.inv).Dseq != 0 }

func (r *Recorder) write(end int) {
	ready := end - r.written
	for _, e := range r.h.Events[:ready] {
		if err := r.out.Encode(e); err != nil && r.err == nil {
			r.err = err
		}
	}
	r.h.Events = append(r.h.Events[:0], r.h.Events[ready:]...)
	r.written = end
}

// Operation is one logical request of a client, from its first attempt to its definite answer.
type Operation struct {
	id   uint64
	inv  int // place of its inv among the events
	proc uint64
	kind lin.Op
	info bool // recorded as unknown
	done bool
}

// Begin records that an operation is called. Which number it gets is filled in later.
func (r *Recorder) Begin(proc uint64, e lin.Event) *Operation {
	r.ops++
	e.E, e.ID, e.P = lin.Inv, r.ops, proc
	o := &Operation{id: r.ops, inv: r.add(e), proc: proc, kind: e.Op}
	if r.out != nil && !e.IsRead() {
		r.waiting = append(r.waiting, o)
	}
	return o
}

// Number notes which number a call got. An operation that has one keeps it.
func (r *Recorder) Number(o *Operation, dseq uint64) {
	if o.inv >= r.written {
		r.event(o.inv).Dseq = dseq
	}
}

func (r *Recorder) Fail(o *Operation, why string) {
	if !o.done && !o.info {
		o.done = true
		r.add(lin.Event{E: lin.Fail, ID: o.id, Why: why})
	}
}

func (r *Recorder) Unknown(o *Operation, why string) {
	if !o.done && !o.info {
		o.info = true
		r.add(lin.Event{E: lin.Info, ID: o.id, Why: why})
	}
}

// Answer records what a server said about a command or a read, decided in the log or by a read.
func (r *Recorder) Answer(o *Operation, reply *replica.Reply) {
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

// Never records that an operation of unknown outcome cannot take effect any more.
func (r *Recorder) Never(o *Operation) {
	if o.done {
		return
	}
	if !o.info {
		r.Fail(o, "voided")
		return
	}
	o.done = true
	r.add(lin.Event{E: lin.Resolved, ID: o.id, Never: true})
}

// Burnt records what became of a Void: it took the number, or has an error that says why not.
func (r *Recorder) Burnt(o *Operation, code string, at uint64) {
	o.done = true
	e := lin.Event{E: lin.OK, ID: o.id, Pos: at}
	if code != "" {
		e.E, e.Code = lin.Err, code
	}
	r.add(e)
}

// end closes the history. Its lines are counted from the meta line on.
func (r *Recorder) end() {
	r.add(lin.Event{E: lin.End, Lines: uint64(r.written+len(r.h.Events)) + 1})
}

func (r *Recorder) Phase(name string) { r.add(lin.Event{E: lin.Phase, Name: name}) }

func (r *Recorder) Fault(f plan.Fault) {
	e := r.event(r.add(lin.Event{E: lin.Fault, Kind: string(f.Kind), On: string(f.On)}))
	e.Until = e.T
}

func (r *Recorder) Sub(dev string, after uint64) uint64 {
	r.subs++
	r.add(lin.Event{E: lin.Sub, Sub: r.subs, Dev: dev, After: after})
	return r.subs
}

func (r *Recorder) Ack(sub, n uint64) { r.add(lin.Event{E: lin.Ack, Sub: sub, N: n}) }

func (r *Recorder) Close(sub uint64, why string) { r.add(lin.Event{E: lin.Close, Sub: sub, Why: why}) }

func (r *Recorder) Push(sub uint64, p *replica.Push) { r.add(transcribe.Push(sub, p)) }
