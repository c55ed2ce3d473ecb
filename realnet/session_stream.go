package realnet

import (
	"context"
	"errors"
	"io"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	grpcpeer "google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"parley/core/replica"
	"parley/realnet/wire"
)

// streamSession is a session on a gRPC stream. The loop writes to it what gRPC takes at once. The rest, and the end, is
// left to the handler that gRPC gave us, since a stream ends when its handler returns. The reader is ours.
type streamSession struct {
	*chatSession
	stream  grpc.BidiStreamingServer[wire.ClientFrame, wire.ServerFrame]
	writing sync.Mutex // held by who sends
	waiting wire.Meter
}

// Session serves one stream of clients.
func (s *Server) Session(stream grpc.BidiStreamingServer[wire.ClientFrame, wire.ServerFrame]) error {
	ctx := stream.Context()
	origin := ""
	if p, ok := grpcpeer.FromContext(ctx); ok {
		origin = s.forwardedOrigin(ctx, networkOf(p.Addr))
	}
	c := &streamSession{stream: stream}
	c.chatSession = s.newSession(ctx, c, connOf(ctx), origin)
	c.forwarded = len(metadata.ValueFromIncomingContext(ctx, originHeader)) > 0
	c.waiting.Holds = c.socket.hold
	leave, err := c.begin()
	if err != nil {
		return c.turnAway(err)
	}
	defer leave()
	if !c.forwarded {
		c.forwarder = &forwarder{session: c.chatSession, calls: map[uint64]*forwardedCall{}}
		defer c.forwarder.close()
	}
	c.socket.hold(-streamCost) // sessions have a limit of their own
	defer c.socket.hold(streamCost)
	s.streams.Go(c.read)
	return c.write()
}

// turnAway tells a client that there is no room for it.
func (c *streamSession) turnAway(why error) error {
	first := make(chan *wire.ClientFrame, 1)
	c.server.streams.Go(func() {
		f, held, _ := c.socket.receive(c.stream) // ends with the handler
		context.AfterFunc(c.ctx, func() { c.socket.hold(-held) })
		first <- f
	})
	select {
	case f := <-first:
		_ = c.stream.SendMsg(&wire.Metered{Frame: c.server.noRoom(f, why), Meter: &c.waiting}) // or the client has gone
	case <-time.After(comeAgain):
	case <-c.server.ending:
	}
	return why
}

// read takes frames until there are no more, then hangs up.
func (c *streamSession) read() {
	err := c.next(c.greet)
	for err == nil {
		c.awaitRoom()
		err = c.next(c.frame)
	}
	c.hangUp()
	if errors.Is(err, io.EOF) {
		err = nil // the client has gone, as it may
	}
	c.finish(err)
}

// next receives a frame, and has it handled.
func (c *streamSession) next(handle func(*wire.ClientFrame) error) error {
	f, held, err := c.socket.receive(c.stream)
	if err != nil {
		return err
	}
	defer c.handled(held)
	return handle(f)
}

// write sends what is left in the outbox until the session ends. When the client goes, the reader says so.
func (c *streamSession) write() error {
	defer c.writing.Lock() // for good: a stream is not to be touched when its handler has returned
	for {
		select {
		case <-c.out.wake:
			if err := c.sendRest(); err != nil {
				return err
			}
		case <-c.end:
			if status.Code(c.why) == codes.FailedPrecondition {
				_ = c.sendRest() // our hello says what would have matched
			}
			return c.why
		case <-c.server.ending:
			_ = c.sendRest()
			return c.server.stopping()
		}
	}
}

func (c *streamSession) sendRest() error {
	c.writing.Lock()
	defer c.writing.Unlock()
	return c.sendAll(c.out.take(), &c.server.bulk)
}

func (c *streamSession) sendNow() bool {
	if c.waiting.Unwritten() >= wire.AtOnce || !c.writing.TryLock() {
		return false
	}
	defer c.writing.Unlock()
	frames, all := c.out.takeShort(wire.AtOnce)
	if err := c.sendAll(frames, nil); err != nil {
		c.finish(err)
	}
	return all
}

func (c *streamSession) unwritten() bool { return c.waiting.Unwritten() > 0 }

// sendAll sends frames in order. The loop must not wait, so it passes no gate.
func (c *streamSession) sendAll(frames []outFrame, gate *bulkGate) error {
	if len(frames) > 0 {
		defer c.out.sent()
	}
	for i := range frames {
		if gate != nil {
			gate.pass(frames[i].pushed)
		}
		f := &wire.Metered{Frame: frames[i].encoded(), Meter: &c.waiting}
		if r := frames[i].long; r != nil {
			taken := replica.Taken{Conn: c.conn, ID: r.ID}
			tell := func() { c.server.taken.add(taken) }
			f.Written = &tell
		}
		frames[i] = outFrame{} // the bytes are in gRPC's hands from here on
		if err := c.stream.SendMsg(f); err != nil {
			return err
		}
	}
	return nil
}
