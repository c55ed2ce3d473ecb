package web

import (
	"context"
	"errors"
	"sync"
	"time"

	"parley/realnet/web/internal/httpbase"
)

// An open feed renews its device's lease, so a socket must end when its browser is gone. TCP takes a quarter of an hour
// to notice, and behind a proxy it never does. A browser answers the pings of RFC 6455 without the page's scripts, so
// hidden and throttled tabs and pages of any version answer. A page that has just sent a frame needs no ping.
const (
	// A ping costs two deliveries. With so many sockets a server waits longer, and most pages acknowledge
	// something meanwhile.
	crowd          = 500
	crowdPingEvery = 15 * time.Second

	// A ping stands behind the frames before it. They get the time that they need on a slow line.
	slowestLine = 8 << 10 // bytes a second
	mostBacklog = 40 * time.Second

	pongLateAfter = 2 * time.Second // in addition to the backlog
)

var errNoPong = errors.New("the browser has not answered a ping in time")

// traffic is what has passed through a socket.
type traffic struct {
	heard, wrote moment // the last frame in each direction
	arrived      moment // when all that was written has passed the slowest line
}

func (t *traffic) writes(bytes int) {
	t.wrote.set()
	t.arrived.postpone(time.Duration(bytes) * time.Second / slowestLine)
}

// lags says that a slow line may be far behind. Its feed is then closed through no fault of the server.
func (t *traffic) lags() bool { return time.Until(t.arrived.get()) > mostBacklog }

// moment is when something has last happened. It is safe for concurrent use.
type moment struct {
	mu sync.Mutex
	at time.Time
}

func (m *moment) set() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.at = time.Now()
}

// postpone moves the moment by d into the future, but no further than a backlog counts for a ping.
func (m *moment) postpone(d time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	m.at = now.Add(min(max(m.at.Sub(now), 0)+d, httpbase.PingEvery+mostBacklog))
}

func (m *moment) get() time.Time {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.at
}

// awaitQuiet waits until nothing has happened for so long; false: ctx has ended.
func (m *moment) awaitQuiet(ctx context.Context, quiet time.Duration) bool {
	for {
		left := time.Until(m.get().Add(quiet))
		if left <= 0 || !httpbase.Pause(ctx, left) {
			return ctx.Err() == nil
		}
	}
}

// pingUntilSilent returns when a ping gets no answer, or when ctx ends.
//
// It pauses the socket's frames while a pong is late and the tab is silent. Further frames would keep the tab on a
// connection that works in only one direction, whereas silence makes the tab look for another server.
func pingUntilSilent(
	ctx context.Context, ping func(context.Context) error, t *traffic, sockets func() int64, pause func(<-chan struct{}),
) error {
	for t.heard.set(); t.heard.awaitQuiet(ctx, pingInterval(sockets())); t.heard.set() {
		backlog := min(max(time.Until(t.arrived.get()), 0), mostBacklog)
		sentAt := time.Now()
		over := make(chan struct{})
		late := time.AfterFunc(pongLateAfter+backlog, func() {
			if t.heard.get().Before(sentAt) {
				pause(over)
			}
		})
		isAnswered := httpbase.PingAnswered(ctx, ping, httpbase.PongWithin+backlog)
		late.Stop()
		close(over)
		if !isAnswered {
			return errNoPong
		}
	}
	return context.Cause(ctx)
}

func pingInterval(sockets int64) time.Duration {
	if sockets > crowd {
		return crowdPingEvery
	}
	return httpbase.PingEvery
}
