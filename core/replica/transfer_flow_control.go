package replica

import (
	"slices"
	"time"

	"parley/core/raft"
	"parley/core/store"
)

// Snapshot flow control keeps a transfer from overloading a slow link.
//
// A missing acknowledgement does not mean that a chunk is lost. On a slow link the chunk is probably still queued, and
// retransmitting it would delay the rest of the snapshot and the heartbeats that share the link.
//
// When a transfer makes no progress, the sender therefore probes with an empty chunk, which receivers of all versions
// acknowledge. Streams preserve order, so the probe arrives after the data. The sender retransmits only if the probe's
// acknowledgement shows no progress and none follows within resendAfter. Chunks start small, double in size while the
// queueing delay is short, and halve when it is long.
//
// A retransmission can be needless, for example after the receiver's disk has stalled. The duplicates are then
// acknowledged without progress, just like probes. The sender counts them as old probes,
// because it would otherwise retransmit every later window too. It doesn't time them either (Karn's algorithm).
//
// These rules affect only the size and timing of chunks. The receiver still reports how many bytes it has and verifies
// the complete snapshot before installing it (courier.go), so a wrong guess costs only time or bandwidth.

// flow is the sender's flow control state for one snapshot transfer.
type flow struct {
	state         flowState
	sizeDoublings int // how often the chunk size has doubled, from 0 to chunkDoublings
	unackedProbes int // the number of unacknowledged probes
	// oldProbes counts the unacknowledged probes that were sent before the last progress. Their acknowledgements say
	// nothing about later chunks.
	oldProbes int
	// retransmitEnd is the offset up to which chunks had been sent before a retransmission.
	retransmitEnd uint64

	// measuredChunkEnd is the end offset of the chunk whose latency is being measured, or 0 if there is none.
	measuredChunkEnd    uint64
	measuredChunkSentAt time.Duration // when the measured chunk was sent
	minLatency          time.Duration // the lowest latency so far, which approximates that of an empty queue
}

type flowState uint8

const (
	flowing       flowState = iota
	probing                 // a probe was sent after resendAfter without progress
	probeAnswered           // the data before the probe is lost, unless an older receiver is still writing it
)

const (
	chunkDoublings = 4 // doublings from the first chunk's size to Config.Chunk
	smallestChunk  = 256

	// An unacknowledged probe counts as lost after this many round trips.
	probeRoundTrips = 8

	maxAckWithholding = giveUpAfter * 6 / 10

	shortQueueDelay = 250 * time.Millisecond // chunks grow below this queueing delay
	longQueueDelay  = time.Second            // chunks shrink above this queueing delay
)

// chunkSize returns the current chunk size of a transfer.
func (t *transfer) chunkSize(m *Machine) uint64 {
	return uint64(max(m.cfg.Chunk>>(chunkDoublings-t.flow.sizeDoublings), min(m.cfg.Chunk, smallestChunk)))
}

// needsProbe reports whether unacknowledged data may still be in transit, so that the sender should probe instead of
// retransmitting.
func (t *transfer) needsProbe() bool {
	return t.sent > t.acked && t.flow.state != probeAnswered
}

func (t *transfer) sendProbe(m *Machine, now time.Duration, out *Output) {
	t.flow.state = probing
	t.flow.unackedProbes++
	t.resend = now + resendAfter
	m.sendChunk(t, t.acked, nil, out)
}

// withholdsAck reports whether the receiver should ignore a probe because it is still writing a chunk or checking the
// sender's history. An acknowledgement without progress would make the sender assume that the chunk was lost. The
// receiver still responds just often enough to keep the sender from giving up.
func (c *courier) withholdsAck(now time.Duration) bool {
	a := c.arriving
	return (c.staging || !a.checked) && now < a.ackedAt+maxAckWithholding
}

// noteAck updates the flow control state when the receiver acknowledges all bytes before the offset next. It must be
// called before t.acked is updated.
func (t *transfer) noteAck(now time.Duration, next uint64) {
	f := &t.flow
	if next > t.acked {
		f.state = flowing
		f.oldProbes = f.unackedProbes
		if f.measuredChunkEnd != 0 && next >= f.measuredChunkEnd {
			f.resize(now - f.measuredChunkSentAt)
			f.measuredChunkEnd = 0
		}
		return
	}
	isOld := f.oldProbes > 0 && now < t.movedAt+min(probeRoundTrips*f.minLatency, giveUpAfter)
	f.unackedProbes = max(0, f.unackedProbes-1)
	f.oldProbes = max(0, f.oldProbes-1)
	if f.state == probing && !isOld {
		f.state = probeAnswered
		t.resend = now + resendAfter
	}
}

// noteSent starts measuring the latency of the chunk that ends at end, unless an earlier chunk is being measured
// or the chunk may be a duplicate.
func (f *flow) noteSent(now time.Duration, end uint64) {
	if end <= f.retransmitEnd {
		f.unackedProbes++
		f.oldProbes++
	} else if f.measuredChunkEnd == 0 {
		f.measuredChunkEnd = end
		f.measuredChunkSentAt = now
	}
}

// rewind prepares to retransmit the unacknowledged chunks.
func (t *transfer) rewind() {
	before := t.flow
	t.flow.restart()
	t.flow.unackedProbes = before.unackedProbes
	t.flow.oldProbes = before.unackedProbes
	t.flow.retransmitEnd = max(before.retransmitEnd, t.sent)
	t.sent = t.acked
}

// restart resets the state for a retransmission, but keeps the chunk size and the lowest latency.
func (f *flow) restart() { *f = flow{sizeDoublings: f.sizeDoublings, minLatency: f.minLatency} }

func (f *flow) resize(latency time.Duration) {
	if f.minLatency == 0 || latency < f.minLatency {
		f.minLatency = latency
	}
	switch queued := latency - f.minLatency; {
	case queued < shortQueueDelay:
		f.sizeDoublings = min(f.sizeDoublings+1, chunkDoublings)
	case queued > longQueueDelay:
		f.sizeDoublings = max(f.sizeDoublings-1, 0)
	}
}

// A sender waits longer after each snapshot that fails (courier.putOff). The usual cause is a full disk, so
// the backoff starts over when the sender or the receiver gains space.
//
// The receiver announces its space with an empty ChunkAck, which names no snapshot and which older senders therefore
// ignore. If that message is lost, or the receiver restarts first, the sender retries after its usual pause.

// rejection is the last snapshot that this replica's store failed to stage.
type rejection struct {
	sender           raft.ID // 0 if there is none, or the sender has been notified
	retryAtFreeBytes int64   // the free space in bytes at which the sender is notified
}

// noteRejection starts to wait for more space. Deleting the staged part of the snapshot must not count as a gain, or a
// large corrupt snapshot would be sent again and again without a pause.
func (c *courier) noteRejection(m *Machine, a *arriving) {
	c.rejection = rejection{a.from, m.room.free + int64(a.snap.Size) + m.cfg.HardSpace}
}

// announceSpace notifies the sender of a rejected snapshot once there is clearly more space.
func (c *courier) announceSpace(m *Machine, out *Output) {
	if r := c.rejection; r.sender != 0 && m.room.free >= r.retryAtFreeBytes {
		c.rejection = rejection{}
		m.answerChunk(r.sender, store.Snapshot{}, ChunkAck{}, out)
	}
}

// resetBackoff allows an export immediately, and makes the pause after the next failure the shortest one.
func (c *courier) resetBackoff() {
	c.retryAt = 0
	c.refusals = 0
}

// The following code adapts log repair (mend.go) to slow links.
//
// A replica with a corrupt log requests the missing entries every askMissing, and starts over when no peer has
// continued its log. On a slow link, both happen before the first response arrives. Duplicate responses would then fill
// the link, and the replica would keep discarding its progress.
//
// Both sides therefore back off. The repairing replica doubles its wait whenever a response continues entries that it
// has already discarded. The responding peer does not send the same large response again until the first copy has had
// time to cross the slowest supported link. Only the timing changes: the hash chain still decides which entries are
// accepted.

const (
	maxRepairBackoff = 5
	slowestLinkRate  = 125_000 // bytes per second
)

// sentRepair records a large response to a Missing request that may still be in transit.
type sentRepair struct {
	peer           raft.ID
	from           raft.Index
	inTransitUntil time.Duration // when the response will have crossed even the slowest link
}

// notePrematureRestart doubles the time that log repair waits for a peer, if this response shows that the repair
// started over too early. That is the case if the response continues entries that the repair has already discarded.
func (m *Machine) notePrematureRestart(in *Entries) {
	d := m.mending
	isAnchor := d.lacksApplied() && in.From == d.rec.Raft.Applied
	if in.From > d.last().Index+1 && !isAnchor {
		d.backoff = min(d.backoff+1, maxRepairBackoff)
	}
}

// reserveLink reports whether a response with log entries may be sent to a peer that is repairing its log, and
// records the response if it is large. It returns false while an earlier copy of the same entries may still be in
// transit.
func (c *courier) reserveLink(m *Machine, peer raft.ID, response *Entries) bool {
	size := 0
	for i := range response.List {
		size += len(response.List[i].Data) + entryOverhead
	}
	takes := time.Duration(size) * time.Second / slowestLinkRate
	if takes <= askMissing {
		return true
	}
	c.repairs = slices.DeleteFunc(slices.Clone(c.repairs), func(r sentRepair) bool { return m.now >= r.inTransitUntil })
	if slices.ContainsFunc(c.repairs, func(r sentRepair) bool { return r.peer == peer && r.from == response.From }) {
		return false
	}
	c.repairs = append(c.repairs, sentRepair{peer, response.From, m.now + takes})
	return true
}
