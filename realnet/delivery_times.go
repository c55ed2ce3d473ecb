package realnet

import (
	"cmp"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
)

// A delivery is timed on one server's monotonic clock. It begins when the message enters this server's log, and ends
// when the connection of a device has taken it. So it includes the commit, and the waits for the store and for a device
// that reads slowly. Acknowledgements would be a poor end, because pages delay them on purpose.

// logArrivals remembers when the latest entries came into this server's log.
type logArrivals struct {
	runs []arrivalRun // by index; the last one ends where the log did at the last call of note
}

// arrivalRun is the entries that came in one round of the loop: those after the previous run, up to last.
type arrivalRun struct {
	last raft.Index
	term raft.Term // of last
	at   time.Duration
}

const mostArrivalRuns = 4096

// markedLog is the part of raft.Machine that logArrivals reads.
type markedLog interface {
	Mark(raft.Index) (raft.Mark, bool)
	Stored() (saved, written raft.Index)
}

// note takes in what the log has gained or lost.
func (a *logArrivals) note(log markedLog, now time.Duration) {
	for len(a.runs) > 0 && !a.runs[len(a.runs)-1].isIn(log) { // a new leader or a snapshot has replaced them
		a.runs = a.runs[:len(a.runs)-1]
	}
	_, next := log.Stored()
	if len(a.runs) > 0 {
		next = a.runs[len(a.runs)-1].last + 1
	}
	var run arrivalRun
	for mark, ok := log.Mark(next); ok; mark, ok = log.Mark(mark.Index + 1) {
		run = arrivalRun{mark.Index, mark.Term, now}
	}
	if run.last == 0 {
		return
	}
	if len(a.runs) == mostArrivalRuns {
		a.runs = slices.Delete(a.runs, 0, mostArrivalRuns/2)
	}
	a.runs = append(a.runs, run)
}

func (r arrivalRun) isIn(log markedLog) bool {
	mark, ok := log.Mark(r.last)
	return ok && mark.Term == r.term
}

// of returns when an entry arrived. For one that is forgotten it returns the earliest time that it knows.
func (a *logArrivals) of(index raft.Index) (at time.Duration, known bool) {
	i, _ := slices.BinarySearchFunc(a.runs, index, func(r arrivalRun, index raft.Index) int {
		return cmp.Compare(r.last, index)
	})
	if i == len(a.runs) {
		return 0, false
	}
	return a.runs[i].at, true
}

// feedStart is where and when a feed was attached. What was applied before is history, which the device catches up on.
type feedStart struct {
	applied raft.Index
	at      time.Duration
}

// untimed stands for the beginning of a delivery if a push is no live message.
const untimed time.Duration = -1

// deliveryBegin returns when the delivery of a push began, or untimed.
func (a *logArrivals) deliveryBegin(p *replica.Push, feed feedStart) time.Duration {
	if p.Message == nil || p.Event.Kind != chat.MessageEvent || p.Pos.Index <= feed.applied {
		return untimed
	}
	at, known := a.of(p.Pos.Index)
	if !known {
		return untimed
	}
	return max(at, feed.at)
}

// openDeliveries has the beginnings of the deliveries in one outbox, under its lock.
type openDeliveries struct {
	server *Server
	begins []time.Duration // in the order of the pushes
	taken  int             // so many of them are being written
}

// keptDeliveries is the capacity that a session keeps after a burst.
const keptDeliveries = 256

// sent counts those that were taken.
func (d *openDeliveries) sent() {
	if d.taken == 0 {
		return
	}
	now := d.server.now()
	for _, begin := range d.begins[:d.taken] {
		d.server.cfg.Latencies.Deliveries.Observe(now - begin)
	}
	d.begins = slices.Delete(d.begins, 0, d.taken)
	d.taken = 0
	if len(d.begins) == 0 && cap(d.begins) > keptDeliveries {
		d.begins = nil
	}
}
