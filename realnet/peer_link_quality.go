package realnet

import (
	"context"
	"net"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"parley/realnet/internal/socket"
	"parley/realnet/wire"
)

// linkQuality measures the links with one peer for the server's status. No timeout depends on it.
type linkQuality struct {
	mu                   sync.Mutex
	conn                 net.Conn // connection of the outgoing link
	sentBytes, lostBytes int64    // TCP byte counters of conn at the last sample
	samples              []linkSample

	peerBootCount        uint64 // the peer's boot counter on its last incoming link
	bootSeenAt           time.Duration
	reconnects, restarts []time.Duration
}

// linkSample is one ping, with the bytes that TCP has sent and lost since the previous ping.
type linkSample struct {
	at, roundTrip        time.Duration
	sentBytes, lostBytes int64
}

const (
	pingInterval     = 10 * time.Second
	linkSampleWindow = time.Minute
	reconnectWindow  = 5 * time.Minute
	// restartSettleTime is how long a restarted peer may be rejected because its old connections haven't timed out yet.
	// Reconnections in that time say nothing about the link.
	restartSettleTime = 15 * time.Second
	// minSamples is how many samples must show a delay or a loss before it is reported, so that a single hiccup is
	// ignored.
	minSamples = 3

	// pingMethod is deliberately not implemented. Servers of every version reject it without involving their event loop
	// or disk. Unlike TCP's own estimate, the round trip includes proxies and detours.
	pingMethod = "/parley.v1.Peers/Ping"
)

// measure pings the peer until ctx is done.
func (q *linkQuality) measure(ctx context.Context, cc *grpc.ClientConn, now func() time.Duration) {
	for rest(ctx, pingInterval) {
		began := now()
		stream, err := cc.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true}, pingMethod)
		if err == nil {
			err = stream.RecvMsg(new(wire.PeerFrame))
		}
		if status.Code(err) == codes.Unimplemented {
			q.add(linkSample{at: now(), roundTrip: now() - began})
		}
	}
}

func (q *linkQuality) add(s linkSample) {
	q.mu.Lock()
	defer q.mu.Unlock()
	sent, lost := socket.SentBytes(q.conn)
	s.sentBytes = max(0, sent-q.sentBytes)
	s.lostBytes = max(0, lost-q.lostBytes)
	q.sentBytes = sent
	q.lostBytes = lost
	q.dropExpired(s.at)
	q.samples = append(q.samples, s)
}

// noteDial records the connection of a new outgoing link and resets the byte counters.
func (q *linkQuality) noteDial(conn net.Conn) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.conn = conn
	q.sentBytes = 0
	q.lostBytes = 0
}

// noteAccept counts a new incoming link as a restart of the peer or as a reconnection. A link relayed through a third
// member (a detour) isn't counted as a reconnection, because it belongs to the outage that caused it.
func (q *linkQuality) noteAccept(now time.Duration, boot uint64, isDetour bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.dropExpired(now)
	switch {
	case q.peerBootCount == 0:
	case boot != q.peerBootCount:
		q.restarts = append(q.restarts, now)
	case !isDetour && now >= q.bootSeenAt+restartSettleTime:
		q.reconnects = append(q.reconnects, now)
	}
	if boot != q.peerBootCount {
		q.peerBootCount = boot
		q.bootSeenAt = now
	}
}

func (q *linkQuality) dropExpired(now time.Duration) {
	isOld := func(at time.Duration) bool { return now-at > reconnectWindow }
	q.reconnects = slices.DeleteFunc(q.reconnects, isOld)
	q.restarts = slices.DeleteFunc(q.restarts, isOld)
	q.samples = slices.DeleteFunc(q.samples, func(s linkSample) bool { return now-s.at > linkSampleWindow })
}

func (q *linkQuality) describe(m *wire.MemberStatus, now time.Duration) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.dropExpired(now)
	m.Reconnects = uint32(len(q.reconnects))
	m.Restarts = uint32(len(q.restarts))
	var trips []time.Duration
	var sent, lost int64
	lossy := 0
	for _, s := range q.samples {
		trips = append(trips, s.roundTrip)
		sent += s.sentBytes
		lost += s.lostBytes
		if s.lostBytes > 0 {
			lossy++
		}
	}
	m.RoundTripMs = lowerMedian(trips).Milliseconds()
	if lossy >= minSamples {
		m.LossPercent = uint32(100 * lost / max(sent, lost))
	}
}

// lowerMedian returns the lower median of times, or 0 if there are fewer than minSamples. It sorts times in place.
func lowerMedian(times []time.Duration) time.Duration {
	if len(times) < minSamples {
		return 0
	}
	slices.Sort(times)
	return times[(len(times)-1)/2]
}
