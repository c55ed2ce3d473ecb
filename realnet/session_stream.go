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

// streamSession is a client session on a gRPC stream.
//
// Three goroutines use it. The event loop writes frames that gRPC can accept without blocking. The gRPC handler's
// goroutine writes the rest and ends the session, because a stream ends when its handler returns. A separate goroutine
// reads.
type streamSession struct {
	*chatSession
	stream grpc.BidiStreamingServer[wire.ClientFrame, wire.ServerFrame]
	sendMu sync.Mutex // held while sending on stream
	meter  wire.Meter
}

// Session implements wire.ChatServer. It serves one client session.
func (s *Server) Session(stream grpc.BidiStreamingServer[wire.ClientFrame, wire.ServerFrame]) error {
	ctx := stream.Context()
	origin := ""
	if p, ok := grpcpeer.FromContext(ctx); ok {
		origin = s.forwardedOrigin(ctx, networkOf(p.Addr))
	}
	c := &streamSession{stream: stream}
	c.chatSession = s.newSession(ctx, c, connOf(ctx), origin)
	c.forwarded = len(metadata.ValueFromIncomingContext(ctx, originHeader)) > 0
	c.isRemote = c.isRemote || s.isBehindTCPProxy()
	c.meter.Holds = c.socket.hold
	leave, err := c.begin()
	if err != nil {
		return c.reject(err)
	}
	defer leave()
	if !c.forwarded {
		c.forwarder = &forwarder{session: c.chatSession, calls: map[uint64]*forwardedCall{}}
		defer c.forwarder.close()
	}
	// Sessions have their own limit, so the stream isn't also charged against Limits.Buffers.
	c.socket.hold(-streamOverhead)
	defer c.socket.hold(streamOverhead)
	s.streams.Go(c.read)
	return c.write()
}

// reject tells a client that the server is at its session limit, and returns the given error. It waits briefly for the
// client's first frame in order to respond to it.
func (c *streamSession) reject(why error) error {
	first := make(chan *wire.ClientFrame, 1)
	c.server.streams.Go(func() {
		f, held, _ := c.socket.receiveFrame(c.stream) // unblocks when the handler returns
		context.AfterFunc(c.ctx, func() { c.socket.hold(-held) })
		first <- f
	})
	select {
	case f := <-first:
		// Fails only if the client has gone.
		_ = c.stream.SendMsg(&wire.Metered{Frame: c.server.noRoom(f, why), Meter: &c.meter})
	case <-time.After(comeAgain):
	case <-c.server.ending:
	}
	return why
}

// read handles incoming frames until the stream ends or a frame is invalid, then ends the session.
func (c *streamSession) read() {
	err := c.receiveFrame(c.greet)
	for err == nil {
		c.awaitRoom()
		err = c.receiveFrame(c.frame)
	}
	c.hangUp()
	if errors.Is(err, io.EOF) {
		err = nil // the client closed the stream normally
	}
	c.finish(err)
}

// receiveFrame receives one frame and passes it to handle.
func (c *streamSession) receiveFrame(handle func(*wire.ClientFrame) error) error {
	f, held, err := c.socket.receiveFrame(c.stream)
	if err != nil {
		return err
	}
	defer c.handled(held)
	return handle(f)
}

// write sends the frames that the event loop has left in the outbox, until the session ends. It relies on read to
// detect that the client has gone.
func (c *streamSession) write() error {
	// Take the lock and never release it, because a stream must not be used after its handler has returned.
	defer c.sendMu.Lock()
	for {
		select {
		case <-c.out.wake:
			if err := c.drainOutbox(); err != nil {
				return err
			}
		case <-c.end:
			if status.Code(c.why) == codes.FailedPrecondition {
				_ = c.drainOutbox() // the queued hello tells the client what this server supports
			}
			return c.why
		case <-c.server.ending:
			_ = c.drainOutbox()
			return c.server.stopping()
		}
	}
}

func (c *streamSession) drainOutbox() error {
	c.sendMu.Lock()
	defer c.sendMu.Unlock()
	return c.sendAll(c.out.take(), &c.server.bulk)
}

func (c *streamSession) sendNow() bool {
	if c.meter.Unwritten() >= wire.AtOnce || !c.sendMu.TryLock() {
		return false
	}
	defer c.sendMu.Unlock()
	frames, all := c.out.takeShort(wire.AtOnce)
	if err := c.sendAll(frames, nil); err != nil {
		c.finish(err)
	}
	return all
}

func (c *streamSession) unwritten() bool { return c.meter.Unwritten() > 0 }

// sendAll sends frames in order. The event loop must not block, so it passes a nil gate.
func (c *streamSession) sendAll(frames []outFrame, gate *bulkGate) error {
	if len(frames) > 0 {
		defer c.out.sent()
	}
	for i := range frames {
		if gate != nil {
			gate.yieldIfDue(frames[i].pushed)
		}
		f := &wire.Metered{Frame: frames[i].encoded(), Meter: &c.meter}
		if r := frames[i].long; r != nil {
			taken := replica.Taken{Conn: c.conn, ID: r.ID}
			tell := func() { c.server.taken.add(taken) }
			f.Written = &tell
		}
		frames[i] = outFrame{} // gRPC owns the data now, so drop this reference
		if err := c.stream.SendMsg(f); err != nil {
			return err
		}
	}
	return nil
}
