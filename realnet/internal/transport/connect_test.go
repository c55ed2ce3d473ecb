package transport

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/test/bufconn"
)

// lateConn reads nothing before it is due.
type lateConn struct {
	net.Conn
	due  context.Context
	stop context.CancelFunc
}

func (c lateConn) Read(b []byte) (int, error) {
	<-c.due.Done()
	return c.Conn.Read(b)
}

func (c lateConn) Close() error {
	defer c.stop()
	return c.Conn.Close()
}

// A connection is made however long its steps take, up to the longest deadline. Slow name servers cost no attempt.
// The address has an IPv6 zone, which must reach the dialer as it is.
func TestSlowConnectionIsMade(t *testing.T) {
	const address = "[fe80::1%eth0]:2056"
	for _, c := range []struct {
		lookup, answer time.Duration
		attempts       int
	}{
		{0, 1900 * time.Millisecond, 1},
		{10 * time.Second, 1900 * time.Millisecond, 1},
		{0, 3 * time.Second, 2},
		{0, 11 * time.Second, 3},
	} {
		synctest.Test(t, func(t *testing.T) {
			port := bufconn.Listen(1 << 16)
			server := grpc.NewServer(ServerOptions(time.Hour)...)
			var serving sync.WaitGroup
			serving.Go(func() { _ = server.Serve(port) })
			defer serving.Wait()
			defer server.Stop()
			dialled := make(chan string, 100)
			cc, err := DialPeer(address, func(ctx context.Context, to string) (net.Conn, error) {
				dialled <- to
				lookup, found := context.WithTimeout(ctx, c.lookup)
				defer found()
				<-lookup.Done()
				conn, err := port.DialContext(ctx)
				due, stop := context.WithTimeout(t.Context(), c.answer)
				return &Conn{Conn: lateConn{conn, due, stop}}, err
			})
			if err != nil {
				t.Fatal(err)
			}
			defer cc.Close()
			ctx, stop := context.WithTimeout(t.Context(), time.Minute)
			defer stop()
			cc.Connect()
			for state := cc.GetState(); state != connectivity.Ready; state = cc.GetState() {
				if !cc.WaitForStateChange(ctx, state) {
					t.Fatalf("%+v: no connection in %d attempts", c, len(dialled))
				}
			}
			if n, to := len(dialled), <-dialled; n != c.attempts || to != address {
				t.Errorf("%+v: %d attempts at %s", c, n, to)
			}
		})
	}
}

// The deadline of TLS grows with each time-out up to a bound, and not with other failures.
func TestHandshakeDeadlineGrows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := WithGrowingDeadline(t.Context())
		var waited []time.Duration
		for _, hangsUp := range []bool{false, true, false, false, false} {
			conn, server := net.Pipe()
			if hangsUp {
				_ = server.Close()
			}
			begin := time.Now()
			_, err := StartTLS(ctx, conn, "chat.test:1", errors.New("no TLS"), nil)
			waited = append(waited, time.Since(begin)/time.Second)
			if err == nil || IsTimeout(err) == hangsUp {
				t.Errorf("the server hangs up: %t, error: %v", hangsUp, err)
			}
		}
		if want := []time.Duration{2, 0, 8, 12, 12}; !slices.Equal(waited, want) {
			t.Errorf("waited %d s, want %d", waited, want)
		}
	})
}
