package realnet

import (
	"context"
	"fmt"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/tap"

	"parley/core/replica"
	"parley/realnet/serverdir"
	"parley/realnet/wire"
)

// This file limits the memory that clients can make the server hold.
//
// gRPC limits its buffers per stream, but a client may open thousands of streams. The server therefore accounts for
// memory per connection: requests that are incomplete or not yet handled, responses that are not yet written, and
// streams other than sessions. When the total exceeds Limits.Buffers, it closes the connections that
// replica.ConnsToEvict selects.

// Approximate memory overheads, in bytes.
const (
	frameOverhead       = 64       // per tiny HTTP/2 DATA frame, and per header
	tinyFrameBytes      = 16       // a DATA frame with a shorter payload is tiny
	streamOverhead      = 16 << 10 // per stream, for its goroutines
	includedHeaderBytes = 1 << 10  // header bytes that streamOverhead already covers
)

// buffered accounts for the memory that one connection holds.
type buffered struct {
	mu          sync.Mutex
	unread      int // bytes of DATA frames that no stream has consumed yet
	tinyFrames  int // upper bound on the number of tiny frames in unread
	openStreams int // number of open streams
	otherBytes  int // all other bytes charged to the connection
	// isExempt turns off memory accounting, because the connection is closed or belongs to another server.
	isExempt bool
}

func (b *buffered) total() int {
	if b.isExempt {
		return 0
	}
	// otherBytes can be briefly negative when a session ends, because its stream's cost is added back late.
	return b.unread + b.tinyFrames*frameOverhead + max(b.otherBytes, 0)
}

// account calls change with the connection's memory counters locked, and closes some connections if that pushes the
// server over its limit. It never waits for a client. c may be nil.
func (c *guestConn) account(change func(*buffered)) {
	if c == nil {
		return
	}
	b := &c.buffered
	b.mu.Lock()
	before := b.total()
	change(b)
	b.unread = max(b.unread, 0)
	b.tinyFrames = min(b.tinyFrames, b.unread)
	more := b.total() - before
	b.mu.Unlock()
	if c.guests.buffered.Add(int64(more)) > int64(c.guests.limits.Buffers) && more > 0 {
		c.guests.shedConnections()
	}
}

// hold charges bytes to the connection. A negative value releases them.
func (c *guestConn) hold(bytes int) { c.account(func(b *buffered) { b.otherBytes += bytes }) }

// shedConnections closes client connections until buffered memory is down to seven eighths of the limit.
func (g *guests) shedConnections() {
	var holders []replica.ConnMemory[*guestConn]
	g.mu.Lock()
	if g.buffered.Load() > int64(g.limits.Buffers) { // another goroutine may have closed enough connections already
		for c := range g.open {
			c.buffered.mu.Lock()
			holders = append(holders,
				replica.ConnMemory[*guestConn]{Handle: c, Origin: c.origin, IsAuthenticated: c.isSignedIn, Bytes: c.buffered.total()})
			c.buffered.mu.Unlock()
		}
	}
	holders = replica.ConnsToEvict(holders, g.limits.Buffers/8*7)
	for _, h := range holders {
		g.untrackLocked(h.Handle)
	}
	g.mu.Unlock()
	for _, h := range holders {
		text := fmt.Sprintf("%s has reached its limit of %d MiB of buffers for slow clients (--buffers)",
			serverdir.NodeName(g.server.home.ID), g.limits.Buffers>>20)
		if g.server.refusals.IsNews(h.Origin+" "+text, g.server.now()) {
			g.server.log.Warn("closed a connection", "from", h.Origin, "why", text)
		}
		g.evict(h.Handle, status.Error(codes.ResourceExhausted, text))
	}
}

// Read reads from the connection and charges incoming request data to it.
func (c *guestConn) Read(b []byte) (int, error) {
	// Data from an evicted connection would not be accounted for, so stop reading until it is closed.
	if c.dismissed.Load() {
		<-c.closed
	}
	n, err := c.appConn.Read(b)
	before := c.frameScanner.completeFrames
	if bytes, pieces := c.frameScanner.scan(b[:n]); bytes+pieces > 0 {
		c.account(func(b *buffered) {
			b.unread += bytes
			b.tinyFrames += pieces
		})
	}
	// Only a complete frame counts as activity, so that a trickle of bytes can't keep a connection open.
	if c.frameScanner.completeFrames != before {
		c.watchdog.RecordActivity()
	}
	return n, err
}

// frameScanner measures the DATA frames in a client's HTTP/2 byte stream (RFC 9113, sections 3.4 and 4.1). It is needed
// because gRPC reports a message only once it has arrived in full.
type frameScanner struct {
	prefaceBytes int // bytes of the connection preface skipped so far
	header       [9]byte
	headerBytes  int // bytes of the next frame header read so far
	payloadLeft  int // payload bytes remaining in the current frame

	completeFrames int // number of complete frames so far
}

const (
	prefaceLen = 24
	dataFrame  = 0
)

// scan consumes the next part of the stream. It returns the number of DATA payload bytes in b, and the number of tiny
// DATA frames whose headers end in b.
func (s *frameScanner) scan(b []byte) (bytes, pieces int) {
	skip := min(prefaceLen-s.prefaceBytes, len(b))
	s.prefaceBytes += skip
	for b = b[skip:]; len(b) > 0; {
		n := min(s.payloadLeft, len(b))
		if n == 0 {
			n = copy(s.header[s.headerBytes:], b)
			if s.headerBytes += n; s.headerBytes == len(s.header) {
				s.headerBytes = 0
				s.payloadLeft = int(s.header[0])<<16 | int(s.header[1])<<8 | int(s.header[2])
				if s.header[3] == dataFrame && s.payloadLeft < tinyFrameBytes {
					pieces++
				}
			}
		} else {
			s.payloadLeft -= n
			if s.header[3] == dataFrame {
				bytes += n
			}
		}
		if s.headerBytes == 0 && s.payloadLeft == 0 {
			s.completeFrames++
		}
		b = b[n:]
	}
	return bytes, pieces
}

// countStream charges a stream and its headers to the connection until the stream ends.
func countStream(ctx context.Context, info *tap.Info) {
	c := connOf(ctx)
	headers := 0
	for name, values := range info.Header {
		for _, v := range values {
			headers += len(name) + len(v) + frameOverhead
		}
	}
	cost := streamOverhead + max(0, headers-includedHeaderBytes)
	c.account(func(b *buffered) {
		b.openStreams++
		b.otherBytes += cost
	})
	context.AfterFunc(ctx, func() {
		c.account(func(b *buffered) {
			b.otherBytes -= cost
			if b.openStreams--; b.openStreams == 0 { // gRPC has discarded any unread data
				b.unread = 0
			}
		})
	})
}

// messageHead is the size of gRPC's length prefix on each message.
const messageHead = 5

// receiveFrame reads the next frame of a session. The frame's memory, held bytes, stays charged to the connection until
// the caller releases it.
func (c *guestConn) receiveFrame(stream grpc.ServerStream) (f *wire.ClientFrame, held int, err error) {
	f = &wire.ClientFrame{}
	in := wire.Untrusted{Frame: f, Most: wire.MaxFrame}
	if err := stream.RecvMsg(&in); err != nil {
		return nil, 0, err
	}
	if in.Err != nil {
		return nil, 0, status.Error(codes.InvalidArgument, in.Err.Error())
	}
	c.account(func(b *buffered) {
		b.unread -= messageHead + in.Bytes
		b.otherBytes += in.Memory
	})
	return f, in.Memory, nil
}
