package client

import (
	"sync/atomic"
	"testing"

	"parley/core/replica"
	"parley/core/session"
	"parley/realnet/wire"
)

// leaderReturned puts a client into the state after a long outage of a server, which its probe has just reached.
type leaderReturned struct{ server int }

func (e leaderReturned) happen(c *Client) {
	for range 10 { // the backoff reaches its maximum
		c.step(session.ServerDown{Server: e.server})
	}
	c.forwarding.leaderProbe = &trunk{key: trunkKey{Target: c.target(c.servers[e.server].address)},
		hello: &wire.ServerHello{}}
}

// Once the probe has reached the leader, followers no longer forward, so the client must follow the first redirect.
func TestReachedLeaderEndsItsBackoff(t *testing.T) {
	t.Parallel()
	const leader = 2
	cluster := newFakeCluster(t, 3)
	c := newTestClient(t, Config{Servers: cluster.addresses()})
	mustDo(t, c, send("one"))
	cluster.setLeader(leader)
	var redirects atomic.Int32
	cluster.setFault(func(server int, call *replica.Call) fakeFault {
		if server != leader && call.DSeq != 0 {
			redirects.Add(1)
		}
		return honest
	})
	c.owner.post(c, leaderReturned{leader})
	mustDo(t, c, send("two"))
	if n := redirects.Load(); n != 1 {
		t.Errorf("the client was redirected %d times, want 1", n)
	}
}
