package realnet

import (
	"context"
	"sync"
	"time"

	"google.golang.org/grpc/metadata"

	"parley/core/raft"
	"parley/core/replica"
	"parley/realnet/internal/fingerprint"
	"parley/realnet/internal/transport"
	"parley/realnet/wire"
)

// forwarder forwards the commands of a gRPC client that cannot reach the leader and has set Call.forward_to.
//
// A command keeps its device, secret and number, so the leader authenticates and deduplicates it as usual. Each client
// session has its own stream to the leader, which keeps pipelined commands in order and counts against the limits of
// the client's address. Such a stream has no forwarder at its other end, so a command is forwarded at most once. The
// client times out and retries as it does on a direct connection.
type forwarder struct {
	session    *chatSession
	goroutines sync.WaitGroup

	mu       sync.Mutex
	calls    map[uint64]*forwardedCall // calls awaiting a reply, by ID
	upstream *upstream                 // nil while there is no stream to a leader
	closed   bool
}

type forwardedCall struct {
	call      *wire.Call
	bytes     int // charged against Limits.Buffers
	arrivedAt time.Duration
	upstream  *upstream // nil until this server's replica redirects the call
	// fallbackReply is the reply to use if upstream ends: the redirect until the call has been sent, and "outcome
	// unknown" afterwards.
	fallbackReply *wire.Reply
}

// upstream is a forwarder's stream to one leader.
type upstream struct {
	leader raft.ID
	cancel context.CancelFunc
	wake   chan struct{}    // capacity 1; signals that queue has grown
	queue  []*forwardedCall // guarded by forwarder.mu
}

// forwardedCallBytes is the approximate memory of a forwardedCall, in addition to its encoded size.
const forwardedCallBytes = 1 << 10

// keep remembers a call that may have to be forwarded. It must be called before the replica receives the call.
func (f *forwarder) keep(call *wire.Call) {
	if f == nil || call.GetForwardTo() == 0 || call.GetDseq() == 0 {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.closed || f.calls[call.GetId()] != nil || len(f.calls) >= transport.MaxOpenCalls {
		return
	}
	// Copy the call, because the original would keep its whole frame in memory.
	c := &forwardedCall{call: transport.Copy(call), bytes: forwardedCallBytes + transport.Size(call),
		arrivedAt: f.session.server.now()}
	f.calls[call.GetId()] = c
	f.session.socket.hold(c.bytes)
}

// intercept examines a reply from the local replica. If it is a redirect to the leader that the client asked to forward
// to, intercept forwards the call there. It reports whether the forwarder's reply replaces r. The event loop calls it,
// so it never waits for the network.
func (f *forwarder) intercept(r *replica.Reply, leaderAddress string) bool {
	if f == nil {
		return false
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	c := f.calls[r.ID]
	if c == nil || c.upstream != nil {
		return false
	}
	if r.Code != string(replica.NotLeader) || uint64(r.Leader) != c.call.GetForwardTo() {
		f.removeCall(c)
		return false
	}
	if !f.reserveQuota(c, r.Leader) {
		f.reply(c, &wire.Reply{Id: r.ID, Class: wire.Class_CLASS_NOT_APPLIED,
			Code: string(replica.Busy), Forwarded: true,
			AfterMs: mostPause.Milliseconds(), Why: "this server is forwarding too many commands to the leader"})
		f.session.out.signal()
		return true
	}
	c.fallbackReply = wire.EncodeReply(r, leaderAddress)
	c.upstream = f.upstreamTo(r.Leader)
	c.upstream.queue = append(c.upstream.queue, c)
	select {
	case c.upstream.wake <- struct{}{}:
	default:
	}
	return true
}

// reserveQuota charges the quota for a call, and for a stream if the call needs a new one. The caller holds the lock.
func (f *forwarder) reserveQuota(c *forwardedCall, leader raft.ID) bool {
	need := forwardLoad{bytes: c.bytes}
	if f.upstream == nil || f.upstream.leader != leader {
		need.streams = 1
	}
	s := f.session.server
	return s.forwardQuota.reserve(f.session.origin, need, s.guests.limits.Buffers)
}

// upstreamTo returns the stream to leader, and opens it if necessary. It closes any stream to a previous leader. The
// caller holds the lock.
func (f *forwarder) upstreamTo(leader raft.ID) *upstream {
	if u := f.upstream; u != nil && u.leader == leader {
		return u
	} else if u != nil {
		u.cancel()
	}
	ctx, end := context.WithCancel(metadata.AppendToOutgoingContext(f.session.ctx, originHeader, f.session.origin))
	u := &upstream{leader: leader, cancel: end, wake: make(chan struct{}, 1)}
	f.upstream = u
	f.goroutines.Go(func() {
		f.run(ctx, u)
		f.session.server.forwardQuota.release(f.session.origin, forwardLoad{streams: 1})
		f.failRemainingCalls(u)
	})
	return u
}

// run passes the leader's replies to the client until the stream ends.
func (f *forwarder) run(ctx context.Context, u *upstream) {
	var sending sync.WaitGroup
	defer sending.Wait()
	defer u.cancel()
	s := f.session.server
	if !fingerprint.IsSet(s.keys.Of(u.leader)) { // without TLS, the leader would ignore originHeader
		return
	}
	cc, err := s.connToLeader(&s.forwarderConn, u.leader)
	if err != nil {
		return
	}
	stream, err := wire.NewChatClient(cc).Session(ctx)
	if err != nil {
		return
	}
	_ = stream.Send(&wire.ClientFrame{Hello: gatewayHello(s.home.Cluster[:])}) // Recv reports a failure
	first, err := stream.Recv()
	if err != nil {
		return
	}
	sending.Go(func() { f.sendQueue(u, stream, first.GetHello().GetLevel()) })
	for frame, err := stream.Recv(); err == nil; frame, err = stream.Recv() {
		f.mu.Lock()
		for _, r := range frame.GetReplies() {
			if c := f.calls[r.GetId()]; c != nil && c.upstream == u {
				r.Forwarded = true
				f.reply(c, r)
			}
		}
		f.mu.Unlock()
		f.session.send()
	}
}

// sendQueue sends queued calls in order until the stream ends or is idle. level is the newest feature level that the
// leader supports.
func (f *forwarder) sendQueue(u *upstream, stream wire.Chat_SessionClient, level uint32) {
	for {
		select {
		case <-u.wake:
		case <-stream.Context().Done():
			return
		case <-time.After(leaderStreamIdleTimeout):
			u.cancel()
			return
		}
		for _, call := range f.takeQueue(u, level) {
			_ = stream.Send(&wire.ClientFrame{Calls: []*wire.Call{call}}) // Recv reports a failure
		}
	}
}

func (f *forwarder) takeQueue(u *upstream, level uint32) (calls []*wire.Call) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, c := range u.queue {
		switch {
		case f.closed:
		case uint32(wire.LevelOf(c.call)) > level:
			f.reply(c, unsupportedByLeaderReply(c.call, uint64(u.leader)))
			f.session.out.signal()
		default:
			c.fallbackReply = &wire.Reply{Id: c.call.GetId(), Class: wire.Class_CLASS_UNKNOWN,
				Code: string(replica.Unavailable)}
			calls = append(calls, c.call)
		}
	}
	u.queue = nil
	return calls
}

// failRemainingCalls replies to the remaining calls of a stream that has ended.
func (f *forwarder) failRemainingCalls(u *upstream) {
	defer f.session.out.signal()
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.upstream == u {
		f.upstream = nil
	}
	for _, c := range f.calls {
		if c.upstream == u {
			f.reply(c, c.fallbackReply)
		}
	}
}

// reply puts the reply to a call into the session's outbox. The caller holds the lock.
func (f *forwarder) reply(c *forwardedCall, r *wire.Reply) {
	f.removeCall(c)
	if r.GetClass() == wire.Class_CLASS_APPLIED && r.GetCode() == "" {
		f.session.loggedIn()
	}
	if r.GetCode() == string(replica.Busy) && r.GetWhy() != "" {
		f.session.refused.Add(1)
	}
	f.session.countForwarded(c.call, r, c.arrivedAt)
	f.session.out.shortReply(r)
}

func (f *forwarder) removeCall(c *forwardedCall) {
	delete(f.calls, c.call.GetId())
	f.session.socket.hold(-c.bytes)
	if c.upstream != nil {
		f.session.server.forwardQuota.release(f.session.origin, forwardLoad{bytes: c.bytes})
	}
}

// close drops all calls and waits for the forwarder's goroutines.
func (f *forwarder) close() {
	f.mu.Lock()
	f.closed = true
	for _, c := range f.calls {
		f.removeCall(c)
	}
	if f.upstream != nil {
		f.upstream.cancel()
	}
	f.mu.Unlock()
	f.goroutines.Wait()
}

// forwardQuota limits the load on the connection that all forwarders share. The leader allows 4,096 streams on a
// connection, and may close the whole connection when it exceeds --buffers. The zero value is ready to use.
type forwardQuota struct {
	mu       sync.Mutex
	total    forwardLoad
	byOrigin map[string]forwardLoad
}

// forwardLoad counts open streams, and the bytes of calls that await the leader's reply.
type forwardLoad struct{ streams, bytes int }

const (
	maxForwardStreams = 1024
	// Forwarders may use 1/forwardQuotaDivisor of --buffers in total. Each origin may use that same fraction of the
	// total stream and byte limits.
	forwardQuotaDivisor = 4
)

// reserve charges need to origin, and reports whether the quota allowed it. The last call may exceed the byte limit, so
// that no call is too large to be forwarded.
func (q *forwardQuota) reserve(origin string, need forwardLoad, buffers int) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	fits := func(used forwardLoad, shares int) bool {
		return used.streams+need.streams <= maxForwardStreams/shares && used.bytes < buffers/forwardQuotaDivisor/shares
	}
	if !fits(q.total, 1) || !fits(q.byOrigin[origin], forwardQuotaDivisor) {
		return false
	}
	q.add(origin, need.streams, need.bytes)
	return true
}

func (q *forwardQuota) release(origin string, load forwardLoad) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.add(origin, -load.streams, -load.bytes)
}

func (q *forwardQuota) add(origin string, streams, bytes int) {
	if q.byOrigin == nil {
		q.byOrigin = map[string]forwardLoad{}
	}
	q.total = forwardLoad{q.total.streams + streams, q.total.bytes + bytes}
	used := q.byOrigin[origin]
	q.byOrigin[origin] = forwardLoad{used.streams + streams, used.bytes + bytes}
	if q.byOrigin[origin] == (forwardLoad{}) {
		delete(q.byOrigin, origin)
	}
}
