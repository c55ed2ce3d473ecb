package realnet

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/internal/sys/disk"
	"parley/realnet/internal/fingerprint"
	"parley/realnet/internal/hostport"
	"parley/realnet/internal/socket"
	"parley/realnet/internal/transport"
	"parley/realnet/trust"
	"parley/realnet/wire"
)

// This file forwards the commands of browser tabs from a follower to the leader, because the web app can't follow a
// redirect.
//
// Opening a stream costs more than a command, so signed-in sessions share one stream. Other commands, including those
// that carry a password, get a stream each, because the leader rate-limits password guesses and new accounts by the
// origin of the stream.

const (
	originHeader   = "parley-origin"  // gRPC header with the original client's network
	sharedOrigin   = "pages"          // value of originHeader on the shared stream
	forwardTimeout = 15 * time.Second // extended up to maxRequestTime while this server reaches a majority

	// leaderStreamIdleTimeout is how long a stream to the leader stays open without a new command. It exceeds the
	// longest wait for a reply.
	leaderStreamIdleTimeout = maxRequestTime + forwardTimeout
)

// leaderConn is a cached connection on which this server forwards commands to the leader.
type leaderConn struct {
	mu     disk.Mutex       // replacing cc can take seconds
	cc     *grpc.ClientConn // nil while there is no connection
	leader *peer            // the peer that cc connects to
	target memberTarget
}

// leaderStream is a client session that this server opens on the leader. It multiplexes concurrent forwarded calls.
type leaderStream struct {
	conn          *grpc.ClientConn
	ctx           context.Context // cancelled when the stream ends
	cancel        context.CancelFunc
	idleTimer     *time.Timer   // closes the shared stream when it is idle
	opened        chan struct{} // closed once stream is set
	stream        wire.Chat_SessionClient
	helloReceived chan struct{} // closed once hello is set
	hello         *wire.ServerHello

	sendLock     chan struct{}     // a semaphore; receive from it before sending
	pendingHello *wire.ClientHello // nil once sent; guarded by sendLock

	mu      sync.Mutex
	lastID  uint64
	waiters map[uint64]chan *wire.Reply
}

// forward sends a command to the leader and waits for the reply. It doesn't retry.
func (g *Gateway) forward(ctx context.Context, leader uint64, origin string, call *wire.Call) (*wire.Reply, error) {
	s, err := g.streamToLeader(leader, origin)
	if err != nil {
		return nil, err
	}
	if origin != sharedOrigin {
		defer s.cancel()
	}
	ctx, cancel := g.WithClusterTimeout(ctx, forwardTimeout)
	defer cancel()
	return s.call(ctx, call)
}

// streamToLeader returns the shared stream if origin is sharedOrigin. Otherwise it returns a new stream, which the
// caller must end.
func (g *Gateway) streamToLeader(leader uint64, origin string) (*leaderStream, error) {
	g.sharedMu.Lock()
	defer g.sharedMu.Unlock()
	cc, err := g.server.connToLeader(&g.server.gatewayConn, raft.ID(leader))
	if err != nil {
		return nil, err
	}
	if s := g.sharedStream; origin == sharedOrigin && s != nil && s.conn == cc && s.ctx.Err() == nil {
		stillOpen := s.idleTimer.Reset(leaderStreamIdleTimeout)
		if stillOpen {
			return s, nil
		}
	}
	s := &leaderStream{conn: cc, opened: make(chan struct{}), helloReceived: make(chan struct{}),
		sendLock: make(chan struct{}, 1), pendingHello: gatewayHello(g.server.home.Cluster[:]),
		waiters: map[uint64]chan *wire.Reply{}}
	s.sendLock <- struct{}{}
	s.ctx, s.cancel = context.WithCancel(metadata.AppendToOutgoingContext(g.stopping, originHeader, origin))
	g.goroutines.Go(s.read)
	g.goroutines.Go(func() {
		defer s.cancel()
		g.server.awaitLeaderChange(s.ctx, leader)
	})
	if origin == sharedOrigin {
		s.idleTimer = time.AfterFunc(leaderStreamIdleTimeout, s.cancel)
		g.sharedStream = s
	}
	return s, nil
}

// connToLeader returns the connection cached in l. It dials a new one when the leader, its address or its key changes.
func (s *Server) connToLeader(l *leaderConn, leader raft.ID) (*grpc.ClientConn, error) {
	p := s.roster.peer(leader)
	if p == nil {
		return nil, fmt.Errorf("the address of n%d is not known yet", leader)
	}
	to := memberTarget{p.address(), s.keys.Of(leader)}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.cc != nil && l.target == to {
		return l.cc, nil
	}
	if p.member.Err() != nil {
		return nil, errNotMember
	}
	cc, err := transport.DialPeer(to.address, func(ctx context.Context, _ string) (net.Conn, error) {
		return p.dialLeader(ctx, to)
	})
	if err != nil {
		return nil, err
	}
	if l.cc != nil {
		_ = l.cc.Close()
	}
	l.cc = cc
	l.leader = p
	l.target = to
	return cc, nil
}

// hangUp closes the connection if it leads to p. It is called when p leaves the cluster or this server stops.
func (l *leaderConn) hangUp(p *peer) {
	var cc *grpc.ClientConn
	l.mu.Lock()
	if l.leader == p {
		cc = l.cc
		l.cc = nil
	}
	l.mu.Unlock()
	if cc != nil {
		_ = cc.Close() // takes seconds on a stalled connection, so it must not block forwarding
	}
}

// dialLeader connects with this server's key, so that the leader trusts originHeader. If the leader's key is unknown,
// it uses plaintext, but only on loopback or with --insecure.
func (p *peer) dialLeader(ctx context.Context, to memberTarget) (net.Conn, error) {
	ctx = p.server.onHost(ctx)
	if fingerprint.IsSet(to.key) {
		return p.connect(ctx, to, false)
	}
	if !hostport.IsLoopback(to.address) && !p.server.cfg.Insecure {
		return nil, &trust.TLSError{Server: to.address, Problem: trust.NoTLS}
	}
	conn, err := socket.Dial(ctx, to.address)
	if err != nil {
		return nil, err
	}
	return &transport.Conn{Conn: conn}, nil
}

// read opens the stream and dispatches each reply to the waiting call.
func (s *leaderStream) read() {
	defer s.cancel()
	var err error
	if s.stream, err = wire.NewChatClient(s.conn).Session(s.ctx); err != nil {
		return
	}
	close(s.opened)
	for f, err := s.stream.Recv(); err == nil; f, err = s.stream.Recv() {
		if f.GetHello() != nil && s.hello == nil {
			s.hello = f.GetHello()
			close(s.helloReceived)
		}
		for _, r := range f.GetReplies() {
			if answer := s.takeWaiter(r.GetId()); answer != nil {
				answer <- r
			}
		}
	}
}

// call sends a call and waits for its reply. It gives the call an ID that is unique on this stream, and restores the
// original ID in the reply.
func (s *leaderStream) call(ctx context.Context, call *wire.Call) (*wire.Reply, error) {
	if _, err := awaitOnStream(ctx, s, s.opened); err != nil {
		return nil, err
	}
	// Check the leader's feature level first, because an older leader would ignore a new field.
	if level := uint32(wire.LevelOf(call)); level > uint32(chat.FloorLevel) {
		s.send(ctx)
		if _, err := awaitOnStream(ctx, s, s.helloReceived); err != nil {
			return nil, err
		}
		if s.hello.GetLevel() < level {
			return unsupportedByLeaderReply(call, s.hello.GetId()), nil
		}
	}
	own := transport.Copy(call)
	answer := make(chan *wire.Reply, 1)
	s.mu.Lock()
	s.lastID++
	own.Id = s.lastID
	s.waiters[s.lastID] = answer
	s.mu.Unlock()
	defer s.takeWaiter(own.GetId())
	s.send(ctx, own)
	r, err := awaitOnStream(ctx, s, answer)
	if err == nil {
		r.Id = call.GetId()
	}
	return r, err
}

// unsupportedByLeaderReply returns the reply to a call that the leader's version doesn't support.
func unsupportedByLeaderReply(call *wire.Call, leader uint64) *wire.Reply {
	why := fmt.Sprintf("n%d runs an older version. Upgrade it, and then run parleyd upgrade",
		leader)
	return &wire.Reply{Id: call.GetId(), Class: wire.Class_CLASS_NOT_APPLIED,
		Code: string(replica.OlderServer), Why: why}
}

// send sends calls, together with the hello if that is still pending. It returns no error, because read detects a
// broken stream. If the send blocks for forwardTimeout, the stream is closed.
func (s *leaderStream) send(ctx context.Context, calls ...*wire.Call) {
	if _, err := awaitOnStream(ctx, s, s.sendLock); err != nil {
		return
	}
	defer func() { s.sendLock <- struct{}{} }()
	defer time.AfterFunc(forwardTimeout, s.cancel).Stop()
	if f := (&wire.ClientFrame{Hello: s.pendingHello, Calls: calls}); f.Hello != nil || len(calls) > 0 {
		s.pendingHello = nil
		_ = s.stream.Send(f)
	}
}

// takeWaiter removes and returns the reply channel of a call, or nil if no caller is waiting.
func (s *leaderStream) takeWaiter(id uint64) chan<- *wire.Reply {
	s.mu.Lock()
	defer s.mu.Unlock()
	answer := s.waiters[id]
	delete(s.waiters, id)
	return answer
}

// awaitOnStream receives a value from a channel. It returns an error if the stream ends or ctx is done before a value is
// available.
func awaitOnStream[T any](ctx context.Context, s *leaderStream, from <-chan T) (v T, err error) {
	select {
	case v = <-from:
		return v, nil
	case <-ctx.Done():
	case <-s.ctx.Done():
	}
	select {
	case v = <-from:
		return v, nil
	default:
		return v, errors.New("the leader did not respond")
	}
}

// awaitLeaderChange returns when this server learns of a different leader, or when ctx is done. Without it, a command
// forwarded to a frozen leader would keep waiting long after that leader was replaced.
func (s *Server) awaitLeaderChange(ctx context.Context, leader uint64) {
	const every = 500 * time.Millisecond
	again := time.NewTimer(every)
	defer again.Stop()
	answer := make(chan *wire.StatusReply, 1)
	for {
		select {
		case <-again.C:
			s.post(happening{ask: answer})
		case r := <-answer:
			if r.GetLeader() != 0 && r.GetLeader() != leader {
				return
			}
			again.Reset(every)
		case <-ctx.Done():
			return
		}
	}
}

// forwardedOrigin runs on the leader, and returns the origin to which a session is charged. That is the value of
// originHeader if the connection belongs to a member, and otherwise the connection's own origin.
func (s *Server) forwardedOrigin(ctx context.Context, origin string) string {
	c := connOf(ctx)
	named := metadata.ValueFromIncomingContext(ctx, originHeader)
	if c == nil || len(named) != 1 {
		return origin
	}
	for _, m := range s.hello().GetMembers() {
		if fingerprint.IsSet(c.key) && c.key == fingerprint.From(m.GetKey()) {
			return named[0]
		}
	}
	return origin
}
