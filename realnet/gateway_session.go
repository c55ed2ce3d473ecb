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

// GatewaySession is a client's session with the server in this process. Reads and feeds are served here. A command that
// this server refuses with E_NOT_LEADER goes on to the leader. One goroutine may call Send while another calls Receive
// or Serve.
type GatewaySession struct {
	gateway *Gateway
	session *chatSession
	conn    *socket.Spiller
	cancel  context.CancelFunc
	leave   func() // nil: there is no room for the session …
	noRoom  error  // … and this says why
	running sync.WaitGroup
	greeted bool // Send's

	frames     []outFrame // Receive's: taken from the outbox, and not delivered yet
	ended      error      // Receive's: what comes after them
	delivering atomic.Bool

	served  atomic.Bool // Serve has set deliver
	deliver func(*wire.ServerFrame) error
	writing sync.Mutex // held by who calls it
	queued  bool       // under the writers' lock

	pausedUntil atomic.Pointer[<-chan struct{}] // nil unless Pause applies

	mu       sync.Mutex
	commands map[uint64]*openCommand // not answered yet, by the call's id
}

type openCommand struct {
	call      *wire.Call
	bytes     int // of the frame that it came in
	arrived   time.Duration
	forwarded bool
}

// maxGatewayCommands bounds what a session keeps for forwarding. A page has one command open, and
// sometimes a repeat of it.
const maxGatewayCommands = 16

// Open begins a session for a client at the given address. It must be closed before ServerConfig.Web returns.
func (g *Gateway) Open(ctx context.Context, conn *GatewayConn, from netip.Addr) *GatewaySession {
	ctx, cancel := context.WithCancel(ctx)
	s := &GatewaySession{gateway: g, conn: conn.spiller, cancel: cancel, commands: map[uint64]*openCommand{}}
	c := g.server.newSession(ctx, s, conn.guest, networkOf(net.TCPAddrFromAddrPort(netip.AddrPortFrom(from, 0))))
	s.session = c
	forget := context.AfterFunc(g.ending, func() { c.finish(g.server.stopping()) })
	context.AfterFunc(ctx, func() {
		forget()
		c.finish(context.Cause(ctx))
	})
	if s.leave, s.noRoom = c.begin(); s.noRoom != nil {
		time.AfterFunc(comeAgain, func() { c.finish(s.noRoom) })
	}
	return s
}

func gatewayHello(cluster []byte) *wire.ClientHello {
	return &wire.ClientHello{Protocol: wire.Protocol, Agent: "page/" + BuildVersion(), Cluster: cluster}
}

func (s *GatewaySession) sendNow() bool {
	if s.served.Load() {
		s.gateway.writers.add(s)
		return true
	}
	return false
}

func (s *GatewaySession) unwritten() bool {
	return s.delivering.Load() || (s.served.Load() && s.conn.Behind())
}

// Send waits until the server takes a frame. It adds the hello to the first one. If the session has ended, Receive says
// why. A Whoami with the id 0 becomes a probe, which counts for no account: see transport.NewProbe.
func (s *GatewaySession) Send(f *wire.ClientFrame) error {
	c := s.session
	size := transport.Size(f)
	if !s.served.Load() {
		f = transport.Copy(f)
	}
	handle := c.frame
	if !s.greeted {
		handle = c.greet
		f.Hello = gatewayHello(nil)
		s.greeted = true
		f.Hello.FollowMembers = true // a later hello brings a new feature level
	}
	for i, call := range f.GetCalls() {
		if call.GetId() == 0 && call.GetWhoami() != nil {
			f.Calls[i] = transport.NewProbe(0)
		}
	}
	if s.noRoom != nil {
		c.out.whole(c.server.noRoom(f, s.noRoom))
		c.finish(s.noRoom)
	}
	c.socket.hold(size)
	defer c.handled(size)
	c.awaitRoom()
	if c.finished() {
		return nil
	}
	if err := s.keepCommands(f.GetCalls(), size); err != nil {
		return err
	}
	if err := handle(f); err != nil {
		c.finish(err)
	}
	return nil
}

func (s *GatewaySession) keepCommands(calls []*wire.Call, frameBytes int) error {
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
			c := &openCommand{call: call, bytes: frameBytes, arrived: s.session.server.now()}
			s.commands[call.GetId()] = c
			s.session.socket.hold(c.bytes)
		}
	}
	return nil
}

// Receive waits for the next frame and hands it to deliver. Until that returns, the frame counts as not
// taken by the client.
func (s *GatewaySession) Receive(deliver func(*wire.ServerFrame) error) error {
	for len(s.frames) == 0 {
		if s.ended != nil {
			return s.ended
		}
		s.session.out.sent()
		s.ended = s.await()
		s.frames = s.session.out.take()
	}
	next := s.frames[0]
	s.frames[0] = outFrame{}
	s.frames = s.frames[1:]
	s.delivering.Store(true)
	defer s.delivering.Store(false)
	return s.hand(next, func(f *wire.ServerFrame) error { return deliver(transport.Copy(f)) })
}

// Serve is for a session that lasts, instead of Receive. It hands all frames to deliver, and returns why the session
// has ended, or the first error of deliver. That is called for one frame at a time, by goroutines that all sessions
// share, so it must not wait. It may write to the session's connection: meanwhile no write to that waits, and no frame
// is delivered while the client lags.
//
// Nothing is copied meanwhile: deliver must not change a frame, and Send keeps the one that it is given.
func (s *GatewaySession) Serve(deliver func(*wire.ServerFrame) error) error {
	s.conn.Spill(true)
	defer s.conn.Spill(false)
	s.deliver = func(f *wire.ServerFrame) error {
		if f.Hello == nil && f.Beat == nil && len(f.Attached)+len(f.Pushes)+len(f.Replies)+len(f.Closings) == 0 {
			return nil // its only reply has gone on to the leader
		}
		return deliver(f)
	}
	s.served.Store(true)
	defer s.writing.Lock() // for good
	for {
		ended := s.await()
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
		case <-s.gateway.ending.Done():
		}
		s.pausedUntil.CompareAndSwap(until, nil)
	}
}

// await waits until the outbox is to be emptied. With an error, that is the last time.
func (s *GatewaySession) await() error {
	c := s.session
	if !c.finished() {
		<-c.out.wake // finish wakes it, too
	}
	if !c.finished() {
		return nil
	}
	if ours, ok := status.FromError(c.why); ok {
		return errors.New(ours.Message())
	}
	return c.why
}

// deliverAll empties the outbox as fast as the client reads.
func (s *GatewaySession) deliverAll() error {
	s.writing.Lock()
	defer s.writing.Unlock()
	defer s.session.out.sent()
	err := s.conn.Flush()
	frames := s.session.out.take()
	for i := 0; err == nil && i < len(frames); i++ {
		s.session.server.bulk.pass(frames[i].pushed)
		err = s.hand(frames[i], func(f *wire.ServerFrame) error { return cmp.Or(s.deliver(f), s.conn.Flush()) })
		frames[i] = outFrame{}
	}
	return err
}

// deliverShort is for a writer: it empties the outbox if that needs no waiting, and otherwise leaves it to Serve.
func (s *GatewaySession) deliverShort() {
	c := s.session
	if s.conn.Behind() || s.pausedUntil.Load() != nil || !s.writing.TryLock() {
		c.out.signal()
		return
	}
	defer s.writing.Unlock()
	defer c.out.sent()
	frames, all := c.out.takeShort(writerBytes)
	if !all {
		c.out.signal()
	}
	for _, f := range frames {
		if err := s.hand(f, s.deliver); err != nil {
			c.finish(err)
		}
	}
}

// hand gives a frame to deliver, without the replies for which the leader's are awaited.
func (s *GatewaySession) hand(next outFrame, deliver func(*wire.ServerFrame) error) error {
	if next.long != nil {
		defer s.session.server.taken.add(replica.Taken{Conn: s.session.conn, ID: next.long.ID})
	}
	f := next.encoded()
	f.Replies = slices.DeleteFunc(f.Replies, s.forwards)
	return deliver(f)
}

// forwards says whether the command that r answers goes on to the leader. Then the leader's answer takes
// the place of r.
func (s *GatewaySession) forwards(r *wire.Reply) bool {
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
	s.running.Go(func() {
		origin := s.session.origin
		if s.session.known.Load() && c.call.GetDseq() > 1 && c.call.GetPassword() == "" {
			origin = sharedOrigin
		}
		answer, err := s.gateway.forward(s.session.ctx, r.GetLeader(), origin, c.call)
		if err != nil {
			answer = &wire.Reply{Id: r.GetId(), Class: wire.Class_CLASS_UNKNOWN, Code: string(replica.Unavailable)}
		}
		s.session.countForwarded(c.call, answer, c.arrived)
		s.session.out.shortReply(answer)
		s.session.send()
	})
	return true
}

// Close ends the session. No Send, Receive or Serve may be under way; the context given to Open ends those.
func (s *GatewaySession) Close() {
	s.cancel()
	s.running.Wait()
	s.session.hangUp()
	if s.leave != nil {
		s.leave()
	}
	for _, c := range s.commands {
		s.session.socket.hold(-c.bytes)
	}
	s.leave = nil
	s.commands = nil
}
