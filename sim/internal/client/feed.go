package client

import (
	"fmt"
	"time"

	"parley/core/chat"
	"parley/core/feed"
	"parley/core/replica"
	"parley/core/session"
	"parley/core/watch"
	lin "parley/linearizability"
	"parley/linearizability/transcribe"
	"parley/sim/internal/cluster"
	"parley/sim/internal/coverage"
	"parley/sim/internal/describe"
	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// A client's feed is driven by the production state machine in package watch. This file performs that machine's I/O,
// simulates a reader that stores and acknowledges events, and checks both.

// mainFeed is the ID of the client's main feed in the watch machine.
const mainFeed = 1

// feedState is the state of a client's feed during one incarnation.
type feedState struct {
	watching bool        // the reader has started the feed, or is about to
	ended    bool        // the cluster ended the feed, and only a sign-in restarts it
	marks    []chat.Mark // delivery marks that have not been acknowledged yet
	acking   bool        // the reader is about to acknowledge
	starts   int         // the number of times that the reader has started the feed

	outdatedAck bool // the reader is currently acknowledging events from before a restore

	lastAttach replica.Attach // the most recent attach request
	stream     *stream        // the connection that carried lastAttach; nil once that subscription has ended
	sub        uint64         // the subscription's number in the history; 0 until it is granted
	tickAt     time.Duration
}

// newWatcher creates the watch machine for a new incarnation of the client.
func (c *Client) newWatcher() {
	follows := c.follows() || (c.mayContinueAfterRestore() && c.Cluster.Plan.IsSetUpFor(ClientStall))
	cfg := watch.Config{Servers: len(c.Cluster.Servers), FollowRestore: follows,
		Session: func() *session.Client { return c.machine }}
	// Plans without DrainEvery keep their original server order.
	cfg.Backwards = c.Number%2 == 1 && c.Cluster.Plan.Knobs.DrainEvery != 0
	if c.seen.Epoch == c.box.Pos.Epoch {
		cfg.LastFed = c.feedAnchor
	}
	c.watcher = watch.New(cfg)
	c.feed = feedState{ended: c.feed.ended}
}

func (c *Client) feedRoll() *plan.Roll {
	c.draws.attach++
	return c.Roll("attach", c.draws.attach)
}

// startFeed starts the feed from the reader's stored cursor, after a short delay.
func (c *Client) startFeed() {
	f := &c.feed
	if !c.up || f.ended || f.watching || !c.member {
		return
	}
	f.watching = true
	r := c.feedRoll()
	c.Later(r.Between(10*time.Millisecond, 150*time.Millisecond)+c.remainingStall(), "attach", func() {
		if f.watching = c.member; !f.watching {
			return
		}
		from := watch.From{Cursor: !c.Placed, After: c.cursor, Epoch: c.seen.Epoch, Rooms: c.knowsRooms(),
			Reads: c.knowsRooms()}
		// Some readers don't pass the anchor, a log checksum that detects rollbacks, and rely on the watch machine's
		// own copy.
		if c.feedAnchor != c.watcher.LastAnchor() || r.UpTo(2) == 0 {
			from.Anchor = c.feedAnchor
		}
		if c.knowsThreads() {
			from.Level = chat.NewestLevel
			from.Live = true
		}
		f.starts++
		c.stepFeed(watch.Start{Feed: mainFeed, From: from, Server: r.UpTo(len(c.streams))})
	})
}

// stepFeed steps the watch machine and performs its output. It never has to skip a server, because a run has no servers
// from an older epoch.
func (c *Client) stepFeed(in watch.Input) {
	f := &c.feed
	life := c.life
	var out watch.Output
	c.watcher.Step(c.clock.Local(c.Cluster.Now()), in, &out)
	for _, d := range out.Detaches {
		c.stream(int(d.Conn)).detach(d.Sub)
	}
	for i := range out.Notes {
		c.handleFeedNote(&out.Notes[i])
	}
	if c.life != life { // the reader abandoned its device during the step
		return
	}
	for _, a := range out.Attaches {
		c.sendAttach(a)
	}
	for _, a := range out.Acks {
		c.sendAck(a)
	}
	if out.Read {
		c.AskQuery(replica.Whoami{}, nil)
	}
	if at := c.watcher.Deadline(); at != f.tickAt && at != session.Never {
		f.tickAt = at
		c.Later(c.clock.When(at, c.Cluster.Now()), "feed-tick", func() {
			if f.tickAt == at {
				f.tickAt = cluster.NoTick
				c.stepFeed(watch.Tick{})
			}
		})
	}
}

func (t *stream) detach(sub uint64) {
	t.toServer(func() replica.Input { return replica.Detach{Conn: t.id, Sub: sub} })
}

// sendAttach sends an attach request. It also simulates the Go client's probes, which usually detect an unresponsive
// server before the watch machine times out.
func (c *Client) sendAttach(in replica.Attach) {
	f := &c.feed
	t := c.stream(int(in.Conn))
	in.Conn = t.id
	in.Device = c.dev.id
	in.Token = c.dev.token
	f.lastAttach = in
	f.stream = t
	c.Cluster.Say(tape.Client(c.Number), "attaches to n%d after %d", t.server.ID, in.After)
	t.toServer(func() replica.Input { return in })
	c.Later(3*time.Second, "probe", func() {
		if f.isCurrent(t, in.Sub) && f.sub == 0 && c.feedRoll().UpTo(4) > 0 {
			c.failOver()
		}
	})
}

func (c *Client) sendAck(in replica.Ack) {
	c.checkAck(&in)
	t := c.stream(int(in.Conn))
	in.Conn = t.id
	c.Cluster.Say(tape.Client(c.Number), "acknowledges up to %d", in.N)
	t.toServer(func() replica.Input { return in })
}

func (f *feedState) isCurrent(t *stream, sub uint64) bool {
	return t == f.stream && sub == f.lastAttach.Sub
}

// failOver treats the feed's server as unresponsive and moves the feed to a random server.
func (c *Client) failOver() { c.FailOverTo(c.feedRoll().UpTo(len(c.streams))) }

// FailOverTo moves the feed to the server with index place.
func (c *Client) FailOverTo(place int) {
	t := c.feed.stream
	t.detach(c.feed.lastAttach.Sub)
	c.stepFeed(watch.Failover{From: t.place, To: place})
}

// MoveFeed either makes the feed fail over, or closes and restarts it.
func (c *Client) MoveFeed() {
	switch {
	case c.feed.sub == 0:
	case c.feedRoll().UpTo(2) == 0:
		c.failOver()
	default:
		c.stepFeed(watch.Stop{Feed: mainFeed})
		c.endFeed("moved")
		c.startFeed()
	}
}

func (c *Client) attached(t *stream, a replica.Attached) {
	if a.Sub == forgedSub {
		c.Cluster.Fail("claims",
			"n%d opened a feed for c%d, although the client sent a nonexistent cursor or position, or no valid device token",
			t.server.ID, c.Number)
	}
	c.secondAttached(t, a)
	c.stepFeed(watch.Attached(a))
}

// pushed handles a pushed event. It is stricter than the watch machine, which silently drops duplicate events.
func (c *Client) pushed(t *stream, p replica.Push) {
	c.secondPushed(t, p)
	current := c.feed.isCurrent(t, p.Sub)
	needsRooms := p.Room != "" || !p.IsEvent() || p.Event.Kind > chat.CatchUpEvent
	if current && !c.knowsRooms() && needsRooms {
		c.Cluster.Fail("feed",
			"c%d opened its feed as an older release, but received something that this release cannot read\nit is %s",
			c.Number, describe.Push(&p))
	}
	if current && p.IsEvent() {
		c.recordPush(t, &p)
		if err := takeWithoutDuplicates(&feed.Reader{Cursor: c.cursor}, p.Event.N); err != nil {
			c.Cluster.Fail("feed", "c%d: %v", c.Number, err)
		}
	}
	c.stepFeed(watch.Push(p))
}

func (c *Client) closed(t *stream, e replica.Closing) {
	if c.second.stream == t && e.Sub == c.second.sub {
		c.second = secondFeed{}
	}
	if e.WentBack && c.feed.isCurrent(t, e.Sub) {
		c.checkRollbackNotice(t.server, c.feed.lastAttach.Anchor)
	}
	c.stepFeed(watch.Closing(e))
}

func (c *Client) handleFeedNote(n *watch.Note) {
	switch n.Kind {
	case watch.Began, watch.Resumed:
		c.handleFeedGranted(n)
	case watch.Delivered:
		if n.Push.IsEvent() {
			c.storeEvent(&n.Push, n.Anchor)
		}
	case watch.Left:
		c.endSubscription(n.Why)
	case watch.Ended:
		if n.Gap != nil {
			c.handleFeedGap(n.Gap)
		} else {
			c.handleFeedEnded(n.Closing)
		}
	}
}

func (c *Client) handleFeedGranted(n *watch.Note) {
	cl := c.Cluster
	a := n.Attached
	s := c.Cluster.Servers[n.Server]
	cl.MarkIf(c.fedBy >= 0 && c.fedBy != n.Server, coverage.FeedElsewhere, c.Name)
	c.fedBy = n.Server
	if c.Placed && a.Pos.Epoch != c.seen.Epoch {
		c.feedEnteredNewEpoch()
	}
	c.checkGrant(s, a)
	if !c.Placed {
		c.Placed = true
		c.cursor = a.After
		c.seen = session.Pos{Epoch: a.Pos.Epoch}
	}
	if a.After != c.cursor {
		cl.Fail("feed", "c%d requested the events after %d, but its feed started after %d", c.Number, c.cursor, a.After)
	}
	c.feedAnchor = n.Anchor
	cl.Checks.CheckDeviceOwner(c.dev.id, a.UID, "attached")
	cl.Checks.FeedBegins(c.dev.id, a.After)
	cl.Say(tape.Client(c.Number), "is attached to n%d after %d", s.ID, a.After)
	c.feed.sub = cl.History.Sub(describe.Device(c.dev.id), a.After)
	cl.Stats.Attached++
}

// storeEvent simulates the application storing a feed event, together with its cursor and the log checksum that detects
// rollbacks (the anchor). It acknowledges the event a little later.
func (c *Client) storeEvent(p *replica.Push, anchor session.Anchor) {
	f := &c.feed
	c.Cluster.Checks.CheckDeviceOwner(c.dev.id, p.Event.Account, "event")
	c.Cluster.Checks.EventDelivered(c.dev.id, p)
	c.Cluster.Checks.ClientLearnedEntry(raftIndex(p.Event.Index))
	c.cursor = p.Event.N
	c.feedAnchor = anchor
	c.seen = session.Pos{Epoch: p.Pos.Epoch, Index: uint64(p.Pos.Index)}
	c.Cluster.Stats.Pushed++
	c.steps++
	c.Cluster.Mark(coverage.EventUnacked, c.Name)
	c.Cluster.History.Push(f.sub, p)
	// Reattaching at this cursor also acknowledges it, so the history records the ack now.
	c.Cluster.History.Ack(f.sub, c.cursor)
	switch transcribe.PushKind(p) {
	case lin.PushRoomCatchUp:
		c.Missed = p.Event
	case lin.PushUpgrade:
		c.Cluster.Mark(coverage.RoomOnOldDevice, c.Name)
	case lin.PushMessage:
		c.rememberConversation(p.Members)
		f.marks = append(f.marks, chat.Mark{Conversation: p.Message.Conversation, Seq: p.Message.Seq})
		c.stall.marks = f.marks
	}
	if f.acking {
		return
	}
	f.acking = true
	c.draws.ack++
	if c.remainingStall() > 0 { // this ack may arrive before or after the one below
		c.acknowledgeAfter(c.remainingStall() + 200*time.Millisecond)
	}
	c.Later(c.Roll("ack", c.draws.ack).Between(0, 400*time.Millisecond)+c.remainingStall(), "ack", func() {
		c.stepFeed(watch.Ack{Feed: mainFeed, N: c.cursor, Marks: f.marks, Now: c.draws.ack%8 == 0})
		f.acking = false
		f.marks = nil
	})
}

// takeWithoutDuplicates is like Reader.Take, but treats a duplicate as an error, because a single stream never repeats an event.
func takeWithoutDuplicates(r *feed.Reader, n uint64) error {
	fresh, err := r.Take(n)
	if err == nil && !fresh {
		err = fmt.Errorf("received event %d again, after event %d", n, r.Cursor)
	}
	return err
}

// handleFeedGap handles a gap in the feed. A gap is legitimate in only one case: while this device was fenced, another
// device read further and the server dropped those events. The user then signs in on a new device.
func (c *Client) handleFeedGap(gap *feed.Gap) {
	c.endFeed("gap")
	switch {
	case c.needsRelogin: // a sign-in is pending, and its response restarts the feed
	case c.again:
		c.Cluster.Mark(coverage.FeedSkipped, c.Name)
		c.feed.ended = true
		c.member = false
		c.takeover = true
		c.next()
	default:
		c.Cluster.Fail("feed", "c%d: %v", c.Number, gap)
	}
}

func (c *Client) handleFeedEnded(e *replica.Closing) {
	c.endFeed(describe.CloseReasons[e.Why])
	switch {
	case e.WentBack:
		c.forgetCursor()
		c.startFeed()
	case e.Why == replica.Resume:
		c.Cluster.Fail("feed", "c%d closed its feed, although it was only told to resume it", c.Number)
	case e.Why == replica.OtherHistory && (c.follows() || c.machine.Pos().Epoch == c.Cluster.Epoch()):
		c.Cluster.Fail("feed", "c%d was wrongly told that its cursor %d belongs to a different cluster",
			c.Number, c.cursor)
	default:
		c.feed.ended = true
	}
}

// forgetCursor discards the reader's cursor, so that it adopts the cluster's cursor when it next attaches.
func (c *Client) forgetCursor() {
	c.stall.marks = nil
	c.seen = session.Pos{}
	c.cursor = 0
	c.Placed = false
	c.feedAnchor = session.Anchor{}
	c.ofLostHistory.feed = false
}

func (c *Client) endFeed(why string) {
	c.endSubscription(why)
	c.feed.watching = false
	c.feed.marks = nil
}

func (c *Client) endSubscription(why string) {
	f := &c.feed
	if f.sub != 0 {
		c.Cluster.History.Close(f.sub, why)
	}
	f.sub = 0
	f.stream = nil
}

// secondFeed is an additional reader of a device's feed, on any server and from any earlier cursor. It stores and
// acknowledges nothing, and must receive the same events as the main feed. It tests only the servers, so it is a bare
// subscription that is never resumed.
type secondFeed struct {
	stream  *stream
	sub     uint64
	granted bool
	reader  feed.Reader
}

const secondFeedBaseID = 1 << 62 // second feeds number their subscriptions from here

// ToggleSecondFeed starts a second feed, or ends it if one is running.
func (c *Client) ToggleSecondFeed(r *plan.Roll) {
	if c.second.stream != nil {
		c.EndSecondFeed()
	} else if c.member && c.Placed {
		c.BeginSecondFeed(r.UpTo(len(c.Cluster.Servers)), r.Next()%(c.cursor+1))
	}
}

// EndSecondFeed ends the second feed, if there is one.
func (c *Client) EndSecondFeed() {
	if s := c.second; s.stream != nil {
		c.second = secondFeed{}
		s.stream.detach(s.sub)
	}
}

// BeginSecondFeed starts a second feed on the server with index place, from the event that follows after. The start is
// capped at the client's cursor, because a server treats skipped events as acknowledged.
func (c *Client) BeginSecondFeed(place int, after uint64) {
	after = min(after, c.cursor)
	c.seconds++
	t := c.stream(place)
	c.second = secondFeed{stream: t, sub: secondFeedBaseID + c.seconds, reader: feed.Reader{Cursor: after}}
	in := replica.Attach{Conn: t.id, Sub: c.second.sub, Device: c.dev.id, Token: c.dev.token, After: after}
	if c.knowsRooms() {
		in.Level = chat.NewestLevel
	}
	t.toServer(func() replica.Input { return in })
}

func (c *Client) secondAttached(t *stream, a replica.Attached) {
	s := &c.second
	if t != s.stream || a.Sub != s.sub || s.granted {
		return
	}
	if a.After < s.reader.Cursor {
		c.Cluster.Fail("feed", "c%d requested the events after %d, but its feed started after %d",
			c.Number, s.reader.Cursor, a.After)
	}
	if a.After < c.cursor {
		c.Cluster.Mark(coverage.FeedRewound, c.Name)
	}
	s.granted = true
	s.reader.Cursor = a.After
}

func (c *Client) secondPushed(t *stream, p replica.Push) {
	s := &c.second
	if t != s.stream || p.Sub != s.sub || !s.granted {
		return
	}
	if err := takeWithoutDuplicates(&s.reader, p.Event.N); err != nil {
		c.Cluster.Fail("feed", "the second reader of c%d failed: %v", c.Number, err)
		return
	}
	c.Cluster.Mark(coverage.ReadTwice, c.Name)
	c.Cluster.Checks.Pushed(c.dev.id, &p)
}
