package realnet

import (
	"cmp"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
)

// This file measures message delivery latency on a single server's monotonic clock. A delivery starts when the message
// enters this server's log and ends when a device's connection has accepted it. It therefore includes the commit and
// any wait for the store or for a slow reader. Acknowledgements would be a poor end point, because the web app delays
// them deliberately.

// logArrivals records when recent entries were appended to this server's log. Only the event loop accesses it.
type logArrivals struct {
	// batches is sorted by index. The last batch ends where the log ended when note was last called.
	batches []arrivalBatch
}

// arrivalBatch covers the entries that arrived in one iteration of the event loop: those after the previous batch, up
// to lastIndex.
type arrivalBatch struct {
	lastIndex raft.Index
	term      raft.Term // term of the entry at lastIndex
	at        time.Duration
}

const maxArrivalBatches = 4096

// raftLogView is the part of raft.Machine that logArrivals reads.
type raftLogView interface {
	Mark(raft.Index) (raft.Mark, bool)
	Stored() (saved, written raft.Index)
}

// note records the entries that were appended to or removed from the log since the last call.
func (a *logArrivals) note(log raftLogView, now time.Duration) {
	// Drop batches whose entries were replaced by a new leader or a snapshot.
	for len(a.batches) > 0 && !a.batches[len(a.batches)-1].isInLog(log) {
		a.batches = a.batches[:len(a.batches)-1]
	}
	_, next := log.Stored()
	if len(a.batches) > 0 {
		next = a.batches[len(a.batches)-1].lastIndex + 1
	}
	var run arrivalBatch
	for mark, ok := log.Mark(next); ok; mark, ok = log.Mark(mark.Index + 1) {
		run = arrivalBatch{mark.Index, mark.Term, now}
	}
	if run.lastIndex == 0 {
		return
	}
	if len(a.batches) == maxArrivalBatches {
		a.batches = slices.Delete(a.batches, 0, maxArrivalBatches/2)
	}
	a.batches = append(a.batches, run)
}

func (r arrivalBatch) isInLog(log raftLogView) bool {
	mark, ok := log.Mark(r.lastIndex)
	return ok && mark.Term == r.term
}

// arrivalTime returns when an entry arrived. For an entry older than all recorded batches, it returns the earliest
// recorded time.
func (a *logArrivals) arrivalTime(index raft.Index) (at time.Duration, known bool) {
	i, _ := slices.BinarySearchFunc(a.batches, index, func(r arrivalBatch, index raft.Index) int {
		return cmp.Compare(r.lastIndex, index)
	})
	if i == len(a.batches) {
		return 0, false
	}
	return a.batches[i].at, true
}

// feedStart is the applied index and the time at which a client subscribed to its event feed. Earlier entries are
// catch-up history, so their delivery latency isn't measured.
type feedStart struct {
	applied raft.Index
	at      time.Duration
}

// untimed is the start time of a push that isn't a live message and so isn't measured.
const untimed time.Duration = -1

// deliveryBegin returns the start time of a push's delivery, or untimed.
func (a *logArrivals) deliveryBegin(p *replica.Push, feed feedStart) time.Duration {
	if p.Message == nil || p.Event.Kind != chat.MessageEvent || p.Pos.Index <= feed.applied {
		return untimed
	}
	at, known := a.arrivalTime(p.Pos.Index)
	if !known {
		return untimed
	}
	return max(at, feed.at)
}

// openDeliveries holds the start times of the pending deliveries in one outbox. The outbox's lock guards it.
type openDeliveries struct {
	server *Server
	begins []time.Duration // in push order
	taken  int             // how many of the first entries in begins are being written
}

// maxIdleDeliveryCap is the largest capacity that openDeliveries.begins keeps after a burst.
const maxIdleDeliveryCap = 256

// sent records the latency of the deliveries that were being written, and removes them.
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
	if len(d.begins) == 0 && cap(d.begins) > maxIdleDeliveryCap {
		d.begins = nil
	}
}
