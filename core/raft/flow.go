package raft

import "time"

// Flow control limits the entries in transit to each follower.
//
// Heartbeats share an ordered stream with entries. On a low-bandwidth link, one large append delays the next heartbeat
// long enough for the follower to suspect the leader, and a full Config.MaxInflight delays heartbeats and reads by half
// a minute. Small fixed limits would waste a fast link, so the leader measures each link's delivery rate. It limits an
// append to what the link delivers in maxAppendLinkTime, and the data in transit to what it delivers in one and a half round
// trips plus maxHeartbeatQueueTime.
//
// Acknowledgements cannot measure the link, because they also wait for the follower's disk. However, followers of all
// versions echo a new read round (read.go) without waiting for the entries to be saved. The leader therefore opens a
// round along with an append and treats the echo as a receipt for everything sent up to that append. Light traffic
// needs no receipts. The estimate starts at lowestRate, at most doubles per round trip, and expires unless receipts
// confirm it.
//
// A receipt shows that entries have left the link, not that they are durable. It only opens the window and never
// advances the follower's match index, so it cannot commit anything. The extra rounds are also safe for reads, because
// a read waits for a round that was opened after the read arrived, whatever the reason for opening it. Heartbeats are
// exempt from the window and repeat the current round, so a lost receipt cannot block replication permanently.

// flow is a leader's flow control state for the link to one peer. It is reset whenever the leader probes the peer's
// log.
type flow struct {
	rate       uint64        // bytes per second; 0 if not measured
	measuredAt time.Duration // when rate was last measured
	// minRoundTrip is the shortest time in which the peer has confirmed that an append arrived, which approximates the
	// round-trip time.
	minRoundTrip time.Duration
	// grownRoundTrip is the current round-trip time, if the peer's confirmations suggest that it has grown beyond
	// minRoundTrip.
	grownRoundTrip time.Duration
	received       Index // entries up to this index have reached the peer
	receipts       [receiptsPerWindow]receiptRequest
	numReceipts    int // number of outstanding receipts, which are stored oldest first
}

// receiptRequest is a request for a peer to confirm that the entries up to last have arrived, without waiting for its disk.
// The leader starts a heartbeat round (as for a read index) with the append, and the peer's echo of that round is the
// confirmation.
type receiptRequest struct {
	round  uint64
	last   Index
	sentAt time.Duration
	bytes  uint64 // bytes in transit at sentAt
	rate   uint64 // the estimated rate at sentAt
}

const (
	receiptsPerWindow = 4

	// lowestRate is the lowest link rate that is assumed, in bytes per second. It corresponds to two peers sharing a 1
	// Mbit/s uplink.
	lowestRate  = 64 << 10
	highestRate = 1 << 30

	maxAppendLinkTime     = 100 * time.Millisecond // how long one append may occupy the link
	maxHeartbeatQueueTime = 400 * time.Millisecond // how long a full window may delay a heartbeat to a nearby peer
	// longestRoundTrip caps the measured round-trip time. A slower response was delayed by something other than
	// distance.
	longestRoundTrip  = 2 * time.Second
	maxGrownRoundTrip = time.Second // the longest supported round trip
	rateLifetime      = 5 * time.Second
)

func (f *flow) bytesDeliveredIn(d time.Duration) uint64 {
	return max(f.rate, lowestRate) * uint64(d) / uint64(time.Second)
}

// expireRate forgets a link rate that has not been measured recently, because the link may have become slower since.
func (f *flow) expireRate(now time.Duration) {
	if now-f.measuredAt > rateLifetime {
		f.rate = 0
	}
}

// receiptThreshold returns how many bytes must be in transit before the leader asks the peer to confirm their arrival.
// The threshold drops before the rate estimate expires, so that steady traffic keeps the rate measured.
func (f *flow) receiptThreshold(now time.Duration) uint64 {
	if now-f.measuredAt > rateLifetime/2 {
		return uint64(lowestRate * maxAppendLinkTime / time.Second)
	}
	return f.bytesDeliveredIn(maxAppendLinkTime)
}

// window returns the limit for bytes in transit. It exceeds one round trip of data, so that a higher rate can be
// discovered.
//
// A link that is slower than lowestRate also looks as if its round-trip time had grown. The grown round-trip time is
// therefore multiplied by the measured rate, which keeps the queue on such a link short.
func (f *flow) window() uint64 {
	distant := f.rate * uint64(f.grownRoundTrip*3/2+maxHeartbeatQueueTime) / uint64(time.Second)
	return max(f.bytesDeliveredIn(f.minRoundTrip*3/2+maxHeartbeatQueueTime), distant)
}

// appendSize returns the size limit of the next append message to a peer, in bytes.
func (m *Machine) appendSize(p *peer) int {
	return min(m.cfg.MaxAppendBytes, int(p.flow.bytesDeliveredIn(maxAppendLinkTime)))
}

// inTransit returns the size of the entries up to last that the peer is not known to have received.
func (m *Machine) inTransit(p *peer, last Index) uint64 {
	return m.log.bytes(max(p.match, p.flow.received), last)
}

func (m *Machine) isCongested(p *peer) bool {
	return m.inTransit(p, p.next-1) >= p.flow.window()
}

// requestReceipt asks the peer to confirm the arrival of the append that ends with last, if enough data was sent since
// the previous request. It does so by starting a heartbeat round, which the peer echoes.
func (m *Machine) requestReceipt(p *peer, last Index) {
	f := &p.flow
	bytes := m.inTransit(p, last)
	switch {
	case f.numReceipts == len(f.receipts) || bytes < f.receiptThreshold(m.now):
	case f.numReceipts > 0 && m.log.bytes(f.receipts[f.numReceipts-1].last, last) < f.window()/receiptsPerWindow:
	default:
		m.leading.round++
		f.receipts[f.numReceipts] = receiptRequest{m.leading.round, last, m.now, bytes, f.bytesDeliveredIn(time.Second)}
		f.numReceipts++
	}
}

// noteEcho handles a peer's echo of a heartbeat round, which confirms that earlier appends have arrived, and updates
// the estimates of rate and round-trip time. The rate at most doubles per round trip, because traffic shapers let a
// short burst pass at full speed.
func (f *flow) noteEcho(now time.Duration, round uint64) {
	for f.numReceipts > 0 && f.receipts[0].round <= round {
		r := f.receipts[0]
		copy(f.receipts[:], f.receipts[1:])
		f.numReceipts--
		took := max(now-r.sentAt, 1)
		if f.minRoundTrip == 0 || took < f.minRoundTrip {
			f.minRoundTrip = min(took, longestRoundTrip)
		}
		f.grownRoundTrip = min(f.grownRoundTrip, took)
		// Treat any delay beyond the transmission time at the lowest rate as a longer round trip.
		if r.rate <= lowestRate {
			sending := time.Duration(r.bytes) * time.Second / lowestRate
			f.grownRoundTrip = max(f.grownRoundTrip, min(took-sending, maxGrownRoundTrip))
		}
		f.received = r.last
		f.measuredAt = now
		f.rate = min(r.bytes*uint64(time.Second)/uint64(took), 2*r.rate, highestRate)
	}
}

func (f *flow) hash(h *hasher) {
	h.add(f.rate, uint64(f.measuredAt), uint64(f.minRoundTrip), uint64(f.grownRoundTrip), uint64(f.received))
	for _, r := range f.receipts[:f.numReceipts] {
		h.add(r.round, uint64(r.last), uint64(r.sentAt), r.bytes, r.rate)
	}
}
