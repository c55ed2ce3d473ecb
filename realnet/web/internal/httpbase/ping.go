package httpbase

import (
	"context"
	"time"
)

// These are the default ping interval and pong timeout of a WebSocket.
const (
	PingEvery   = 5 * time.Second
	PongTimeout = 10 * time.Second
)

// PingAnswered reports whether a ping gets a pong within the timeout. It retries a ping that fails early, because the
// WebSocket library abandons a ping that has waited 5 s behind a large frame.
func PingAnswered(ctx context.Context, ping func(context.Context) error, within time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	for ping(ctx) != nil {
		if !Sleep(ctx, 100*time.Millisecond) {
			return false
		}
	}
	return true
}

// Sleep waits for d. It returns false if ctx is done first.
func Sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
