package transport

import (
	"context"
	"fmt"
	"net"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
)

// Connecting has four steps: the DNS lookup, the TCP handshake, the TLS handshake and the server's first HTTP/2 frame.
// Package socket limits the duration of the first two. Each of the others has its own deadline, which starts short so
// that a hung server is detected quickly, and grows after each timeout so that a slow server can still be reached.
const (
	initialDeadline = 2 * time.Second
	deadlineGrowth  = 4
	maxDeadline     = 12 * time.Second // keepalive closes a silent connection one second later

	// ConnectTimeout is the time limit for all steps of a connection attempt together.
	ConnectTimeout = time.Minute
)

// The bounds of the exponential backoff between connection attempts.
const (
	MinBackoff = 50 * time.Millisecond
	MaxBackoff = time.Second
)

// adaptiveDeadline is the time limit for a connection step. It is shared by successive attempts and grows after each
// timeout.
type adaptiveDeadline struct{ extendedTo atomic.Int64 }

func (d *adaptiveDeadline) get() time.Duration {
	return max(initialDeadline, time.Duration(d.extendedTo.Load()))
}

const timeoutText = "no answer within"

// recordTimeout extends the deadline for the next attempt, and wraps err in an error that IsTimeout recognises.
func (d *adaptiveDeadline) recordTimeout(err error) error {
	was := d.get()
	d.extendedTo.Store(int64(min(deadlineGrowth*was, maxDeadline)))
	return fmt.Errorf("%s %v: %w", timeoutText, was, err)
}

// IsTimeout reports whether err means that the server accepted a connection but missed a deadline. The next attempt then
// has more time.
func IsTimeout(err error) bool {
	return err != nil && strings.Contains(err.Error(), timeoutText) // gRPC preserves only the error's text
}

type deadlineKey struct{}

// WithGrowingDeadline returns a context for callers that retry. With it, StartTLS times out quickly at first and waits
// longer after each timeout. Without it, only cancelling the context aborts a handshake.
func WithGrowingDeadline(ctx context.Context) context.Context {
	return context.WithValue(ctx, deadlineKey{}, new(adaptiveDeadline))
}

// runStep calls do under the adaptive deadline in ctx, if there is one.
func runStep(ctx context.Context, do func(context.Context) error) error {
	d, ok := ctx.Value(deadlineKey{}).(*adaptiveDeadline)
	if !ok {
		return do(ctx)
	}
	short, stop := context.WithTimeout(ctx, d.get())
	defer stop()
	err := do(short)
	if err != nil && short.Err() != nil && ctx.Err() == nil {
		return d.recordTimeout(err)
	}
	return err
}

// dialFunc connects to address. The connection that it returns must be a *Conn.
type dialFunc = func(ctx context.Context, address string) (net.Conn, error)

// withDeadlines wraps dial so that its steps, and the wait for the server's first bytes, have an adaptive deadline.
func withDeadlines(dial dialFunc) dialFunc {
	d := new(adaptiveDeadline)
	return func(ctx context.Context, address string) (net.Conn, error) {
		conn, err := dial(context.WithValue(ctx, deadlineKey{}, d), address)
		if err != nil {
			return nil, err
		}
		c := conn.(*Conn)
		late := time.AfterFunc(d.get(), func() { _ = c.Close() })
		return &Conn{Conn: &firstByteConn{Conn: c.Conn, deadline: d, timer: late}, Key: c.Key}, nil
	}
}

// firstByteConn is a connection that is closed if its first bytes don't arrive before the deadline.
type firstByteConn struct {
	net.Conn
	deadline *adaptiveDeadline
	timer    *time.Timer // nil after the first Read
}

func (c *firstByteConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if late := c.timer; late != nil {
		c.timer = nil
		if !late.Stop() {
			return 0, c.deadline.recordTimeout(net.ErrClosed)
		}
		if err == nil {
			c.deadline.extendedTo.Store(0)
		}
	}
	return n, err
}

// newClient returns a gRPC client without blocking. The client connects whenever a call needs a connection, and ignores
// proxy settings in the environment.
func newClient(address string, dial dialFunc, options ...grpc.DialOption) (*grpc.ClientConn, error) {
	target := url.URL{Scheme: "passthrough", Path: "/" + address} // url.URL escapes the % of an IPv6 zone
	return grpc.NewClient(target.String(), append(options, grpc.WithContextDialer(dial),
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff: backoff.Config{BaseDelay: MinBackoff, Multiplier: 1.6, Jitter: 0.2,
				MaxDelay: MaxBackoff},
			MinConnectTimeout: ConnectTimeout,
		}),
		grpc.WithStaticStreamWindowSize(StreamWindow), grpc.WithStaticConnWindowSize(ConnWindow),
		grpc.WithIdleTimeout(0), grpc.WithDisableRetry(), grpc.WithDisableServiceConfig(), grpc.WithNoProxy())...)
}
