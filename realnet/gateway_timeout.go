package realnet

import (
	"context"
	"time"
)

const (
	longestRequest = time.Minute // upper limit of WithClusterTimeout, even in a healthy cluster
	// readinessRecheck is the interval at which a slow request checks that the server still reaches a majority. It is
	// also roughly how long Ready takes without one.
	readinessRecheck = time.Second
)

type (
	retryDeadlineKey struct{}
	timeoutKey       struct{} // context key for the timeout passed to WithClusterTimeout
)

// WithClusterTimeout returns a context for a request that waits for a leader or a rate limit for at most timeout. The
// context lasts longer while this server reaches a majority: failing a write that a slow cluster is about to commit
// would make its sender retry it. While a restarted server delays the election, the timeout doesn't run.
func (g *Gateway) WithClusterTimeout(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	return extendWhile(context.WithValue(ctx, timeoutKey{}, timeout), timeout, func(ctx context.Context) bool {
		return g.Ready(ctx) || g.WaitedForRestart(timeout)
	})
}

// WaitedForRestart reports whether, within the given time, a restarted server has delayed an election to wait for a
// silent peer.
func (g *Gateway) WaitedForRestart(within time.Duration) bool {
	return g.server.timeoutLeftAfterRestartWait(within) >= 0
}

// extendWhile returns a context that expires after timeout, but is extended for as long as ready returns true, up to
// longestRequest.
func extendWhile(
	ctx context.Context, timeout time.Duration, ready func(context.Context) bool,
) (context.Context, context.CancelFunc) {
	deadline := time.Now().Add(timeout)
	ctx, cancel := context.WithTimeout(context.WithValue(ctx, retryDeadlineKey{}, deadline), longestRequest)
	check := time.AfterFunc(timeout-readinessRecheck, func() {
		defer cancel()
		for ctx.Err() == nil && ready(ctx) {
			rest(ctx, readinessRecheck)
		}
		rest(ctx, time.Until(deadline))
	})
	return ctx, func() {
		check.Stop()
		cancel()
	}
}

// retryDeadline returns the time after which a request that was not applied is no longer retried.
func (s *Server) retryDeadline(ctx context.Context) (deadline time.Time, ok bool) {
	if deadline, ok = ctx.Value(retryDeadlineKey{}).(time.Time); !ok {
		return ctx.Deadline()
	}
	if timeout, isSet := ctx.Value(timeoutKey{}).(time.Duration); isSet {
		return time.Now().Add(max(time.Until(deadline), s.timeoutLeftAfterRestartWait(timeout))), true
	}
	return deadline, true
}
