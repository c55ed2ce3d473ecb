package virtual

import (
	"bytes"
	"io"
	"net"
	"net/netip"
	"os"
	"sync"
	"syscall"
	"time"
)

// conn is one end of a connection, as its process sees it. tcp.go models the kernel's side. The network's mutex guards
// all fields.
type conn struct {
	process          *Process
	ip               netip.Addr // the machine's address when the connection was opened
	local            net.Addr
	peer             *conn
	ackTimeout       time.Duration // TCP_USER_TIMEOUT; see host.Network
	awaitsInspection bool          // Network.Inspect has not seen its first write yet
	isInAcceptQueue  bool          // waiting in a listener's accept queue
	number           int           // numbers the dialing ends of TCP connections from 1; 0 for other ends
	silenceMode      LinkState     // see Connection.Silence

	changed         sync.Cond // signalled on any change that Read or Write waits for
	writeEnded      sync.Cond
	writing         bool // a Write is in progress; others wait so that data never interleaves
	readDeadline    deadline
	writeDeadline   deadline
	closed          bool          // closed by its process
	failure         syscall.Errno // why the kernel dropped the connection; 0 if it has not
	failureReported bool          // a call has returned failure
	received        bytes.Buffer
	gotFIN          bool

	sender
}

// newConn returns a conn without a peer. The caller holds the lock.
func newConn(p *Process, local net.Addr) *conn {
	n := p.machine.network
	c := &conn{process: p, ip: p.machine.ip, local: local}
	c.changed.L = &n.mu
	c.writeEnded.L = &n.mu
	c.timer = c.stoppedTimer(func() {
		c.timerAt = time.Time{}
		c.advance()
	})
	c.readDeadline.timer = c.stoppedTimer(c.changed.Broadcast)
	c.writeDeadline.timer = c.stoppedTimer(c.changed.Broadcast)
	n.conns[c] = struct{}{}
	return c
}

// stoppedTimer returns a stopped timer that calls ring with the lock held when it fires.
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
			return 0, c.opError("read", net.ErrClosed)
		case c.readDeadline.passed():
			return 0, c.opError("read", os.ErrDeadlineExceeded)
		case c.received.Len() > 0 || len(b) == 0:
			if c.peer.sendWindow() == 0 {
				c.peer.fullSince = time.Time{}
				c.peer.changed.Broadcast()
			}
			return c.received.Read(b)
		case c.gotFIN:
			return 0, io.EOF
		case c.failure != 0:
			// Linux reports the error once and then returns io.EOF. Here the error persists, so that a broken stream
			// never looks complete.
			c.failureReported = true
			return 0, c.opError("read", os.NewSyscallError("read", c.failure))
		}
	}
}

func (c *conn) Write(b []byte) (int, error) {
	c.changed.L.Lock()
	defer c.changed.L.Unlock()
	for c.writing {
		c.writeEnded.Wait()
	}
	c.writing = true
	written, err := c.write(b)
	c.writing = false
	c.writeEnded.Signal()
	return written, err
}

func (c *conn) write(b []byte) (written int, err error) {
	if inspect := c.process.machine.network.Inspect; inspect != nil && c.awaitsInspection && len(b) > 0 {
		c.awaitsInspection = false
		inspect(c.peer.process.machine, b)
	}
	for {
		switch {
		case c.closed:
			return written, c.opError("write", net.ErrClosed)
		case c.writeDeadline.passed():
			return written, c.opError("write", os.ErrDeadlineExceeded)
		case c.failure != 0:
			return written, c.opError("write", os.NewSyscallError("write", c.writeErrno()))
		case written == len(b):
			return written, nil
		case c.sendWindow() == 0:
			c.changed.Wait()
		default:
			size := min(len(b)-written, c.sendWindow(), maxSegment)
			c.send(data, bytes.Clone(b[written:written+size]))
			written += size
			c.checkZeroWindow()
		}
	}
}

// writeErrno returns the error for a write to a failed connection. Linux returns EPIPE if it has already reported the
// failure, or if the reset followed a FIN.
func (c *conn) writeErrno() syscall.Errno {
	if c.failureReported || (c.gotFIN && c.failure == errReset) {
		return syscall.EPIPE
	}
	c.failureReported = true
	return c.failure
}

func (c *conn) opError(op string, err error) error {
	return &net.OpError{Op: op, Net: c.local.Network(), Source: c.local, Addr: c.peer.local, Err: err}
}

func (c *conn) Close() error {
	c.changed.L.Lock()
	defer c.changed.L.Unlock()
	if c.closed {
		return c.opError("close", net.ErrClosed)
	}
	c.closeLocked()
	return nil
}

// closeLocked implements Close for a caller that holds the lock. As on Linux, it sends a reset if there is unread data
// or the connection was never accepted.
func (c *conn) closeLocked() {
	if c.closed {
		return
	}
	c.closed = true
	last := fin
	if c.received.Len() > 0 || c.isInAcceptQueue {
		last = reset
	}
	c.received = bytes.Buffer{}
	if c.failure == 0 {
		c.send(last, nil)
	}
	c.readDeadline.set(time.Time{})
	c.writeDeadline.set(time.Time{})
	c.changed.Broadcast()
	c.advance()
}

// deadline is a read or write deadline. Its timer wakes blocked calls.
type deadline struct {
	at    time.Time // zero if there is no deadline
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

func (c *conn) SetReadDeadline(at time.Time) error  { return c.setDeadlines(at, &c.readDeadline) }
func (c *conn) SetWriteDeadline(at time.Time) error { return c.setDeadlines(at, &c.writeDeadline) }
func (c *conn) SetDeadline(at time.Time) error {
	return c.setDeadlines(at, &c.readDeadline, &c.writeDeadline)
}

func (c *conn) setDeadlines(at time.Time, list ...*deadline) error {
	c.changed.L.Lock()
	defer c.changed.L.Unlock()
	if c.closed {
		return c.opError("set", net.ErrClosed)
	}
	for _, d := range list {
		d.set(at)
	}
	return nil
}
