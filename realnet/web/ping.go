package web

import (
	"context"
	"errors"
	"sync/atomic"
	"time"
)

// An open feed renews its device's lease, so a socket must end when its browser is gone. TCP takes a quarter of an hour to notice,
// and behind a proxy it never does. A browser answers the pings of RFC 6455 without the page's scripts, so hidden and throttled
// tabs and pages of any version answer.
const (
	pingEvery  = 5 * time.Second
	pongWithin = 10 * time.Second

	// A ping stands behind the frames before it. They get the time that they need on a slow line.
	slowestLine = 8 << 10 // bytes a second
	mostBacklog = 40 * time.Second
)

var errNoPong = errors.New("the browser has not answered a ping in time")

// pingUntilSilent returns when a ping gets no answer, or when ctx ends. It takes the count of bytes that were written from written.
func pingUntilSilent(ctx context.Context, ping func(context.Context) error, written *atomic.Int64) error {
	for pause(ctx, pingEvery) {
		backlog := min(time.Duration(written.Swap(0))*time.Second/slowestLine, mostBacklog)
		if !answered(ctx, ping, pongWithin+backlog) {
			return errNoPong
		}
	}
	return context.Cause(ctx)
}

// answered repeats a ping that fails early: the library gives up on one that waits 5 s for a long frame to leave.
func answered(ctx context.Context, ping func(context.Context) error, within time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	for ping(ctx) != nil {
		if !pause(ctx, 100*time.Millisecond) {
			return false
		}
	}
	return true
}
