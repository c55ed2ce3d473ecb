package client

import (
	"sync/atomic"
	"testing"

	"parley/core/replica"
	"parley/core/session"
	"parley/internal/testing/tier"
	"parley/realnet/wire"
)

// hang has a server keep its connections, answer no call and push no event to the feeds that it has.
func (c *fakeCluster) hang(server int) {
	c.setFault(func(s int, _ *replica.Call) fakeFault {
		if s == server {
			return silent
		}
		return honest
	})
	c.mu.Lock()
	defer c.mu.Unlock()
	c.feeds = nil
}

// A feed leaves a server that hangs, also if the client was given no other address. Its connection is alive, so
// keepalive is no help.
func TestFeedLeavesSilentServer(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	cluster := newFakeCluster(t, 3)
	var feeds []*Feed
	for _, given := range []int{1, 3} {
		feeds = append(feeds,
			mustWatch(t, newTestClient(t, Config{Servers: cluster.addresses()[:given], Device: session.DeviceID{0, 1}}),
				WatchFrom{}))
	}
	cluster.hang(0)
	cluster.say("1", "2")
	for _, f := range feeds {
		wantEvents(t, f, 1, 2)
		if lost, back := <-f.client.Events(), <-f.client.Events(); lost.Kind != ServerLost || back.Kind != ServerBack {
			t.Errorf("people are told %+v, and then %+v", lost, back)
		}
	}
}

// A client that was given one address takes its feed to another member when that server declines it, as
// with a full disk.
func TestFeedLeavesServerThatDeclinesIt(t *testing.T) {
	t.Parallel()
	cluster := newFakeCluster(t, 3)
	f := mustWatch(t, newTestClient(t, Config{Servers: cluster.addresses()[:1]}), WatchFrom{})
	cluster.setLeader(1)
	cluster.servers[0].full.Store(true)
	cluster.closeFeeds(replica.Resume, "")
	cluster.say("1", "2")
	wantEvents(t, f, 1, 2)
}

// A feed stays while no other server does better, and all feeds on a connection share one probe.
func TestFeedStaysIfAllAreSilent(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	cluster := newFakeCluster(t, 3)
	pool := NewPool(1, 0)
	t.Cleanup(func() {
		pool.Close()
		if len(pool.owners[0].trunks) > 0 {
			t.Error("a trunk outlives its owner")
		}
	})
	var closed atomic.Int32
	probed := make(chan int, 1000)
	cluster.setFault(func(server int, _ *replica.Call) fakeFault {
		probed <- server
		return silent
	})
	var feeds []*Feed
	for i := range byte(20) {
		feeds = append(feeds, mustWatch(t,
			newTestClient(t, Config{Servers: cluster.addresses(), Device: session.DeviceID{0, 1, i}, Pool: pool,
				Record: func(o Observation) {
					if o.Kind == FeedClosed {
						closed.Add(1)
					}
				}}), WatchFrom{}))
	}
	a := <-probed
	b := <-probed
	c := <-probed
	if a == b || a == c || b == c {
		t.Errorf("probes went to the servers %d, %d and %d", a, b, c)
	}
	cluster.say("1")
	for _, f := range feeds {
		wantEvents(t, f, 1, 1)
	}
	if closed.Load() != 0 || len(probed) != 0 {
		t.Errorf("%d feeds moved, %d more probes", closed.Load(), len(probed))
	}
}

// The prober learns of bytes, not only of whole frames.
func TestTrunkCountsBytes(t *testing.T) {
	c := newTestClient(t, Config{Servers: newFakeCluster(t, 1).addresses()})
	mustWatch(t, c, WatchFrom{})
	if inspect(c, func(c *Client) uint64 { return c.servers[0].link.trunk.received.Bytes() }) == 0 {
		t.Error("no byte was counted")
	}
}

// A new feed does not ask a server first that has left the client's request without an answer.
func TestNewFeedAvoidsSilentServer(t *testing.T) {
	cluster := newFakeCluster(t, 3)
	c := newTestClient(t, Config{Servers: cluster.addresses(), Device: session.DeviceID{1}})
	got := inspect(c, func(c *Client) [2]int {
		before := c.feedServer()
		_ = c.useLink(1).call(1, &replica.Call{Query: replica.Whoami{}}, &wire.Secrets{})
		return [2]int{before, c.feedServer()}
	})
	if got != [2]int{1, 0} {
		t.Errorf("the feed asks server %d, and with a call open there server %d", got[0], got[1])
	}
}
