package world

import (
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/watch"
	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// clientStall stops the program above a client's machines, while these run on. What it has decided meanwhile, it does
// when the stall ends: commands, reads, acknowledgements, and the next steps of uploads and posts. With an odd Arg
// operators stall too. The reader of such a client also stalls across a restore or a rollback.
const clientStall plan.FaultKind = "client-stall"

const (
	lateCall     plan.Mark = "call made after a stall"
	lateAck      plan.Mark = "events acknowledged after a stall"
	ackOfOldFeed plan.Mark = "events of the old cluster acknowledged after a restore"
	feedOutlives plan.Mark = "feed runs on while its cluster is replaced"
)

// stall is the state of a client's program that stalls.
type stall struct {
	until time.Duration
	calls []func()    // that wait for its end
	marks []chat.Mark // of the last messages that the reader has stored
}

// Stalls is the feature of programs that stall, and then go on with what they knew before.
func Stalls() Feature {
	spec := plan.FaultSpec{Kind: clientStall, Aim: aClient, ByHand: true, Mixed: true}
	return Feature{Name: "stalls", Mix: addStalls, Marks: []plan.Mark{lateCall, lateAck, ackOfOldFeed, feedOutlives},
		Faults: []FaultType{{spec, func(w *World, f plan.Fault) {
			until := min(w.now+time.Duration(f.For), time.Duration(w.Plan.Chaos))
			w.clientOf(f).stall.until = until
			if f.Arg%2 == 1 {
				w.people.operatorsStall = until
			}
		}}}}
}

// addStalls has most clients stall, in half of the plans and in all with a restore or a rollback.
func addStalls(p *plan.Plan, r *plan.Roll) {
	if r.UpTo(2) == 0 && !p.Has(plan.BackupRestore) && !p.Has(plan.ClusterRollback) {
		return
	}
	for i := range uint64(p.Clients + 1) {
		chaos := time.Duration(p.Chaos)
		f := plan.Fault{ID: 1<<27 + i, Kind: clientStall, At: plan.Span(r.Between(0, chaos*2/3)),
			For: plan.Span(chaos / time.Duration(2+r.LogUpTo(64))), Arg: bit(r.UpTo(4) == 0)}
		aClient(r, p, &f)
		p.Faults = append(p.Faults, f)
	}
}

// stalled is how long the client's program still stalls.
func (c *Client) stalled() time.Duration { return max(0, c.stall.until-c.World.now) }

// afterStall makes a call now, or when the stall ends. A crash or the end of the device drops it.
func (c *Client) afterStall(call func()) {
	switch {
	case c.stall.calls != nil:
		c.stall.calls = append(c.stall.calls, call)
	case c.stalled() > 0 && c.IsIdle():
		c.stall.calls = []func(){call}
		c.rest(c.stalled(), c.endStall)
	default:
		call()
	}
}

func (c *Client) endStall() {
	calls := c.stall.calls
	c.stall.calls = nil
	c.awake()
	if c.IsIdle() {
		c.World.Mark(lateCall, c.Name)
		for _, call := range calls {
			call()
		}
	}
	c.next()
}

// acknowledgeAfter has the reader acknowledge later what it has stored by now. Half of the readers do not say of which
// epoch that is.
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
		// only its epoch keeps it from counting for another feed
		if c.feed.starts != starts && !(outdated && knowsEpoch) {
			return
		}
		c.World.Mark(lateAck, c.Name)
		c.World.MarkIf(outdated, ackOfOldFeed, c.Name)
		c.World.say(tape.Client(c.Number), "ends a stall, and tells its feed that it has stored event %d of epoch %d",
			ack.N, epoch)
		c.feed.outdatedAck = outdated && knowsEpoch
		c.stepFeed(ack)
		c.feed.outdatedAck = false
	})
}

// judgeAck demands that the cluster is told only of events that the reader has stored.
func (c *Client) judgeAck(in *replica.Ack) {
	switch {
	case in.N > c.cursor:
		c.World.fail("feed", "c%d acknowledges event %d, and has stored only %d", c.Number, in.N, c.cursor)
	case c.feed.outdatedAck:
		c.World.fail("restore", "c%d tells the restored cluster what its reader has stored of the old one, "+
			"where the numbers meant other events", c.Number)
	}
}

// keepsFeed says that the client's feed runs on while the cluster is replaced.
func (c *Client) keepsFeed() bool {
	sameServers := len(c.streams) == len(c.World.Servers)
	staysConnected := c.stall.until > 0 && sameServers && c.follows()
	return staysConnected && c.member && c.Placed && c.watcher.Subscription(mainFeed).Granted
}

// beginWithFeed is begin for such a client. It takes a while to notice that the feed's connection is dead.
func (c *Client) beginWithFeed(away time.Duration) {
	watcher := c.watcher
	r := c.feedRoll()
	c.begin()
	c.watcher = watcher
	c.feed.watching = true
	c.World.Mark(feedOutlives, c.Name)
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
