package httpbase

import (
	"context"
	"time"
)

// These are the usual times for the pings of a WebSocket.
const (
	PingEvery  = 5 * time.Second
	PongWithin = 10 * time.Second
)

// PingAnswered repeats a ping that fails early: the library gives up on one that waits 5 s for a long frame to leave.
func PingAnswered(ctx context.Context, ping func(context.Context) error, within time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	for ping(ctx) != nil {
		if !Pause(ctx, 100*time.Millisecond) {
			return false
		}
	}
	return true
}

// Pause waits so long; false: ctx has ended.
func Pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
