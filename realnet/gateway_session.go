package realnet

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/status"

	"parley/core/replica"
	"parley/realnet/internal/socket"
	"parley/realnet/internal/transport"
	"parley/realnet/wire"
)

// GatewaySession is an in-process client session, typically for a browser tab. This server handles its reads and feeds,
// and forwards to the leader any command that it rejects with E_NOT_LEADER. One goroutine may call Send while another
// calls Receive or Serve.
type GatewaySession struct {
	gateway     *Gateway
	session     *chatSession
	conn        *socket.BufferedConn
	cancel      context.CancelFunc
	releaseSlot func() // releases the session's slot; nil if it wasn't admitted
	admitErr    error  // why the session wasn't admitted, or nil
	forwards    sync.WaitGroup
	helloSent   bool // used only by Send

	frames       []outFrame // taken from the outbox but not yet delivered; used only by Receive
	endErr       error      // returned after the last of frames; used only by Receive
	isDelivering atomic.Bool

	isServing atomic.Bool // set once Serve has assigned deliver
	deliver   func(*wire.ServerFrame) error
	deliverMu sync.Mutex // held while calling deliver
	isQueued  bool       // whether the session is in frameWriters.queue; guarded by frameWriters.mu

	pausedUntil atomic.Pointer[<-chan struct{}] // nil unless the session is paused

	mu       sync.Mutex
	commands map[uint64]*pendingCommand // commands awaiting a reply, by call ID
}

// pendingCommand is a command that is kept until its reply arrives, in case it has to be forwarded.
type pendingCommand struct {
	call      *wire.Call
	bytes     int // size of the frame that carried the call
	arrivedAt time.Duration
	forwarded bool
}

// maxGatewayCommands limits the commands that a session keeps for forwarding. A browser tab has one command in flight,
// and sometimes a retry of it.
const maxGatewayCommands = 16

// Open starts a session for a client at the given address. The caller must close it before ServerConfig.Web returns.
func (g *Gateway) Open(ctx context.Context, conn *GatewayConn, from netip.Addr) *GatewaySession {
	ctx, cancel := context.WithCancel(ctx)
	s := &GatewaySession{gateway: g, conn: conn.buffered, cancel: cancel, commands: map[uint64]*pendingCommand{}}
	c := g.server.newSession(ctx, s, conn.limited, networkOf(net.TCPAddrFromAddrPort(netip.AddrPortFrom(from, 0))))
	s.session = c
	forget := context.AfterFunc(g.stopping, func() { c.finish(g.server.stopping()) })
	context.AfterFunc(ctx, func() {
		forget()
		c.finish(context.Cause(ctx))
	})
	if s.releaseSlot, s.admitErr = c.begin(); s.admitErr != nil {
		time.AfterFunc(comeAgain, func() { c.finish(s.admitErr) })
	}
	return s
}

func gatewayHello(cluster []byte) *wire.ClientHello {
	return &wire.ClientHello{Protocol: wire.Protocol, Agent: "page/" + BuildVersion(), Cluster: cluster}
}

func (s *GatewaySession) sendNow() bool {
	if s.isServing.Load() {
		s.gateway.writers.add(s)
		return true
	}
	return false
}

func (s *GatewaySession) unwritten() bool {
	return s.isDelivering.Load() || (s.isServing.Load() && s.conn.HasBacklog())
}

// Send passes a client frame to the server and blocks until it is accepted. It adds the hello to the first frame. If
// the session has ended, Receive returns the reason. A Whoami call with ID 0 becomes a probe, which isn't charged to
// any account: see transport.NewProbe.
func (s *GatewaySession) Send(f *wire.ClientFrame) error {
	c := s.session
	size := transport.Size(f)
	if !s.isServing.Load() {
		f = transport.Copy(f)
	}
	handle := c.frame
	if !s.helloSent {
		handle = c.greet
		f.Hello = gatewayHello(nil)
		s.helloSent = true
		f.Hello.FollowMembers = true // so that a later hello announces a new feature level
	}
	for i, call := range f.GetCalls() {
		if call.GetId() == 0 && call.GetWhoami() != nil {
			f.Calls[i] = transport.NewProbe(0)
		}
	}
	if s.admitErr != nil {
		c.out.whole(c.server.noRoom(f, s.admitErr))
		c.finish(s.admitErr)
	}
	c.socket.hold(size)
	defer c.handled(size)
	c.awaitRoom()
	if c.finished() {
		return nil
	}
	if err := s.trackCommands(f.GetCalls(), size); err != nil {
		return err
	}
	if err := handle(f); err != nil {
		c.finish(err)
	}
	return nil
}

// trackCommands remembers the commands among calls for forwarding, and charges their memory to the connection.
func (s *GatewaySession) trackCommands(calls []*wire.Call, frameBytes int) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, call := range calls {
		switch {
		case s.commands[call.GetId()] != nil:
			return fmt.Errorf("call %d is open already", call.GetId())
		case call.GetDseq() == 0:
		case len(s.commands) == maxGatewayCommands:
			return fmt.Errorf("more than %d commands wait for answers", maxGatewayCommands)
		default:
			c := &pendingCommand{call: call, bytes: frameBytes, arrivedAt: s.session.server.now()}
			s.commands[call.GetId()] = c
			s.session.socket.hold(c.bytes)
		}
	}
	return nil
}

// Receive waits for the next frame and passes it to deliver. The frame counts as unread by the client until deliver
// returns.
func (s *GatewaySession) Receive(deliver func(*wire.ServerFrame) error) error {
	for len(s.frames) == 0 {
		if s.endErr != nil {
			return s.endErr
		}
		s.session.out.sent()
		s.endErr = s.awaitOutbox()
		s.frames = s.session.out.take()
	}
	next := s.frames[0]
	s.frames[0] = outFrame{}
	s.frames = s.frames[1:]
	s.isDelivering.Store(true)
	defer s.isDelivering.Store(false)
	return s.deliverFrame(next, func(f *wire.ServerFrame) error { return deliver(transport.Copy(f)) })
}

// Serve replaces Receive for long-lived sessions. It passes every frame to deliver, and returns the reason why the
// session ended or the first error from deliver.
//
// deliver is called for one frame at a time, often by goroutines that all sessions share, so it must not block. It may
// write to the session's connection: while Serve runs, writes to that connection are buffered instead of blocking, and
// no frame is delivered while the client is behind.
//
// Frames aren't copied while Serve runs. deliver must not modify its frame, and Send takes ownership of the frame that
// it is passed.
func (s *GatewaySession) Serve(deliver func(*wire.ServerFrame) error) error {
	s.conn.SetNonBlocking(true)
	defer s.conn.SetNonBlocking(false)
	s.deliver = func(f *wire.ServerFrame) error {
		if f.Hello == nil && f.Beat == nil && len(f.Attached)+len(f.Pushes)+len(f.Replies)+len(f.Closings) == 0 {
			// The frame's only reply was a redirect, and that command has been forwarded.
			return nil
		}
		return deliver(f)
	}
	s.isServing.Store(true)
	defer s.deliverMu.Lock() // never unlocked, so that deliver isn't called after Serve returns
	for {
		ended := s.awaitOutbox()
		if ended == nil {
			s.awaitResume()
		}
		if err := cmp.Or(s.deliverAll(), ended); err != nil {
			return err
		}
	}
}

// Pause makes Serve deliver nothing until the channel is closed or the server stops. It doesn't delay other sessions.
func (s *GatewaySession) Pause(until <-chan struct{}) { s.pausedUntil.Store(&until) }

func (s *GatewaySession) awaitResume() {
	if until := s.pausedUntil.Load(); until != nil {
		select {
		case <-*until:
		case <-s.gateway.stopping.Done():
		}
		s.pausedUntil.CompareAndSwap(until, nil)
	}
}

// awaitOutbox waits until the outbox needs to be drained. It returns an error if the session has ended, in which case
// the caller drains it one last time.
func (s *GatewaySession) awaitOutbox() error {
	c := s.session
	if !c.finished() {
		<-c.out.wake // finish also signals wake
	}
	if !c.finished() {
		return nil
	}
	if ours, ok := status.FromError(c.why); ok {
		return errors.New(ours.Message())
	}
	return c.why
}

// deliverAll drains the outbox, blocking while the client is slow to read.
func (s *GatewaySession) deliverAll() error {
	s.deliverMu.Lock()
	defer s.deliverMu.Unlock()
	defer s.session.out.sent()
	err := s.conn.Flush()
	frames := s.session.out.take()
	for i := 0; err == nil && i < len(frames); i++ {
		s.session.server.bulk.yieldIfDue(frames[i].pushed)
		err = s.deliverFrame(frames[i], func(f *wire.ServerFrame) error { return cmp.Or(s.deliver(f), s.conn.Flush()) })
		frames[i] = outFrame{}
	}
	return err
}

// deliverWithoutBlocking delivers as much of the outbox as it can without blocking, and wakes Serve for the rest. The
// shared frameWriters call it.
func (s *GatewaySession) deliverWithoutBlocking() {
	c := s.session
	if s.conn.HasBacklog() || s.pausedUntil.Load() != nil || !s.deliverMu.TryLock() {
		c.out.signal()
		return
	}
	defer s.deliverMu.Unlock()
	defer c.out.sent()
	frames, all := c.out.takeShort(writerBytes)
	if !all {
		c.out.signal()
	}
	for _, f := range frames {
		if err := s.deliverFrame(f, s.deliver); err != nil {
			c.finish(err)
		}
	}
}

// deliverFrame passes a frame to deliver, after removing the redirects of commands that are forwarded instead.
func (s *GatewaySession) deliverFrame(next outFrame, deliver func(*wire.ServerFrame) error) error {
	if next.long != nil {
		defer s.session.server.taken.add(replica.Taken{Conn: s.session.conn, ID: next.long.ID})
	}
	f := next.encoded()
	f.Replies = slices.DeleteFunc(f.Replies, s.forwardIfRedirected)
	return deliver(f)
}

// forwardIfRedirected starts forwarding a command to the leader if r, its reply, is a redirect, and reports whether it
// did. The leader's reply then replaces r. A command is forwarded at most once.
func (s *GatewaySession) forwardIfRedirected(r *wire.Reply) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.commands[r.GetId()]
	if c == nil {
		return false
	}
	if c.forwarded || r.GetCode() != string(replica.NotLeader) || r.GetLeader() == 0 {
		delete(s.commands, r.GetId())
		s.session.socket.hold(-c.bytes)
		return false
	}
	c.forwarded = true
	s.forwards.Go(func() {
		origin := s.session.origin
		if s.session.known.Load() && c.call.GetDseq() > 1 && c.call.GetPassword() == "" {
			origin = sharedOrigin
		}
		answer, err := s.gateway.forward(s.session.ctx, r.GetLeader(), origin, c.call)
		if err != nil {
			answer = &wire.Reply{Id: r.GetId(), Class: wire.Class_CLASS_UNKNOWN, Code: string(replica.Unavailable)}
		}
		s.session.countForwarded(c.call, answer, c.arrivedAt)
		s.session.out.shortReply(answer)
		s.session.send()
	})
	return true
}

// Close ends the session. It must not run concurrently with Send, Receive or Serve. To interrupt those, cancel the
// context that was passed to Open.
func (s *GatewaySession) Close() {
	s.cancel()
	s.forwards.Wait()
	s.session.hangUp()
	if s.releaseSlot != nil {
		s.releaseSlot()
	}
	for _, c := range s.commands {
		s.session.socket.hold(-c.bytes)
	}
	s.releaseSlot = nil
	s.commands = nil
}

// frameWriters is a small pool of goroutines that write the frames of all browser tabs. With one writer per tab, a
// message to a large room would put hundreds of goroutines into Go's run queue. Every step of the next commit or
// election would then wait behind them.
type frameWriters struct {
	mu      sync.Mutex
	hasWork sync.Cond
	queue   []*GatewaySession // sessions with pending frames, each at most once
	closed  bool
}

// writerBytes limits how much a writer takes from one outbox at a time. It fits several messages of the default maximum
// size.
const writerBytes = 64 << 10

func (w *frameWriters) add(s *GatewaySession) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !s.isQueued && !w.closed {
		s.isQueued = true
		w.queue = append(w.queue, s)
		w.hasWork.Signal()
	}
}

// run is the body of one writer goroutine.
func (w *frameWriters) run() {
	for s := w.next(); s != nil; s = w.next() {
		s.deliverWithoutBlocking()
	}
}

// next waits for a queued session. It returns nil once the pool is closed and the queue is empty.
func (w *frameWriters) next() *GatewaySession {
	w.mu.Lock()
	defer w.mu.Unlock()
	for len(w.queue) == 0 {
		if w.closed {
			return nil
		}
		w.hasWork.Wait()
	}
	s := w.queue[0]
	w.queue[0] = nil
	w.queue = w.queue[1:]
	s.isQueued = false
	return s
}

func (w *frameWriters) close() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.closed = true
	w.hasWork.Broadcast()
}
