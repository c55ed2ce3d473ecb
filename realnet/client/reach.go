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

// Unreachable is a server that no connection can be made to, and why.
type Unreachable struct {
	Server string
	Err    error
}

// unreachable returns the servers in all places, if neither they nor the spare servers can be reached.
// Errors are looked up by address, because a place passes to a spare server when its link fails.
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

// LeaderError says that the cluster has a leader, and that this client cannot reach the address which the
// others give for it.
type LeaderError Unreachable

func (e *LeaderError) Error() string {
	return fmt.Sprintf("the leader cannot be reached from here: %v", e.Err)
}
func (e *LeaderError) Unwrap() error { return e.Err }

// ErrCutOff says that a server has been without a majority for too long to answer stale reads.
var ErrCutOff = errors.New("the server's data may be too old")

// answered notes a reply. Only the refusal of a stale read gives a reason for E_UNAVAILABLE.
func (r *reach) answered(reply *replica.Reply) {
	r.cutOff = nil
	if reply.Code == string(replica.Unavailable) && reply.Why != "" {
		r.cutOff = fmt.Errorf("%w: %s", ErrCutOff, reply.Why)
	}
}

// reach tells an outage of the cluster from trouble that only this client has.
type reach struct {
	failed map[string]error // why there is no connection, by address
	leader string           // the address that the last answer named, if no connection has been lost since
	cutOff error            // the last answer, if it has refused a stale read
}

func (r *reach) lost(address string, why error) {
	if r.failed == nil {
		r.failed = map[string]error{}
	}
	if r.failed[address] == nil { // it may be the leader, or who named it: then nobody will name it again
		r.leader = ""
	}
	r.failed[address] = why
}

// obstacle is what keeps this client from a cluster that may be well; nil: nothing is known to.
func (r *reach) obstacle() error {
	if err := r.failed[r.leader]; err != nil {
		return &LeaderError{r.leader, err}
	}
	for _, address := range slices.Sorted(maps.Keys(r.failed)) {
		if err := r.failed[address]; errors.As(err, new(*trust.TLSError)) || errors.Is(err, ErrOlderEpoch) {
			return err
		}
	}
	return r.cutOff
}

// cause goes with the code of a request that got no decision.
func (c *Client) cause(code string) error {
	switch code {
	case "", string(replica.Unavailable), string(replica.NotLeader), string(session.Timeout):
		if err := c.reach.obstacle(); err != nil {
			return err
		}
	}
	return c.trouble
}

// askAgain waits a moment and says yes if no server has answered, one of them was too slow, and the caller has given
// more time. The next connection to that server has a longer deadline.
func askAgain(ctx context.Context, list ...ServerStatus) bool {
	end, _ := ctx.Deadline()
	if time.Until(end) < transport.MaxBackoff ||
		slices.ContainsFunc(list, func(s ServerStatus) bool { return s.Err == nil }) ||
		!slices.ContainsFunc(list, func(s ServerStatus) bool { return transport.TimedOut(s.Err) }) {
		return false
	}
	select {
	case <-time.After(2 * transport.MinBackoff):
		return true
	case <-ctx.Done():
		return false
	}
}
