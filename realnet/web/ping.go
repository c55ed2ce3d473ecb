package web

import (
	"context"
	"errors"
	"sync"
	"time"

	"parley/realnet/web/internal/httpbase"
)

// This file detects dead browsers with WebSocket pings (RFC 6455).
//
// An open feed renews its device's lease, so a socket must close when its browser disappears. TCP takes 15 minutes to
// notice, and never does behind a proxy. Browsers respond to pings without running scripts, so this works for hidden
// and throttled tabs and for every version of the web app. A tab that has just sent a frame isn't pinged.
const (
	// A ping costs as much as two message deliveries. A server with more than manySockets sockets therefore pings less
	// often, and most tabs send an acknowledgement in the meantime.
	manySockets   = 500
	busyPingEvery = 15 * time.Second

	// A ping is queued behind earlier frames, so its timeout is extended by the time that those frames need at
	// minBytesPerSecond, up to maxBacklog.
	minBytesPerSecond = 8 << 10
	maxBacklog        = 40 * time.Second

	// pongLateAfter, plus the estimated backlog, is how long a pong may take before the socket's outgoing frames are
	// paused.
	pongLateAfter = 2 * time.Second
)

var errNoPong = errors.New("the browser did not respond to a ping in time")

// socketTraffic tracks a socket's recent activity and estimates its send backlog.
type socketTraffic struct {
	lastRead, lastWrite timestamp // time of the last frame in each direction
	// drainedAt estimates when everything written so far will have arrived, assuming a rate of minBytesPerSecond.
	drainedAt timestamp
}

func (t *socketTraffic) recordWrite(bytes int) {
	t.lastWrite.setNow()
	t.drainedAt.postpone(time.Duration(bytes) * time.Second / minBytesPerSecond)
}

// mayBeBacklogged reports whether a slow connection could be far behind. If its feed is then closed, the connection is
// the likely cause, not the server.
func (t *socketTraffic) mayBeBacklogged() bool { return time.Until(t.drainedAt.get()) > maxBacklog }

// timestamp is a time that is safe for concurrent use.
type timestamp struct {
	mu sync.Mutex
	at time.Time
}

func (m *timestamp) setNow() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.at = time.Now()
}

// postpone advances the timestamp by d, starting from now if it is in the past. The result is capped at the largest
// backlog that can affect a ping.
func (m *timestamp) postpone(d time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	m.at = now.Add(min(max(m.at.Sub(now), 0)+d, httpbase.PingEvery+maxBacklog))
}

func (m *timestamp) get() time.Time {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.at
}

// awaitQuiet blocks until the timestamp is older than quiet. It returns false if ctx has ended.
func (m *timestamp) awaitQuiet(ctx context.Context, quiet time.Duration) bool {
	for {
		left := time.Until(m.get().Add(quiet))
		if left <= 0 || !httpbase.Sleep(ctx, left) {
			return ctx.Err() == nil
		}
	}
}

// pingUntilSilent returns when a ping gets no answer, or when ctx ends.
//
// It pauses the socket's frames while a pong is late and the tab is silent. Further frames would keep the tab on a
// connection that works in only one direction, whereas silence makes the tab look for another server.
func pingUntilSilent(
	ctx context.Context, ping func(context.Context) error, t *socketTraffic, sockets func() int64, pause func(<-chan struct{}),
) error {
	for t.lastRead.setNow(); t.lastRead.awaitQuiet(ctx, pingInterval(sockets())); t.lastRead.setNow() {
		backlog := min(max(time.Until(t.drainedAt.get()), 0), maxBacklog)
		sentAt := time.Now()
		over := make(chan struct{})
		late := time.AfterFunc(pongLateAfter+backlog, func() {
			if t.lastRead.get().Before(sentAt) {
				pause(over)
			}
		})
		isAnswered := httpbase.PingAnswered(ctx, ping, httpbase.PongTimeout+backlog)
		late.Stop()
		close(over)
		if !isAnswered {
			return errNoPong
		}
	}
	return context.Cause(ctx)
}

func pingInterval(sockets int64) time.Duration {
	if sockets > manySockets {
		return busyPingEvery
	}
	return httpbase.PingEvery
}
