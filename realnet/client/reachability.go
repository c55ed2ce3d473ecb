package client

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"parley/core/replica"
	"parley/core/session"
	"parley/realnet/internal/transport"
	"parley/realnet/trust"
)

// Unreachable identifies a server that the client can't connect to, and the reason.
type Unreachable struct {
	Server string
	Err    error
}

// unreachable lists the client's servers with their connection errors, or returns nil if any server, including a spare,
// may still be reachable. Errors are looked up by address, because a server's slot passes to a spare when its link
// fails.
func (c *Client) unreachable() (list []Unreachable) {
	hasJustAnswered := errors.Is(c.trouble, errRedirected)
	if hasJustAnswered || slices.ContainsFunc(c.spare, func(a string) bool { return c.reach.failed[a] == nil }) {
		return nil
	}
	for _, s := range c.servers {
		err := c.reach.failed[s.address]
		if err == nil {
			return nil
		}
		list = append(list, Unreachable{s.address, err})
	}
	return list
}

// LeaderError means that the cluster has a leader, but this client can't reach the address that the other servers
// report for it.
type LeaderError Unreachable

func (e *LeaderError) Error() string {
	return fmt.Sprintf("the leader cannot be reached from here: %v", e.Err)
}
func (e *LeaderError) Unwrap() error { return e.Err }

// ErrTooStale means that a server has been without a majority for too long to serve stale reads.
var ErrTooStale = errors.New("the server's data may be too old")

// answered records whether a reply rejected a stale read. That is the only E_UNAVAILABLE response that includes a
// reason.
func (r *reach) answered(reply *replica.Reply) {
	r.staleReadErr = nil
	if reply.Code == string(replica.Unavailable) && reply.Why != "" {
		r.staleReadErr = fmt.Errorf("%w: %s", ErrTooStale, reply.Why)
	}
}

// reach tracks connection failures, to distinguish a cluster outage from a problem that affects only this client.
type reach struct {
	failed       map[string]error // connection errors by server address
	leader       string           // leader address from the last response; cleared when a connection is lost
	staleReadErr error            // set if the last response rejected a stale read
}

func (r *reach) lost(address string, why error) {
	if r.failed == nil {
		r.failed = map[string]error{}
	}
	// The lost server may be the leader or the server that reported it, so the leader address may never be refreshed.
	if r.failed[address] == nil {
		r.leader = ""
	}
	r.failed[address] = why
}

// obstacle returns an error that keeps this client from using a cluster that may be healthy, or nil if none is known.
func (r *reach) obstacle() error {
	if err := r.failed[r.leader]; err != nil {
		return &LeaderError{r.leader, err}
	}
	for _, address := range slices.Sorted(maps.Keys(r.failed)) {
		if err := r.failed[address]; errors.As(err, new(*trust.TLSError)) || errors.Is(err, ErrOlderEpoch) {
			return err
		}
	}
	return r.staleReadErr
}

// cause returns the underlying error to report alongside code for a request that the cluster didn't decide.
func (c *Client) cause(code string) error {
	switch code {
	case "", string(replica.Unavailable), string(replica.NotLeader), string(session.Timeout):
		if err := c.reach.obstacle(); err != nil {
			return err
		}
	}
	return c.trouble
}

// askAgain reports whether a status request should be retried, and waits briefly if so. It retries when no server
// responded, at least one timed out, and ctx has enough time left. The next connection to that server has a longer
// deadline.
func askAgain(ctx context.Context, list ...ServerStatus) bool {
	end, _ := ctx.Deadline()
	if time.Until(end) < transport.MaxBackoff ||
		slices.ContainsFunc(list, func(s ServerStatus) bool { return s.Err == nil }) ||
		!slices.ContainsFunc(list, func(s ServerStatus) bool { return transport.IsTimeout(s.Err) }) {
		return false
	}
	select {
	case <-time.After(2 * transport.MinBackoff):
		return true
	case <-ctx.Done():
		return false
	}
}
