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
	mu         sync.Mutex
	conn       net.Conn // of the outgoing link
	sent, lost int64    // on conn, at the last sample
	samples    []linkSample

	boot                 uint64 // of the last incoming link
	bootSeenAt           time.Duration
	reconnects, restarts []time.Duration
}

// linkSample is one ping, with the bytes that TCP has sent and lost since the previous ping.
type linkSample struct {
	at, roundTrip time.Duration
	sent, lost    int64
}

const (
	pingEvery       = 10 * time.Second
	sampleCountsFor = time.Minute
	relinkCountsFor = 5 * time.Minute
	// settlesWithin is how long a restarted peer may be turned away because its old connections have not timed out yet.
	// Those attempts say nothing about the link.
	settlesWithin = 15 * time.Second
	// leastSamples must show a delay or a loss, so that a single hiccup is not reported.
	leastSamples = 3

	// pingMethod is deliberately not implemented. Servers of every version reject it without involving their event loop
	// or disk. Unlike TCP's own estimate, the round trip includes proxies and detours.
	pingMethod = "/parley.v1.Peers/Ping"
)

// measure pings the peer until ctx ends.
func (q *linkQuality) measure(ctx context.Context, cc *grpc.ClientConn, now func() time.Duration) {
	for rest(ctx, pingEvery) {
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
	s.sent = max(0, sent-q.sent)
	s.lost = max(0, lost-q.lost)
	q.sent = sent
	q.lost = lost
	q.forget(s.at)
	q.samples = append(q.samples, s)
}

// noteDial takes the connection of a new outgoing link.
func (q *linkQuality) noteDial(conn net.Conn) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.conn = conn
	q.sent = 0
	q.lost = 0
}

// noteAccept counts a new incoming link. A detour is part of the outage that has caused it.
func (q *linkQuality) noteAccept(now time.Duration, boot uint64, isDetour bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.forget(now)
	switch {
	case q.boot == 0:
	case boot != q.boot:
		q.restarts = append(q.restarts, now)
	case !isDetour && now >= q.bootSeenAt+settlesWithin:
		q.reconnects = append(q.reconnects, now)
	}
	if boot != q.boot {
		q.boot = boot
		q.bootSeenAt = now
	}
}

func (q *linkQuality) forget(now time.Duration) {
	isOld := func(at time.Duration) bool { return now-at > relinkCountsFor }
	q.reconnects = slices.DeleteFunc(q.reconnects, isOld)
	q.restarts = slices.DeleteFunc(q.restarts, isOld)
	q.samples = slices.DeleteFunc(q.samples, func(s linkSample) bool { return now-s.at > sampleCountsFor })
}

func (q *linkQuality) describe(m *wire.MemberStatus, now time.Duration) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.forget(now)
	m.Reconnects = uint32(len(q.reconnects))
	m.Restarts = uint32(len(q.restarts))
	var trips []time.Duration
	var sent, lost int64
	lossy := 0
	for _, s := range q.samples {
		trips = append(trips, s.roundTrip)
		sent += s.sent
		lost += s.lost
		if s.lost > 0 {
			lossy++
		}
	}
	m.RoundTripMs = median(trips).Milliseconds()
	if lossy >= leastSamples {
		m.LossPercent = uint32(100 * lost / max(sent, lost))
	}
}

// median sorts times. It returns 0 if there are too few, and rounds towards the faster half.
func median(times []time.Duration) time.Duration {
	if len(times) < leastSamples {
		return 0
	}
	slices.Sort(times)
	return times[(len(times)-1)/2]
}
