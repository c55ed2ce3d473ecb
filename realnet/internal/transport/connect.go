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

// A connection is made in four steps: the name is looked up, TCP connects, TLS shakes hands, and the server begins
// HTTP/2. Package socket bounds the first two. Each of the others has a deadline of its own, which is short at first,
// so that a server that hangs is noticed, and grows after each time-out, so that a slow one is reached.
const (
	firstDeadline   = 2 * time.Second
	deadlineGrowth  = 4
	longestDeadline = 12 * time.Second // keepalive ends a silent connection a second later

	// ConnectWithin bounds all steps together.
	ConnectWithin = time.Minute
)

// The pauses between attempts to connect.
const (
	MinBackoff = 50 * time.Millisecond
	MaxBackoff = time.Second
)

// deadline is that of one step, for attempts that follow each other.
type deadline struct{ grown atomic.Int64 }

func (d *deadline) get() time.Duration { return max(firstDeadline, time.Duration(d.grown.Load())) }

const noAnswer = "no answer within"

// missed lets the deadline grow, and says that a step ended with err because its time was up.
func (d *deadline) missed(err error) error {
	was := d.get()
	d.grown.Store(int64(min(deadlineGrowth*was, longestDeadline)))
	return fmt.Errorf("%s %v: %w", noAnswer, was, err)
}

// TimedOut says that a server took a connection and missed a deadline, so that the next attempt has more time.
func TimedOut(err error) bool {
	return err != nil && strings.Contains(err.Error(), noAnswer) // gRPC keeps only the text
}

type deadlineKey struct{}

// WithGrowingDeadline is for who tries again and again: StartTLS gives up early at first, and later after each
// time-out. Without it, only the context ends a handshake.
func WithGrowingDeadline(ctx context.Context) context.Context {
	return context.WithValue(ctx, deadlineKey{}, new(deadline))
}

// step runs a step within the growing deadline of ctx, if that has one.
func step(ctx context.Context, do func(context.Context) error) error {
	d, ok := ctx.Value(deadlineKey{}).(*deadline)
	if !ok {
		return do(ctx)
	}
	short, stop := context.WithTimeout(ctx, d.get())
	defer stop()
	err := do(short)
	if err != nil && short.Err() != nil && ctx.Err() == nil {
		return d.missed(err)
	}
	return err
}

// dialer makes a *Conn.
type dialer = func(ctx context.Context, address string) (net.Conn, error)

// withDeadlines gives the steps of a dialer, and the server's first bytes after them, a growing deadline.
func withDeadlines(dial dialer) dialer {
	d := new(deadline)
	return func(ctx context.Context, address string) (net.Conn, error) {
		conn, err := dial(context.WithValue(ctx, deadlineKey{}, d), address)
		if err != nil {
			return nil, err
		}
		c := conn.(*Conn)
		late := time.AfterFunc(d.get(), func() { _ = c.Close() })
		return &Conn{Conn: &awaitedConn{Conn: c.Conn, deadline: d, late: late}, Key: c.Key}, nil
	}
}

// awaitedConn is closed if its first bytes come too late.
type awaitedConn struct {
	net.Conn
	deadline *deadline
	late     *time.Timer // nil after the first Read
}

func (c *awaitedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if late := c.late; late != nil {
		c.late = nil
		if !late.Stop() {
			return 0, c.deadline.missed(net.ErrClosed)
		}
		if err == nil {
			c.deadline.grown.Store(0)
		}
	}
	return n, err
}

// newClient does not wait, and connects whenever a call needs it. No proxy of the environment is used.
func newClient(address string, dial dialer, options ...grpc.DialOption) (*grpc.ClientConn, error) {
	target := url.URL{Scheme: "passthrough", Path: "/" + address} // which escapes the % of an IPv6 zone
	return grpc.NewClient(target.String(), append(options, grpc.WithContextDialer(dial),
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff: backoff.Config{BaseDelay: MinBackoff, Multiplier: 1.6, Jitter: 0.2,
				MaxDelay: MaxBackoff},
			MinConnectTimeout: ConnectWithin,
		}),
		// Static windows: gRPC would otherwise ping to estimate them.
		grpc.WithInitialWindowSize(1<<20), grpc.WithInitialConnWindowSize(4<<20),
		grpc.WithIdleTimeout(0), grpc.WithDisableRetry(), grpc.WithDisableServiceConfig(), grpc.WithNoProxy())...)
}
