package replica

import "time"

// Snapshot flow control keeps a transfer from overloading a slow link. It is enabled by raft.Config.Adaptive.
//
// A missing acknowledgement does not mean that a chunk is lost. On a slow link the chunk is probably still queued, and
// retransmitting it would delay the rest of the snapshot and the heartbeats that share the link.
//
// When a transfer makes no progress, the sender therefore probes with an empty chunk, which receivers of all versions
// acknowledge. Streams preserve order, so the probe arrives after the data. The sender retransmits only if the probe's
// acknowledgement shows no progress and none follows within resendAfter. Chunks start small, double in size while the
// queueing delay is short, and halve when it is long.
//
// These rules affect only the size and timing of chunks. The receiver still reports how many bytes it has and verifies
// the complete snapshot before installing it (courier.go), so a wrong guess costs only time or bandwidth.

// flow is the sender's knowledge of one transfer's link.
type flow struct {
	state     flowState
	doublings int // of the chunk size, from 0 to chunkDoublings
	probes    int // sent and not acknowledged
	oldProbes int // those of them that were sent before the last progress, and say nothing about later chunks

	timedEnd uint64        // the end of the chunk whose latency is being measured; 0: none
	timedAt  time.Duration // when that chunk was sent
	fastest  time.Duration // the lowest latency so far, which approximates that of an empty queue
}

type flowState uint8

const (
	flowing       flowState = iota
	probing                 // no progress for resendAfter
	probeAnswered           // the data before the probe is lost, unless an older receiver is still writing it
)

const (
	chunkDoublings = 4 // from the first chunk's size to Config.Chunk
	smallestChunk  = 256

	probeRoundTrips = 8 // after that many, an unacknowledged probe counts as lost

	longestStaging = giveUpAfter * 6 / 10

	shortQueue = 250 * time.Millisecond // chunks grow below this queueing delay
	longQueue  = time.Second            // and shrink above this one
)

// chunkSize is the current size of a transfer's chunks.
func (m *Machine) chunkSize(t *transfer) uint64 {
	if !m.cfg.Raft.Adaptive {
		return uint64(m.cfg.Chunk)
	}
	return uint64(max(m.cfg.Chunk>>(chunkDoublings-t.flow.doublings), min(m.cfg.Chunk, smallestChunk)))
}

// needsProbe reports whether unacknowledged data may still be on its way.
func (m *Machine) needsProbe(t *transfer) bool {
	return m.cfg.Raft.Adaptive && t.sent > t.acked && t.flow.state != probeAnswered
}

func (m *Machine) sendProbe(now time.Duration, t *transfer, out *Output) {
	t.flow.state = probing
	t.flow.probes++
	t.resend = now + resendAfter
	m.sendChunk(t, t.acked, nil, out)
}

// withholdsAck reports whether the receiver ignores a probe because it is still writing a chunk, which the sender would
// take for lost. It responds just often enough to keep the sender from giving up.
func (m *Machine) withholdsAck(now time.Duration) bool {
	a := m.courier.arriving
	return m.cfg.Raft.Adaptive && (m.courier.staging || !a.checked) && now < a.ackedAt+longestStaging
}

// noteAck updates the flow for an acknowledgement of next bytes, before the transfer counts them.
func (t *transfer) noteAck(now time.Duration, next uint64) {
	f := &t.flow
	if next > t.acked {
		f.state = flowing
		f.oldProbes = f.probes
		if f.timedEnd != 0 && next >= f.timedEnd {
			f.resize(now - f.timedAt)
			f.timedEnd = 0
		}
		return
	}
	isOld := f.oldProbes > 0 && now < t.movedAt+min(probeRoundTrips*f.fastest, giveUpAfter)
	f.probes = max(0, f.probes-1)
	f.oldProbes = max(0, f.oldProbes-1)
	if f.state == probing && !isOld {
		f.state = probeAnswered
		t.resend = now + resendAfter
	}
}

// noteSent measures the chunk that ends at end, unless an earlier chunk is being measured.
func (f *flow) noteSent(now time.Duration, end uint64) {
	if f.timedEnd == 0 {
		f.timedEnd = end
		f.timedAt = now
	}
}

// restart prepares for a retransmission.
func (f *flow) restart() { *f = flow{doublings: f.doublings, fastest: f.fastest} }

func (f *flow) resize(latency time.Duration) {
	if f.fastest == 0 || latency < f.fastest {
		f.fastest = latency
	}
	switch queued := latency - f.fastest; {
	case queued < shortQueue:
		f.doublings = min(f.doublings+1, chunkDoublings)
	case queued > longQueue:
		f.doublings = max(f.doublings-1, 0)
	}
}
