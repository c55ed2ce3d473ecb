package virtual

import (
	"bytes"
	"cmp"
	"io"
	"net"
	"net/netip"
	"os"
	"sync"
	"syscall"
	"time"
)

const (
	// window is how many bytes a writer may be ahead of the reader: both sockets' buffers together.
	window     = 512 << 10
	maxSegment = 16 << 10

	// Go turns on TCP's keepalive: a silent connection is probed every 15 s, and ends after nine probes without an answer.
	probeEvery      = 15 * time.Second
	keepaliveWithin = 10 * probeEvery
	// Linux repeats bytes that are not acknowledged for about this long.
	repeatFor = 15 * time.Minute
)

const (
	errReset    = syscall.ECONNRESET
	errTimedOut = syscall.ETIMEDOUT
)

// conn is one end of a connection. The network's lock guards it.
type conn struct {
	process     *Process
	ip          netip.Addr // that its machine had when it was made
	local       net.Addr
	peer        *conn
	ackWithin   time.Duration // see host.Network
	uninspected bool          // see Network.Inspect

	changed     sync.Cond // of anything that Read or Write waits for
	readLimit   deadline
	writeLimit  deadline
	closed      bool          // by its process
	failure     syscall.Errno // why the system has forgotten it; 0: it has not
	received    bytes.Buffer
	peerHasShut bool

	flying      []segment // to the peer, oldest first
	flyingBytes int
	timer       *time.Timer // calls advance
	timerAt     time.Time   // zero: it is not set
	probeAt     time.Time   // see probe
	silentSince time.Time   // when the peer stopped acknowledging; zero: it has not
}

type segment struct {
	kind      segmentKind
	bytes     []byte
	sent, due time.Time
}

type segmentKind uint8

const (
	data segmentKind = iota
	fin
	reset
)

// newConn makes an end that has no peer yet. The caller holds the lock.
func newConn(p *Process, local net.Addr) *conn {
	n := p.machine.network
	c := &conn{process: p, ip: p.machine.ip, local: local}
	c.changed.L = &n.mu
	c.timer = c.stoppedTimer(func() {
		c.timerAt = time.Time{}
		c.advance()
	})
	c.readLimit.timer = c.stoppedTimer(c.changed.Broadcast)
	c.writeLimit.timer = c.stoppedTimer(c.changed.Broadcast)
	n.ends[c] = struct{}{}
	return c
}

// stoppedTimer returns a timer that calls ring with the lock held.
func (c *conn) stoppedTimer(ring func()) *time.Timer {
	t := time.AfterFunc(time.Hour, func() {
		c.changed.L.Lock()
		defer c.changed.L.Unlock()
		ring()
	})
	t.Stop()
	return t
}

func (c *conn) LocalAddr() net.Addr  { return c.local }
func (c *conn) RemoteAddr() net.Addr { return c.peer.local }

func (c *conn) Read(b []byte) (int, error) {
	c.changed.L.Lock()
	defer c.changed.L.Unlock()
	for ; ; c.changed.Wait() {
		switch {
		case c.closed:
			return 0, c.explain("read", net.ErrClosed)
		case c.readLimit.passed():
			return 0, c.explain("read", os.ErrDeadlineExceeded)
		case c.received.Len() > 0 || len(b) == 0:
			if c.peer.room() == 0 {
				c.peer.changed.Broadcast()
			}
			return c.received.Read(b)
		case c.peerHasShut:
			return 0, io.EOF
		case c.failure != 0:
			return 0, c.explain("read", os.NewSyscallError("read", c.failure))
		}
	}
}

func (c *conn) Write(b []byte) (written int, err error) {
	c.changed.L.Lock()
	defer c.changed.L.Unlock()
	if inspect := c.process.machine.network.Inspect; inspect != nil && c.uninspected && len(b) > 0 {
		c.uninspected = false
		inspect(c.peer.process.machine, b)
	}
	for {
		switch {
		case c.closed:
			return written, c.explain("write", net.ErrClosed)
		case c.writeLimit.passed():
			return written, c.explain("write", os.ErrDeadlineExceeded)
		case c.failure != 0:
			return written, c.explain("write", os.NewSyscallError("write", c.failure))
		case written == len(b):
			return written, nil
		case c.room() == 0:
			c.changed.Wait()
		default:
			size := min(len(b)-written, c.room(), maxSegment)
			c.send(data, bytes.Clone(b[written:written+size]))
			written += size
		}
	}
}

// room is how many bytes may be written without waiting.
func (c *conn) room() int { return window - c.flyingBytes - c.peer.received.Len() }

func (c *conn) explain(op string, err error) error {
	return &net.OpError{Op: op, Net: c.local.Network(), Source: c.local, Addr: c.peer.local, Err: err}
}

func (c *conn) Close() error {
	c.changed.L.Lock()
	defer c.changed.L.Unlock()
	if c.closed {
		return c.explain("close", net.ErrClosed)
	}
	c.shut()
	return nil
}

// shut is Close for a caller that holds the lock. Bytes that nobody has read make it a reset, as on Linux.
func (c *conn) shut() {
	if c.closed {
		return
	}
	c.closed = true
	last := fin
	if c.received.Len() > 0 {
		last = reset
	}
	c.received = bytes.Buffer{}
	if c.failure == 0 {
		c.send(last, nil)
	}
	c.readLimit.set(time.Time{})
	c.writeLimit.set(time.Time{})
	c.changed.Broadcast()
	c.advance()
}

// abort has the system forget the connection. The peer is not told.
func (c *conn) abort(why syscall.Errno) {
	c.failure = cmp.Or(c.failure, why)
	c.flying = nil
	c.flyingBytes = 0
	c.changed.Broadcast()
	c.peer.wakeAt(time.Now()) // it may have to probe
}

func (c *conn) link() Link {
	from := c.process.machine
	to := c.peer.process.machine
	link := from.network.between(from, to)
	switch {
	case from != to && (from.ip != c.ip || to.ip != c.peer.ip):
		link.State = Dropping
	case link.State == Open && (c.process.frozen || c.peer.process.frozen):
		link.State = Holding
	}
	return link
}

func (c *conn) send(kind segmentKind, b []byte) {
	link := c.link()
	s := segment{kind: kind, bytes: b, sent: time.Now()}
	s.due = s.sent.Add(link.Delay)
	if len(c.flying) > 0 {
		s.due = later(s.due, c.flying[len(c.flying)-1].due)
	}
	if link.BytesPerSecond > 0 {
		s.due = s.due.Add(time.Duration(len(b)) * time.Second / time.Duration(link.BytesPerSecond))
	}
	c.flying = append(c.flying, s)
	c.flyingBytes += len(b)
	if len(c.flying) == 1 {
		c.advance()
	}
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// advance delivers what is due, gives up on a peer that has been silent for too long, and sets the timer for the next of these.
func (c *conn) advance() {
	link := c.link()
	if link.State == Dropping {
		c.awaitAcks()
	} else {
		c.silentSince = time.Time{}
	}
	if link.State == Open {
		c.deliver()
	}
	if c.closed && len(c.flying) == 0 && c.peer.closed && len(c.peer.flying) == 0 {
		for _, end := range []*conn{c, c.peer} {
			end.timer.Stop()
			delete(c.process.machine.network.ends, end)
		}
	}
}

func (c *conn) deliver() {
	now := time.Now()
	for len(c.flying) > 0 && !c.flying[0].due.After(now) {
		s := c.flying[0]
		c.flying[0] = segment{}
		c.flying = c.flying[1:]
		c.flyingBytes -= len(s.bytes)
		c.peer.take(s)
	}
	if len(c.flying) > 0 {
		c.wakeAt(c.flying[0].due)
	} else {
		c.probe()
	}
}

// probe is keepalive on an open link. Only a probe that finds the peer gone has an effect, so no other is sent.
func (c *conn) probe() {
	peerIsGone := c.peer.failure != 0 && len(c.peer.flying) == 0
	switch {
	case !peerIsGone || c.failure != 0 || c.closed:
	case c.probeAt.IsZero():
		c.probeAt = time.Now().Add(probeEvery)
		c.wakeAt(c.probeAt)
	case time.Now().Before(c.probeAt):
		c.wakeAt(c.probeAt)
	default:
		c.abort(errReset)
	}
}

// take receives a segment. An end that is gone answers bytes with a reset.
func (c *conn) take(s segment) {
	switch {
	case s.kind == reset:
		c.abort(errReset)
	case c.failure != 0 || (c.closed && s.kind == data):
		c.send(reset, nil)
	case s.kind == fin:
		c.peerHasShut = true
	default:
		c.received.Write(s.bytes)
	}
	c.changed.Broadcast()
}

// awaitAcks ends the connection when TCP would.
func (c *conn) awaitAcks() {
	if c.silentSince.IsZero() {
		c.silentSince = time.Now()
	}
	limit := c.silentSince.Add(min(keepaliveWithin, probeEvery+cmp.Or(c.ackWithin, keepaliveWithin)))
	if len(c.flying) > 0 {
		limit = later(c.silentSince, c.flying[0].sent).Add(cmp.Or(c.ackWithin, repeatFor))
	}
	if time.Now().Before(limit) {
		c.wakeAt(limit)
	} else if c.failure == 0 || len(c.flying) > 0 {
		c.abort(errTimedOut)
	}
}

// wakeAt has advance called at that time, or earlier.
func (c *conn) wakeAt(at time.Time) {
	if c.timerAt.IsZero() || at.Before(c.timerAt) {
		c.timerAt = at
		c.timer.Reset(time.Until(at))
	}
}

// deadline is that of reads, or of writes. Its timer wakes those who wait.
type deadline struct {
	at    time.Time // zero: there is none
	timer *time.Timer
}

func (d *deadline) passed() bool { return !d.at.IsZero() && !time.Now().Before(d.at) }

func (d *deadline) set(at time.Time) {
	d.at = at
	if at.IsZero() {
		d.timer.Stop()
	} else {
		d.timer.Reset(time.Until(at))
	}
}

func (c *conn) SetReadDeadline(at time.Time) error  { return c.setDeadlines(at, &c.readLimit) }
func (c *conn) SetWriteDeadline(at time.Time) error { return c.setDeadlines(at, &c.writeLimit) }
func (c *conn) SetDeadline(at time.Time) error {
	return c.setDeadlines(at, &c.readLimit, &c.writeLimit)
}

func (c *conn) setDeadlines(at time.Time, list ...*deadline) error {
	c.changed.L.Lock()
	defer c.changed.L.Unlock()
	if c.closed {
		return c.explain("set", net.ErrClosed)
	}
	for _, d := range list {
		d.set(at)
	}
	return nil
}
