package socket

import (
	"errors"
	"net"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// measuredConn is a connection with a round-trip time that the test sets. Its writes time out.
type measuredConn struct {
	net.Conn
	rtt, ackTimeout atomic.Int64
}

func newMeasuredConn(rtt time.Duration) *measuredConn {
	near, _ := net.Pipe()
	c := &measuredConn{Conn: near}
	c.rtt.Store(int64(rtt))
	return c
}

func (c *measuredConn) TCPState() (rtt, minRTT time.Duration, unacked int) {
	return time.Duration(c.rtt.Load()), 0, 0
}
func (c *measuredConn) SetAckTimeout(d time.Duration) { c.ackTimeout.Store(int64(d)) }
func (c *measuredConn) Write([]byte) (int, error)     { return 0, syscall.ETIMEDOUT }

func expectSilenceLimit(t *testing.T, timeout *Timeout, rtt, want time.Duration) {
	t.Helper()
	conn := newMeasuredConn(rtt)
	begin := time.Now()
	_, err := withWatchdog(conn, timeout).Read(make([]byte, 1))
	if got := time.Since(begin); got != want || !errors.Is(err, errPingTimeout) {
		t.Errorf("round trip %v: closed after %v with %v, want %v", rtt, got, err, want)
	}
}

// The timeout doubles with each expiry up to a bound, and shrinks a minute after the last.
func TestTimeoutGrowsAndShrinks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		timeout := new(Timeout)
		for _, seconds := range []time.Duration{13, 16, 22, 34, 58, 60} {
			expectSilenceLimit(t, timeout, 0, seconds*time.Second)
		}
		<-time.After(backoffPeriod)
		expectSilenceLimit(t, timeout, 0, 13*time.Second)
	})
}

// TCP's own timeout counts as an expiry.
func TestAckTimeoutGrows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		timeout := new(Timeout)
		conn := newMeasuredConn(0)
		watched := withWatchdog(conn, timeout)
		_, _ = watched.Write(nil)
		_ = watched.Close()
		expectSilenceLimit(t, timeout, 0, 16*time.Second)
	})
}

// An open connection follows the round-trip time in both directions.
func TestTimeoutFollowsRoundTrip(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		expectSilenceLimit(t, new(Timeout), time.Second, 42*time.Second)
		conn := newMeasuredConn(0)
		defer withWatchdog(conn, new(Timeout)).Close()
		for _, c := range [][2]time.Duration{{time.Second, 32 * time.Second}, {time.Hour, MaxTimeout}, {0, ackTimeout}} {
			conn.rtt.Store(int64(c[0]))
			<-time.After(2 * adaptInterval)
			if got := time.Duration(conn.ackTimeout.Load()); got != c[1] {
				t.Errorf("round trip %v: TCP's timeout is %v, want %v", c[0], got, c[1])
			}
		}
	})
}

// The slow link of a server that has restarted closes as soon as a fast link would.
func TestShortenedTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		timeout := new(Timeout)
		time.AfterFunc(5*time.Second, timeout.Shorten)
		expectSilenceLimit(t, timeout, time.Second, 13*time.Second)
	})
}

// A client's connection closes 13 s after its last frame, however slow its link is. Leases depend on that.
func TestClientTimeoutIsFixed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conn := newMeasuredConn(time.Second)
		closed := make(chan time.Time, 1)
		w := NewWatchdog(conn, func() { closed <- time.Now() })
		for range 3 {
			<-time.After(12 * time.Second)
			w.RecordActivity()
		}
		last := time.Now()
		if got := (<-closed).Sub(last); got != 13*time.Second {
			t.Errorf("closed after %v", got)
		}
	})
}

// deepQueue is a link with an unlimited queue.
type deepQueue struct {
	measuredConn
	roundTrip, perWrite time.Duration
	idleAt              time.Time
	acks                []time.Time
}

const writeSize = 8 << 10

// write returns the queueing delay.
func (q *deepQueue) write() time.Duration {
	delay := max(0, time.Until(q.idleAt)) + q.perWrite
	q.idleAt = time.Now().Add(delay)
	q.acks = append(q.acks, q.idleAt.Add(q.roundTrip))
	return delay
}

func (q *deepQueue) TCPState() (rtt, minRTT time.Duration, unacked int) {
	for len(q.acks) > 0 && time.Until(q.acks[0]) <= 0 {
		q.acks = q.acks[1:]
	}
	return 0, q.roundTrip, len(q.acks) * writeSize
}

// A paced transfer uses most of the link, and keeps the queue short. The times are virtual.
func TestPacerKeepsQueueShort(t *testing.T) {
	for _, mbits := range []time.Duration{1, 100} {
		for _, rtt := range []time.Duration{time.Millisecond, 100 * time.Millisecond, time.Second} {
			synctest.Test(t, func(t *testing.T) {
				q := &deepQueue{roundTrip: rtt, perWrite: writeSize * 8 * time.Microsecond / mbits}
				pacer := NewPacer(q)
				ideal := 100*rtt + 5*time.Second
				begin := time.Now()
				var worst time.Duration
				for range ideal / q.perWrite {
					pacer.Wait(writeSize, nil)
					worst = max(worst, q.write())
				}
				if took := q.idleAt.Sub(begin); worst > rtt/2+250*time.Millisecond || took > ideal*5/4 {
					t.Errorf("%d Mbit/s, round trip %v: queue of %v, took %v instead of %v",
						mbits, rtt, worst, took, ideal)
				}
			})
		}
	}
}
