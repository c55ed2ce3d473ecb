package cluster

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
	id    uint64 // see Trace.Event
	cause int    // step of the tape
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
func (cl *Cluster) After(d time.Duration, name string, who uint64, do func()) {
	at := cl.now + d
	hash := plan.HashText(name)
	cl.queue.push(at, cl.Dice.Draw(tiePurpose, who, hash^uint64(at)), act{do, name, hash + who, cl.Tape.Here()})
}

// Run lets the world go on until the time, the end of all events, or a failure.
func (cl *Cluster) Run(until time.Duration) {
	for len(cl.queue.heap) > 0 && cl.queue.heap[0].at <= until && cl.failure == nil {
		cl.Step()
	}
	if cl.failure == nil {
		cl.now = max(cl.now, until)
	}
}

// RunUntil lets the world go on until something is so, and says whether it came to be within the
// time. It looks after every event.
func (cl *Cluster) RunUntil(limit time.Duration, done func() bool) bool {
	if cl.healed && cl.longestWait > 0 {
		limit = min(limit, cl.longestWait)
	}
	cl.waitBegan = cl.now
	until := cl.now + limit
	for cl.failure == nil {
		if done() {
			return true
		}
		if len(cl.queue.heap) == 0 || cl.queue.heap[0].at > until {
			return false
		}
		cl.Step()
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

func (cl *Cluster) Step() {
	if cl.Stats.Events+1 == cl.until {
		cl.stepAndStop()
	} else {
		cl.execute()
	}
}

// execute processes the next event.
func (cl *Cluster) execute() {
	at, e := cl.queue.pop()
	cl.now = at
	cl.Stats.Events++
	if cl.Stats.Events > cl.budget {
		cl.Fail("budget", "the run did not finish within %d events (at %v)", cl.budget, cl.now)
		return
	}
	cl.Trace.Event(cl.now, e.id)
	cl.BeginStep(e.name, e.cause)
	cl.ReportProgress(cl.Stats.Events)
	e.do()
}

// BeginStep starts a step of the tape, if there is one.
func (cl *Cluster) BeginStep(name string, cause int) {
	if cl.Tape != nil {
		cl.Outliner.EndStep()
		cl.Tape.Begin(tape.Step{At: cl.now, Event: cl.Stats.Events, Cause: cause, Name: name, Lines: cl.History.Len()})
	}
}
