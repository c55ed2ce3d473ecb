package client

import (
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/watch"
	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// ClientStall pauses a client's application while its session and watch machines keep running. When the stall ends, the
// application performs the actions that it had decided on: commands, reads, acknowledgements, and the next steps of
// uploads and posts. If Arg is odd, operators stall too. The client's feed reader also stalls across a restore or a
// rollback.
const ClientStall plan.FaultKind = "client-stall"

// Coverage points of stalled clients.
const (
	CallAfterStall      plan.Mark = "call made after a stall"
	AckAfterStall       plan.Mark = "events acknowledged after a stall"
	AckOfOldFeed        plan.Mark = "events of the old cluster acknowledged after a restore"
	FeedOutlivesCluster plan.Mark = "feed runs on while its cluster is replaced"
)

// stall is the state of a stalled client application.
type stall struct {
	until time.Duration
	calls []func()    // calls that are waiting for the stall to end
	marks []chat.Mark // delivery marks of the last messages that the reader stored
}

// remainingStall returns the remaining duration of the client's stall.
func (c *Client) remainingStall() time.Duration { return max(0, c.stall.until-c.Cluster.Now()) }

// afterStall makes a call now, or when the stall ends. The call is dropped if the client crashes or is signed out
// first.
func (c *Client) afterStall(call func()) {
	switch {
	case c.stall.calls != nil:
		c.stall.calls = append(c.stall.calls, call)
	case c.remainingStall() > 0 && c.IsIdle():
		c.stall.calls = []func(){call}
		c.pauseThen(c.remainingStall(), c.endStall)
	default:
		call()
	}
}

func (c *Client) endStall() {
	calls := c.stall.calls
	c.stall.calls = nil
	c.syncSessionState()
	if c.IsIdle() {
		c.Cluster.Mark(CallAfterStall, c.Name)
		for _, call := range calls {
			call()
		}
	}
	c.next()
}

// acknowledgeAfter makes the reader acknowledge its current cursor after a delay. Half of the time, the acknowledgement
// omits the epoch.
func (c *Client) acknowledgeAfter(d time.Duration) {
	ack := watch.Ack{Feed: mainFeed, N: c.cursor, Marks: slices.Clone(c.stall.marks)}
	epoch := c.seen.Epoch
	starts := c.feed.starts
	knowsEpoch := c.feedRoll().UpTo(2) == 0 && epoch != 0
	if knowsEpoch {
		ack.Epoch = epoch
	}
	c.Later(d, "late-ack", func() {
		outdated := c.Placed && c.seen.Epoch != epoch
		// Once the feed has restarted, only an old epoch keeps the acknowledgement from applying to the new feed.
		if c.feed.starts != starts && !(outdated && knowsEpoch) {
			return
		}
		c.Cluster.Mark(AckAfterStall, c.Name)
		c.Cluster.MarkIf(outdated, AckOfOldFeed, c.Name)
		c.Cluster.Say(tape.Client(c.Number), "ends a stall, and tells its feed that it has stored event %d of epoch %d",
			ack.N, epoch)
		c.feed.outdatedAck = outdated && knowsEpoch
		c.stepFeed(ack)
		c.feed.outdatedAck = false
	})
}

// checkAck fails the run if the client acknowledges events that its reader has not stored.
func (c *Client) checkAck(in *replica.Ack) {
	switch {
	case in.N > c.cursor:
		c.Cluster.Fail("feed", "c%d acknowledged event %d, but has stored only up to event %d", c.Number, in.N, c.cursor)
	case c.feed.outdatedAck:
		c.Cluster.Fail("restore",
			"c%d sent the restored cluster a cursor from the old cluster, where those numbers meant different events",
			c.Number)
	}
}

// keepsFeed reports whether the client's feed keeps running while the cluster is replaced.
func (c *Client) keepsFeed() bool {
	sameServers := len(c.streams) == len(c.Cluster.Servers)
	staysConnected := c.stall.until > 0 && sameServers && c.follows()
	return staysConnected && c.member && c.Placed && c.watcher.Subscription(mainFeed).Granted
}

// beginWithFeed restarts the client after its cluster was replaced, but keeps its running event feed, which only later
// notices that its connection is dead.
func (c *Client) beginWithFeed(away time.Duration) {
	watcher := c.watcher
	r := c.feedRoll()
	c.begin()
	c.watcher = watcher
	c.feed.watching = true
	c.Cluster.Mark(FeedOutlivesCluster, c.Name)
	at := watcher.Subscription(mainFeed)
	c.Later(away+r.Between(0, 700*time.Millisecond), "back", func() {
		if c.watcher.Subscription(mainFeed) == at {
			c.stepFeed(watch.ServerDown{Server: at.Server})
		}
	})
	for range 4 {
		c.acknowledgeAfter(away + r.Between(0, 2*time.Second))
	}
}

// StallClient pauses a client's application for the duration of f. If f.Arg is odd, operators stall too.
func (pool *Pool) StallClient(f plan.Fault) {
	until := min(pool.Now()+time.Duration(f.For), time.Duration(pool.Plan.Chaos))
	pool.ClientOf(f).stall.until = until
	if f.Arg%2 == 1 {
		pool.userState.operatorsStalledUntil = until
	}
}
