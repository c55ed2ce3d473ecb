package socket

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	// MaxTimeout is the upper bound of a Timeout.
	MaxTimeout = time.Minute
	// rttMultiplier scales the round-trip time to a timeout that lets TCP transmit a packet about five times with
	// exponential backoff.
	rttMultiplier = 32
	// backoffPeriod is how long a timeout stays doubled after it has expired.
	backoffPeriod = time.Minute
)

// Timeout is how long successive connections to one server wait for an acknowledgement or a ping response. It is
// ackTimeout on a fast link, because after an outage a new connection recovers sooner than TCP's backoff. It scales
// with the round-trip time. It also doubles when it expires, because TCP cannot measure a link behind a proxy. The zero
// value is ready to use.
type Timeout struct {
	mu             sync.Mutex
	floor          timeoutFloor
	shortenedUntil time.Time
}

// timeoutFloor is a temporary lower bound on a Timeout.
type timeoutFloor struct {
	timeout time.Duration
	until   time.Time
}

// Shorten makes open connections use the shortest timeout for a while, because the other end has probably restarted.
func (t *Timeout) Shorten() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.shortenedUntil = time.Now().Add(PingAfter)
}

func (t *Timeout) currentFloor() timeoutFloor {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.floor
}

func (t *Timeout) recordExpiry(timeout time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.floor = timeoutFloor{2 * timeout, time.Now().Add(backoffPeriod)}
}

func (t *Timeout) forRoundTrip(rtt time.Duration, grown timeoutFloor) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	timeout := max(ackTimeout, rttMultiplier*rtt)
	switch now := time.Now(); {
	case now.Before(t.shortenedUntil):
		return ackTimeout
	case now.Before(grown.until):
		timeout = max(timeout, grown.timeout)
	}
	return min(timeout, MaxTimeout)
}

type timeoutKey struct{}

// WithTimeout makes Dial return connections with an adaptive Watchdog. The caller must send the pings.
func WithTimeout(ctx context.Context, t *Timeout) context.Context {
	return context.WithValue(ctx, timeoutKey{}, t)
}

// watchedConn is a dialled connection with a Watchdog.
type watchedConn struct {
	net.Conn
	watchdog *Watchdog
	timedOut atomic.Bool // set when the watchdog closes the connection
}

// errPingTimeout uses gRPC's own error text for this case, because the text appears in logs.
var errPingTimeout = fmt.Errorf("keepalive ping failed to receive ACK within timeout: %w", net.ErrClosed)

func withWatchdog(conn net.Conn, t *Timeout) net.Conn {
	c := &watchedConn{Conn: conn}
	c.watchdog = NewWatchdog(conn, func() {
		c.timedOut.Store(true)
		_ = conn.Close()
	})
	c.watchdog.adapt(t, true)
	return c
}

func (c *watchedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if n > 0 {
		c.watchdog.RecordActivity()
	}
	return n, c.translateError(err)
}

func (c *watchedConn) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	return n, c.translateError(err)
}

func (c *watchedConn) translateError(err error) error {
	switch {
	case err == nil:
	case c.timedOut.Load():
		return errPingTimeout
	case errors.Is(err, syscall.ETIMEDOUT):
		c.watchdog.growTimeout()
	}
	return err
}

func (c *watchedConn) Close() error {
	c.watchdog.Stop()
	return c.Conn.Close()
}
