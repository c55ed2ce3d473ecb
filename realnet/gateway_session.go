package realnet

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"parley/core/replica"
	"parley/realnet/internal/transport"
	"parley/realnet/wire"
)

// GatewaySession is a client's session with the server in this process. Reads and feeds are served here. A command that this
// server refuses with E_NOT_LEADER goes on to the leader. One goroutine may call Send while another calls Receive.
type GatewaySession struct {
	gateway *Gateway
	session *chatSession
	cancel  context.CancelFunc
	leave   func() // nil: there is no room for the session …
	noRoom  error  // … and this says why
	running sync.WaitGroup
	greeted bool // Send's

	frames     []outFrame // Receive's: taken from the outbox, and not delivered yet
	ended      error      // Receive's: what comes after them
	delivering atomic.Bool

	mu       sync.Mutex
	commands map[uint64]*openCommand // not answered yet, by the call's id
}

type openCommand struct {
	call      *wire.Call
	bytes     int // of the frame that it came in
	forwarded bool
}

// maxGatewayCommands bounds what a session keeps for forwarding. A page has one command open, and sometimes a repeat of it.
const maxGatewayCommands = 16

// Open begins a session for a client at the given address. It must be closed before ServerConfig.Web returns.
func (g *Gateway) Open(ctx context.Context, conn *GatewayConn, from netip.Addr) *GatewaySession {
	ctx, cancel := context.WithCancel(ctx)
	s := &GatewaySession{gateway: g, cancel: cancel, commands: map[uint64]*openCommand{}}
	c := g.server.newSession(ctx, s, conn.guest, networkOf(net.TCPAddrFromAddrPort(netip.AddrPortFrom(from, 0))))
	s.session = c
	context.AfterFunc(ctx, func() { c.finish(status.Error(codes.Canceled, context.Cause(ctx).Error())) })
	if s.leave, s.noRoom = c.begin(); s.noRoom != nil {
		time.AfterFunc(comeAgain, func() { c.finish(s.noRoom) })
	}
	return s
}

func (s *GatewaySession) sendNow() bool   { return false } // Receive does all
func (s *GatewaySession) unwritten() bool { return s.delivering.Load() }

// Send waits until the server takes a frame. It adds the hello to the first one. If the session has ended, Receive says why.
// The session keeps the frame's calls until they are answered.
// A Whoami with the id 0 becomes a probe, which counts for no account: see transport.NewProbe.
func (s *GatewaySession) Send(f *wire.ClientFrame) error {
	c, size := s.session, proto.Size(f)
	f = &wire.ClientFrame{Hello: f.GetHello(), Calls: slices.Clone(f.GetCalls()), Attaches: f.GetAttaches(), Acks: f.GetAcks(),
		Detaches: f.GetDetaches(), Screen: f.GetScreen()} // the session takes parts out of it
	handle := c.frame
	if !s.greeted {
		s.greeted, f.Hello, handle = true, gatewayHello(nil), c.greet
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
	if c.awaitRoom(); c.finished() {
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
			c := &openCommand{call: call, bytes: frameBytes}
			s.commands[call.GetId()] = c
			s.session.socket.hold(c.bytes)
		}
	}
	return nil
}

// Receive waits for the next frame and hands it to deliver. Until that returns, the frame counts as not taken by the client.
// Sessions share the messages in their frames, so deliver must not change one.
func (s *GatewaySession) Receive(deliver func(*wire.ServerFrame) error) error {
	for len(s.frames) == 0 {
		if s.ended != nil {
			return s.ended
		}
		s.awaitFrames()
	}
	c, next := s.session, s.frames[0]
	s.frames[0], s.frames = outFrame{}, s.frames[1:]
	f := next.encoded()
	if next.long != nil {
		defer c.server.taken.add(replica.Taken{Conn: c.conn, ID: next.long.ID})
	}
	f.Replies = slices.DeleteFunc(f.Replies, s.forwards)
	s.delivering.Store(true)
	defer s.delivering.Store(false)
	return deliver(f)
}

// awaitFrames takes what is in the outbox, as soon as it is to leave or the session ends.
func (s *GatewaySession) awaitFrames() {
	c := s.session
	c.out.sent()
	var why error
	select {
	case <-c.out.wake:
	case <-c.end:
		why = c.why
	case <-c.server.ending:
		why = c.server.stopping()
	}
	if why != nil {
		s.ended = errors.New(status.Convert(why).Message())
	}
	s.frames = c.out.take()
}

// forwards says whether the command that r answers goes on to the leader. Then the leader's answer takes the place of r.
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
		s.session.out.shortReply(answer)
		s.session.send()
	})
	return true
}

// Close ends the session. No Send or Receive may be under way; the context given to Open ends those.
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
	s.leave, s.commands = nil, nil
}
