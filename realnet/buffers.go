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
	"parley/realnet/wire"
)

// gRPC bounds what it keeps for one stream, and a client may open thousands. So the server counts what each connection
// makes it keep: requests that have arrived in part or are not handled yet, answers that are not written yet, and
// streams that are no sessions. Above Limits.Buffers it closes the connections that replica.Shed names.

// What things cost beside their bytes, about.
const (
	pieceCost   = 64       // a DATA frame of HTTP/2 …
	tinyPiece   = 16       // … which matters if it has fewer bytes than this
	streamCost  = 16 << 10 // its goroutines
	freeHeaders = 1 << 10  // so much of its headers is part of that
)

// buffered is the memory that one connection holds.
type buffered struct {
	mu      sync.Mutex
	unread  int  // bytes of DATA frames that no stream has taken …
	pieces  int  // … and at most how many tiny frames these are
	streams int  // open ones
	other   int  // bytes of all else
	over    bool // the connection is closed, or another server's: nothing counts
}

func (b *buffered) total() int {
	if b.over {
		return 0
	}
	return b.unread + b.pieces*pieceCost + max(b.other, 0) // a session gives its stream's cost back a moment late
}

// account changes what a connection holds. It never waits for a client.
func (c *guestConn) account(change func(*buffered)) {
	if c == nil {
		return
	}
	b := &c.buffered
	b.mu.Lock()
	before := b.total()
	change(b)
	b.unread = max(b.unread, 0)
	b.pieces = min(b.pieces, b.unread)
	more := b.total() - before
	b.mu.Unlock()
	if c.guests.buffered.Add(int64(more)) > int64(c.guests.limits.Buffers) && more > 0 {
		c.guests.shed()
	}
}

// hold counts so many bytes more, or fewer.
func (c *guestConn) hold(bytes int) { c.account(func(b *buffered) { b.other += bytes }) }

// shed closes connections until there is room again.
func (g *guests) shed() {
	var holders []replica.Holder[*guestConn]
	g.mu.Lock()
	if g.buffered.Load() > int64(g.limits.Buffers) { // else another goroutine has made room
		for c := range g.open {
			c.buffered.mu.Lock()
			holders = append(holders,
				replica.Holder[*guestConn]{Of: c, Origin: c.origin, Known: c.known, Bytes: c.buffered.total()})
			c.buffered.mu.Unlock()
		}
	}
	holders = replica.Shed(holders, g.limits.Buffers/8*7)
	for _, h := range holders {
		g.forget(h.Of)
	}
	g.mu.Unlock()
	for _, h := range holders {
		text := fmt.Sprintf("%s keeps no more than %d MiB for clients that send or read slowly (--buffers)",
			NodeName(g.server.home.ID), g.limits.Buffers>>20)
		if g.server.refusals.IsNews(h.Origin+" "+text, g.server.now()) {
			g.server.log.Warn("closed a connection", "from", h.Origin, "why", text)
		}
		g.dismiss(h.Of, status.Error(codes.ResourceExhausted, text))
	}
}

// Read counts the requests that arrive.
func (c *guestConn) Read(b []byte) (int, error) {
	if c.dismissed.Load() { // what it sends from now on would count nowhere
		<-c.closed
	}
	n, err := c.data.Read(b)
	before := c.frames.complete
	if bytes, pieces := c.frames.scan(b[:n]); bytes+pieces > 0 {
		c.account(func(b *buffered) {
			b.unread += bytes
			b.pieces += pieces
		})
	}
	if c.frames.complete != before { // single bytes must not keep a connection open
		c.watchdog.Heard()
	}
	return n, err
}

// frameScanner finds what DATA frames carry in the bytes of a client (RFC 9113, sections 3.4 and 4.1). gRPC tells of a
// message only when all of it is there.
type frameScanner struct {
	preface int // bytes of it that have passed
	head    [9]byte
	have    int // bytes of the next head
	left    int // bytes of the frame that head is of

	complete int // frames so far
}

const (
	prefaceLen = 24
	dataFrame  = 0
)

func (s *frameScanner) scan(b []byte) (bytes, pieces int) {
	skip := min(prefaceLen-s.preface, len(b))
	s.preface += skip
	for b = b[skip:]; len(b) > 0; {
		n := min(s.left, len(b))
		if n == 0 {
			n = copy(s.head[s.have:], b)
			if s.have += n; s.have == len(s.head) {
				s.have = 0
				s.left = int(s.head[0])<<16 | int(s.head[1])<<8 | int(s.head[2])
				if s.head[3] == dataFrame && s.left < tinyPiece {
					pieces++
				}
			}
		} else {
			s.left -= n
			if s.head[3] == dataFrame {
				bytes += n
			}
		}
		if s.have == 0 && s.left == 0 {
			s.complete++
		}
		b = b[n:]
	}
	return bytes, pieces
}

// countStream counts a stream from its headers to its end.
func countStream(ctx context.Context, info *tap.Info) {
	c := connOf(ctx)
	headers := 0
	for name, values := range info.Header {
		for _, v := range values {
			headers += len(name) + len(v) + pieceCost
		}
	}
	cost := streamCost + max(0, headers-freeHeaders)
	c.account(func(b *buffered) {
		b.streams++
		b.other += cost
	})
	context.AfterFunc(ctx, func() {
		c.account(func(b *buffered) {
			b.other -= cost
			if b.streams--; b.streams == 0 { // gRPC has dropped what they did not take
				b.unread = 0
			}
		})
	})
}

// messageHead is what gRPC puts before each message.
const messageHead = 5

// receive takes the next frame of a session. It counts with so many bytes until the caller gives them back.
func (c *guestConn) receive(stream grpc.ServerStream) (f *wire.ClientFrame, held int, err error) {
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
		b.other += in.Memory
	})
	return f, in.Memory, nil
}
