package web

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"parley/realnet/web/internal/httpbase"
)

// A socket ends 15 s after its last pong or frame, or later by the time that its backlog may take. The
// clock is virtual.
func TestSocketEndsWithoutPongs(t *testing.T) {
	const (
		never = 2 * time.Hour
		stays = time.Hour
	)
	for name, c := range map[string]struct {
		backlog, others int64
		blocked         int           // pings that give up behind a long frame
		talks           time.Duration // so long it sends a frame every 4 s
		pong            time.Duration
		want            time.Duration
	}{
		"a browser":                {pong: time.Millisecond, want: stays},
		"a very slow one":          {pong: 9 * time.Second, want: stays},
		"gone":                     {pong: never, want: 15 * time.Second},
		"gone after a minute":      {backlog: 4 << 20, talks: time.Minute, pong: never, want: 75 * time.Second},
		"gone from a crowd":        {others: manySockets + 1, pong: never, want: 25 * time.Second},
		"gone, with a backlog":     {backlog: 80 << 10, pong: never, want: 20 * time.Second},
		"gone, with a long one":    {backlog: 4 << 20, pong: never, want: 55 * time.Second},
		"there, behind a long one": {backlog: 4 << 20, blocked: 6, pong: time.Second, want: stays},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), stays)
			defer cancel()
			var passed socketTraffic
			passed.recordWrite(int(c.backlog))
			for at := 4 * time.Second; at <= c.talks; at += 4 * time.Second {
				time.AfterFunc(at, passed.lastRead.setNow)
			}
			begin := time.Now()
			err := pingUntilSilent(ctx, func(ctx context.Context) error {
				if c.blocked--; c.blocked >= 0 {
					httpbase.Sleep(ctx, 5*time.Second)
					return errors.New("failed to acquire lock")
				}
				httpbase.Sleep(ctx, c.pong)
				return ctx.Err()
			}, &passed, func() int64 { return c.others }, func(<-chan struct{}) {})
			if took := time.Since(begin); took != c.want || (c.want != stays && err != errNoPong) {
				t.Errorf("%s: ended after %v with %v, want after %v", name, took, err, c.want)
			}
		})
	}
}

// Frames pause only while a pong is late. The first ping is sent after 5 s.
func TestLatePongPausesFrames(t *testing.T) {
	for pong, want := range map[time.Duration]string{time.Second: "", 4 * time.Second: "from 7s to 9s"} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
			defer cancel()
			begin := time.Now()
			paused := make(chan string, 1)
			_ = pingUntilSilent(ctx, func(ctx context.Context) error {
				httpbase.Sleep(ctx, pong)
				return ctx.Err()
			}, new(socketTraffic), func() int64 { return 1 }, func(until <-chan struct{}) {
				from := time.Since(begin)
				<-until
				paused <- fmt.Sprint("from ", from, " to ", time.Since(begin))
			})
			synctest.Wait() // the pause runs on its own goroutine
			close(paused)
			if got := <-paused; got != want {
				t.Errorf("with a pong after %v, frames pause %q, want %q", pong, got, want)
			}
		})
	}
}
