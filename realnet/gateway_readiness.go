package realnet

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"parley/core/raft"
	"parley/realnet/wire"
)

// reachCheck is the state of the readiness check (Gateway.CheckPeerLinks) that waits until a restarted server is linked
// with every running voter.
type reachCheck struct {
	hasPassed atomic.Bool
	// queryMu allows only one query of the other servers at a time, because any client can trigger the check.
	queryMu  sync.Mutex
	failures int // consecutive queries without any response; guarded by queryMu
}

// peerStatusTimeout is the initial timeout of fetchPeerStatuses. It doubles after each failed attempt, up to three
// times.
const peerStatusTimeout = 2 * time.Second

// CheckPeerLinks returns nil once this server has had links in both directions with every running voter. When a server
// restarts at a new IP address, its peers reach it at different times because they cache DNS results.
//
// After its first success it always returns nil. A link that fails later concerns only two servers, and must not take a
// healthy majority out of service.
func (g *Gateway) CheckPeerLinks(ctx context.Context) error {
	check := &g.server.reach
	if check.hasPassed.Load() {
		return nil
	}
	linked, unlinked := g.server.splitVotersByLink()
	if len(unlinked) > 0 {
		if !check.queryMu.TryLock() {
			return errors.New("the server is checking which other servers are running")
		}
		defer check.queryMu.Unlock()
		witnesses, err := g.fetchPeerStatuses(ctx, linked, peerStatusTimeout<<min(check.failures, 3))
		if err != nil {
			if len(linked) > 0 {
				check.failures++
			}
			return err
		}
		check.failures = 0
		if awaited := votersToAwait(unlinked, witnesses); len(awaited) > 0 {
			return fmt.Errorf("the server is not yet connected to %s in both directions", joinIDs(awaited))
		}
	}
	check.hasPassed.Store(true)
	return nil
}

// splitVotersByLink groups the other voters by whether they are directly connected in both directions.
func (s *Server) splitVotersByLink() (linked, unlinked []raft.ID) {
	members := s.roster.now()
	for _, m := range members.Servers {
		switch p := s.roster.peer(m.ID); {
		case p == nil || !members.Votes(m.ID):
		case p.main.directLink() != nil && p.hasDirectLinkToUs():
			linked = append(linked, m.ID)
		default:
			unlinked = append(unlinked, m.ID)
		}
	}
	return linked, unlinked
}

// fetchPeerStatuses requests the status of the given servers in parallel and returns the responses. It fails if there
// are none.
func (g *Gateway) fetchPeerStatuses(
	ctx context.Context, ids []raft.ID, timeout time.Duration,
) ([]*wire.StatusReply, error) {
	ctx, stop := context.WithTimeout(g.server.onHost(ctx), timeout)
	defer stop()
	keys := g.Keys()
	var mu sync.Mutex
	var reports []*wire.StatusReply
	var asking sync.WaitGroup
	for _, id := range ids {
		asking.Go(func() {
			if r, err := keys.AskStatus(ctx, g.server.roster.address(id)); err == nil {
				mu.Lock()
				defer mu.Unlock()
				reports = append(reports, r)
			}
		})
	}
	asking.Wait()
	if len(reports) == 0 {
		return nil, errors.New("no other server has responded yet")
	}
	return reports, nil
}

// votersToAwait returns the unlinked voters that this server must still connect to before the next server may stop.
// witnesses are the status reports of the voters that it is already linked with.
//
// A voter counts as running if a witness is linked with it in both directions. A voter that is down or isolated
// doesn't block the restart.
func votersToAwait(unlinked []raft.ID, witnesses []*wire.StatusReply) []raft.ID {
	running := map[raft.ID]bool{}
	for _, witness := range witnesses {
		for _, m := range witness.GetMembers() {
			if m.GetLinked() && m.GetLinkError() == "" {
				running[raft.ID(m.GetId())] = true
			}
		}
	}
	return slices.DeleteFunc(slices.Clone(unlinked), func(id raft.ID) bool { return !running[id] })
}

// joinIDs lists servers for a sentence, as in "n1, n2 and n4".
func joinIDs(ids []raft.ID) string {
	names := make([]string, len(ids))
	for i, id := range ids {
		names[i] = id.String()
	}
	if last := len(names) - 1; last > 0 {
		return strings.Join(names[:last], ", ") + " and " + names[last]
	}
	return strings.Join(names, "")
}

const (
	maxRequestTime = time.Minute // upper limit of WithClusterTimeout, even in a healthy cluster
	// readinessCheckInterval is the interval at which a slow request checks that the server still reaches a majority.
	// It is also roughly how long Ready takes without one.
	readinessCheckInterval = time.Second
)

type (
	retryDeadlineKey struct{}
	timeoutKey       struct{} // context key for the timeout passed to WithClusterTimeout
)

// WithClusterTimeout returns a context for a request that waits for a leader or a rate limit for at most timeout. The
// context lasts longer while this server reaches a majority: failing a write that a slow cluster is about to commit
// would make its sender retry it. While a restarted server delays the election, the timeout doesn't run.
func (g *Gateway) WithClusterTimeout(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	return withExtendableTimeout(context.WithValue(ctx, timeoutKey{}, timeout), timeout, func(ctx context.Context) bool {
		return g.Ready(ctx) || g.WaitedForRestart(timeout)
	})
}

// WaitedForRestart reports whether, within the given time, a restarted server has delayed an election to wait for a
// silent peer.
func (g *Gateway) WaitedForRestart(within time.Duration) bool {
	return g.server.timeoutLeftAfterRestartWait(within) >= 0
}

// withExtendableTimeout returns a context that expires after timeout, but is extended for as long as ready returns
// true, up to maxRequestTime.
func withExtendableTimeout(
	ctx context.Context, timeout time.Duration, ready func(context.Context) bool,
) (context.Context, context.CancelFunc) {
	deadline := time.Now().Add(timeout)
	ctx, cancel := context.WithTimeout(context.WithValue(ctx, retryDeadlineKey{}, deadline), maxRequestTime)
	check := time.AfterFunc(timeout-readinessCheckInterval, func() {
		defer cancel()
		for ctx.Err() == nil && ready(ctx) {
			rest(ctx, readinessCheckInterval)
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
