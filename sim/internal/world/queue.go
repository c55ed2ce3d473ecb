package world

import (
	"time"

	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// event is one thing that will happen. It holds no pointer, so that the heap moves it cheaply; what it
// does lies in a slot beside.
type event struct {
	at    time.Duration
	tie   uint64 // events of one instant come in the order of a seeded hash …
	birth uint64 // … and then of their making
	slot  int32
}

// act is what an event does, to whom and called what, for the trace.
type act struct {
	do    func()
	name  string
	who   uint64
	cause int // step of the tape
}

// queue is a heap of events, earliest first.
type queue struct {
	heap   []event
	acts   []act
	free   []int32 // slots of acts
	births uint64
}

func (e *event) before(f *event) bool {
	switch {
	case e.at != f.at:
		return e.at < f.at
	case e.tie != f.tie:
		return e.tie < f.tie
	}
	return e.birth < f.birth
}

func (q *queue) push(at time.Duration, tie uint64, a act) {
	q.births++
	e := event{at: at, tie: tie, birth: q.births}
	if n := len(q.free); n > 0 {
		e.slot, q.free = q.free[n-1], q.free[:n-1]
		q.acts[e.slot] = a
	} else {
		e.slot = int32(len(q.acts))
		q.acts = append(q.acts, a)
	}
	q.heap = append(q.heap, e)
	i := len(q.heap) - 1
	for i > 0 && q.heap[i].before(&q.heap[(i-1)/2]) {
		q.heap[i], q.heap[(i-1)/2] = q.heap[(i-1)/2], q.heap[i]
		i = (i - 1) / 2
	}
}

func (q *queue) pop() (time.Duration, act) {
	top, last := q.heap[0], len(q.heap)-1
	a := q.acts[top.slot]
	q.acts[top.slot] = act{}
	q.free = append(q.free, top.slot)
	q.heap[0] = q.heap[last]
	q.heap = q.heap[:last]
	for i := 0; ; {
		l, r, least := 2*i+1, 2*i+2, i
		if l < last && q.heap[l].before(&q.heap[least]) {
			least = l
		}
		if r < last && q.heap[r].before(&q.heap[least]) {
			least = r
		}
		if least == i {
			return top.at, a
		}
		q.heap[i], q.heap[least] = q.heap[least], q.heap[i]
		i = least
	}
}

// After makes something happen in the future, to whom and called what, for the trace.
func (w *World) After(d time.Duration, name string, who uint64, do func()) {
	at := w.now + d
	w.queue.push(at, w.dice.Draw(tiePurpose, who, plan.HashText(name)^uint64(at)), act{do, name, who, w.tape.Here()})
}

// run lets the world go on until the time, the end of all events, or a failure.
func (w *World) run(until time.Duration) {
	for len(w.queue.heap) > 0 && w.queue.heap[0].at <= until && w.failure == nil {
		w.step()
	}
	if w.failure == nil {
		w.now = max(w.now, until)
	}
}

// runUntil lets the world go on until something is so, and says whether it came to be within the
// time. It looks after every event.
func (w *World) runUntil(limit time.Duration, done func() bool) bool {
	if w.healed && w.longestWait > 0 {
		limit = min(limit, w.longestWait)
	}
	w.waitBegan = w.now
	until := w.now + limit
	for w.failure == nil {
		if done() {
			return true
		}
		if len(w.queue.heap) == 0 || w.queue.heap[0].at > until {
			return false
		}
		w.step()
	}
	return false
}

// eventBudget ends a run that does not end by itself: a verdict never depends on how fast the machine was.
func eventBudget(p *plan.Plan) uint64 {
	budget := 3_000_000 + 1_000*uint64(len(p.Ops))
	// A follower refuses entries that arrive ahead of a gap. If the network reorders a whole window of tiny messages, few fit each
	// time, and the window is sent again. Catching up then takes events in the square of the lag.
	if p.Knobs.MaxInflight == 0 && p.Knobs.MaxAppend < 1000 {
		budget *= 10
	}
	if p.Load != nil {
		budget += 2_000 * uint64(p.Load.Pages)
	}
	return budget
}

func (w *World) step() {
	if w.stats.Events+1 == w.until {
		w.stepAndStop()
	} else {
		w.execute()
	}
}

// execute processes the next event.
func (w *World) execute() {
	at, e := w.queue.pop()
	w.now = at
	w.stats.Events++
	if w.stats.Events > w.budget {
		w.fail("budget", "the run did not finish within %d events (at %v)", w.budget, w.now)
		return
	}
	w.trace.event(w.now, e.name, e.who)
	w.beginStep(e.name, e.cause)
	w.reportProgress(w.stats.Events)
	e.do()
}

// beginStep starts a step of the tape, if there is one.
func (w *World) beginStep(name string, cause int) {
	if w.tape.Tape != nil {
		w.outliner.endStep()
		w.tape.Begin(tape.Step{At: w.now, Event: w.stats.Events, Cause: cause, Name: name, Lines: w.history.written + len(w.history.h.Events)})
	}
}
