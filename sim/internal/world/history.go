package world

import (
	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	lin "parley/linearizability"
	"parley/linearizability/transcribe"
	"parley/sim/internal/check"
	"parley/sim/internal/describe"
	"parley/sim/plan"
)

// recorder writes the history that the judge reads. It stamps with a counter of its own, never with
// virtual time: equal stamps would mean "concurrent" and quietly weaken the verdict.
type recorder struct {
	h      lin.History
	t      uint64
	ops    uint64
	procs  uint64
	subs   uint64
	closed bool
	cut    historyCut

	unrestricted *bool // see World.Unrestricted

	abandoned []abandoned
	voids     []sentVoid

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

// isFinal says that the record of a call will not change: it has its number, and is no takeover that may yet replace a device.
func (r *recorder) isFinal(o *operation) bool {
	return o.done || r.event(o.inv).Dseq != 0 && (o.info || !r.event(o.inv).Takeover)
}

// replaced notes in the calls of takeovers which devices they have ended.
func (r *recorder) replaced(list []check.Replacement) {
	for _, one := range list {
		for i := range r.h.Events {
			if e := &r.h.Events[i]; e.Takeover && e.Dev == describe.Device(one.New) {
				e.To = describe.Device(one.Old)
			}
		}
	}
}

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
	r.dropAfterCut()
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

// entries records what only the log knows: where commands of unknown outcome stand, and which leases were renewed or ended. A
// command whose number was not the next of an open device is not one that stands there: it was refused, and is sent again or never.
func (r *recorder) entries(k *check.Checks) {
	for _, e := range k.Log {
		req, ok := k.RequestAt(e.Index)
		if !ok {
			continue
		}
		put := func(dev session.DeviceID, line lin.Event) {
			line.E, line.Pos, line.Dev, line.TimeMs = lin.Entry, uint64(e.Index), describe.Device(dev), uint64(e.Time/1e6)
			r.put(line)
		}
		switch cmd := req.Command.(type) {
		case chat.Void:
		case chat.Heard:
			for _, it := range cmd.Items {
				put(session.DeviceID(it.Device), lin.Event{Op: lin.OpRenew, Epoch: it.Epoch})
			}
		default:
			if was := k.Ledger.Devices[req.Device].Decided(req.DSeq); was != nil && was.At <= e.Index && was.Fingerprint == req.Fingerprint {
				put(req.Device, lin.Event{Dseq: req.DSeq})
			}
		}
		for _, d := range k.LeasesEnded[e.Index] {
			put(session.DeviceID(d), lin.Event{Op: lin.OpExpire})
		}
		if executed := k.Ledger.ExecutedAt(e.Index); executed != nil {
			for _, d := range executed.AlsoClosed {
				put(session.DeviceID(d), lin.Event{Op: lin.OpLogout})
			}
		}
	}
}

// abandoned is a command whose device was given up before the answer came.
type abandoned struct {
	*pending
	dev session.DeviceID
}

// refusals tells the judge which abandoned commands the log has refused. It has no model of some reasons, and would take these
// commands for done.
func (r *recorder) refusals(l *check.Ledger) {
	for _, a := range r.abandoned {
		if was := l.Devices[a.dev].Decided(a.dseq); was != nil && was.Code != chat.OK && was.Fingerprint == chat.Fingerprint(a.bytes) {
			r.answer(a.op, &replica.Reply{Code: string(was.Code), Pos: replica.Pos{Index: was.At}})
		}
	}
}

// sentVoid is the first Void under a number. A Void takes its device's lease, so the judge must know of each one in the
// log: also of those that the client machine sends by itself, and whose answers nobody sees.
type sentVoid struct {
	dev      session.DeviceID
	dseq     uint64
	op       *operation
	answered bool // the history has an answer to some Void under this number
}

func (r *recorder) void(dev session.DeviceID, dseq uint64) *sentVoid {
	for i := range r.voids {
		if v := &r.voids[i]; v.dseq == dseq && v.dev == dev {
			return v
		}
	}
	return nil
}

// sentVoid notes an attempt that carries a Void. One that only asks which number is free never applies.
func (c *Client) sentVoid(s *session.ClientSend) {
	h := &c.World.history
	if probe := s.DSeq == 1<<62; probe || h.void(c.dev.id, s.DSeq) != nil {
		return
	}
	v := sentVoid{dev: c.dev.id, dseq: s.DSeq}
	if e := c.open[s.For]; e != nil && e.burns {
		v.op = e.op
	} else {
		v.op = h.begin(c.proc(), lin.Event{Op: lin.OpVoid, Dev: describe.Device(v.dev), Dseq: v.dseq})
		h.unknown(v.op, "nobody waits for it")
	}
	h.voids = append(h.voids, v)
}

// resolveVoids tells the judge where the log has applied the Voids without an answer.
func (r *recorder) resolveVoids(l *check.Ledger) {
	void := chat.Fingerprint(chat.EncodeCommand(chat.Void{}))
	for _, v := range r.voids {
		if was := l.Devices[v.dev].Decided(v.dseq); !v.answered && was != nil && was.Code == chat.OK && was.Fingerprint == void {
			r.answer(v.op, &replica.Reply{Pos: replica.Pos{Index: was.At}})
		}
	}
}
