package world

import (
	"fmt"
	"time"

	"parley/core/chat"
	"parley/core/feed"
	"parley/core/replica"
	"parley/core/session"
	lin "parley/linearizability"
	"parley/linearizability/transcribe"
	"parley/sim/internal/coverage"
	"parley/sim/internal/describe"
	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// reattach tries to get the feed again, from any server, after a moment.
func (c *Client) reattach() {
	if !c.up || c.feed.over || c.feed.waiting || c.feed.sub != 0 || !c.member {
		return
	}
	c.feed.waiting = true
	c.draws.attach++
	d := c.Roll("reattach", c.draws.attach).Between(10*time.Millisecond, 150*time.Millisecond)
	c.Later(d, "attach", func() {
		c.feed.waiting = false
		if !c.feed.over && c.member && c.feed.sub == 0 {
			c.attach()
		}
	})
}

func (c *Client) attach() {
	f := &c.feed
	f.asked++
	t := c.stream(c.Roll("attach", uint64(c.life)<<32|f.asked).UpTo(len(c.World.Servers)))
	f.stream = t
	pos := c.machine.FeedPos()
	if c.seen.After(pos) {
		pos = c.seen
	}
	in := replica.Attach{Conn: t.id, Sub: f.asked, Device: c.dev.id, Token: c.dev.token, After: c.cursor,
		FromCursor: !c.Placed, Pos: replica.Pos{Epoch: pos.Epoch, Index: raftIndex(pos.Index)}, Rooms: c.knowsRooms(), Reads: c.knowsRooms(),
		Anchor: c.anchorOfFeed()}
	if c.knowsThreads() {
		in.Level, in.Live = chat.NewestLevel, true
	}
	c.World.say(tape.Client(c.Number), "attaches to n%d after %d", t.server.ID, c.cursor)
	t.toServer(func() replica.Input { return in })
	asked := f.asked
	c.Later(3*time.Second, "attach-timeout", func() {
		if f := &c.feed; f.asked == asked && f.sub == 0 && !f.over {
			c.reattach()
		}
	})
}

func (c *Client) attached(t *stream, a replica.Attached) {
	f := &c.feed
	if a.Sub == falseSub {
		c.World.fail("claims", "n%d attaches c%d, which claims a cursor or a position that does not exist, or a device without its token", t.server.ID, c.Number)
	}
	if a.Sub >= secondFrom {
		c.secondAttached(t, a)
		return
	}
	if t != f.stream || a.Sub != f.asked || f.sub != 0 {
		return
	}
	if c.fedBy >= 0 && c.fedBy != t.place {
		c.World.Mark(coverage.FeedElsewhere, c.Name)
	}
	c.fedBy = t.place
	c.anchorFeed(t.server, a.Pos, a.Check)
	switch {
	case !c.Placed:
		c.Placed, c.cursor, f.reader.Cursor = true, a.After, a.After
	case a.After > c.cursor && c.again:
		// While this device was fenced another one read on, and what that had read was dropped. A person is
		// told that there is a gap, and logs in on a new device.
		c.World.Mark(coverage.FeedSkipped, c.Name)
		in := replica.Detach{Conn: t.id, Sub: f.asked}
		t.toServer(func() replica.Input { return in })
		f.over, c.member, c.relogin, c.takeover = true, false, false, true
		c.next()
		return
	case a.After != c.cursor:
		c.World.fail("feed", "c%d asked for events after %d and was attached after %d", c.Number, c.cursor, a.After)
		return
	}
	c.World.Checks.OwnerTold(c.dev.id, a.UID, "attached")
	c.World.Checks.FeedBegins(c.dev.id, a.After)
	c.World.say(tape.Client(c.Number), "is attached to n%d after %d", t.server.ID, a.After)
	f.acked = a.After
	f.sub = c.World.history.sub(describe.Device(c.dev.id), a.After)
	c.World.stats.Attached++
}

func (c *Client) pushed(t *stream, p replica.Push) {
	f := &c.feed
	if p.Sub >= secondFrom {
		c.secondPushed(t, p)
		return
	}
	if t != f.stream || p.Sub != f.asked || f.sub == 0 {
		return
	}
	if !c.knowsRooms() && (p.Room != "" || !p.IsEvent() || p.Event.Kind > chat.CatchUpEvent) {
		c.World.fail("feed", "c%d attached as a released device, and is shown what that cannot read", c.Number)
	}
	if !p.IsEvent() {
		return
	}
	c.World.tape.heard(c, t, &p)
	if err := takeNew(&f.reader, p.Event.N); err != nil {
		c.World.fail("feed", "c%d: %v", c.Number, err)
		return
	}
	c.World.Checks.OwnerTold(c.dev.id, p.Event.Account, "event")
	c.World.Checks.EventDelivered(c.dev.id, &p)
	c.World.Checks.EntryHeard(raftIndex(p.Event.Index))
	c.cursor = p.Event.N // stored with the event, before anything is acknowledged
	c.seen = session.Pos{Epoch: p.Pos.Epoch, Index: uint64(p.Pos.Index)}
	c.anchorFeed(t.server, p.Pos, p.Check)
	c.World.stats.Pushed++
	c.steps++
	c.World.Mark(coverage.EventUnacked, c.Name)
	c.World.history.push(f.sub, &p)
	c.World.history.ack(f.sub, c.cursor) // attaching again tells the server as much, so it counts from here
	switch transcribe.PushKind(&p) {
	case lin.PushRoomCatchUp:
		c.Missed = p.Event
	case lin.PushUpgrade:
		c.World.Mark(coverage.RoomOnOldDevice, c.Name)
	case lin.PushMessage:
		c.meet(p.Members)
		c.mark(p.Message)
	}
	if p.Event.N > f.acked+1 {
		return // an acknowledgement is on its way
	}
	sub := f.sub
	c.draws.ack++
	d := c.Roll("ack", c.draws.ack).Between(0, 400*time.Millisecond)
	c.Later(d, "ack", func() {
		if c.feed.sub == sub {
			c.ack()
		}
	})
}

// takeNew is Take for a reader who has one stream: that shows no event again.
func takeNew(r *feed.Reader, n uint64) error {
	fresh, err := r.Take(n)
	if err == nil && !fresh {
		err = fmt.Errorf("got event %d again, after event %d", n, r.Cursor)
	}
	return err
}

func (c *Client) mark(m *chat.Message) {
	f := &c.feed
	for i := range f.marks {
		if f.marks[i].Conversation == m.Conversation {
			f.marks[i].Seq = max(f.marks[i].Seq, m.Seq)
			return
		}
	}
	f.marks = append(f.marks, chat.Mark{Conversation: m.Conversation, Seq: m.Seq})
}

func (c *Client) ack() {
	f := &c.feed
	f.acked = c.cursor
	in := replica.Ack{Conn: f.stream.id, Sub: f.asked, N: c.cursor, Marks: f.marks, Now: c.draws.ack%8 == 0}
	f.marks = nil
	c.World.say(tape.Client(c.Number), "acknowledges up to %d", c.cursor)
	f.stream.toServer(func() replica.Input { return in })
}

// closed learns that the server ended the feed.
func (c *Client) closed(t *stream, e replica.Closing) {
	f := &c.feed
	if c.second.stream == t && e.Sub == c.second.sub {
		c.second = secondFeed{}
	}
	if t != f.stream || e.Sub != f.asked {
		return
	}
	c.endFeed(describe.Closings[e.Why])
	switch {
	case e.WentBack:
		c.toldOfRollback(t.server, c.anchorOfFeed())
		if c.rewindFeed(); c.finished && !c.asking && c.follows() {
			c.Read(replica.Whoami{}) // only a call takes the machine into the present history, and the script has none left
		}
		c.reattach()
	case e.Why == replica.Resume:
		c.reattach()
	case e.Why == replica.OtherHistory:
		if f.over = true; c.machine.Pos().Epoch == c.World.epoch {
			c.World.fail("feed", "c%d is told that its cursor %d is not of this cluster", c.Number, c.cursor)
		}
	default:
		f.over = true
	}
}

func (c *Client) endFeed(why string) {
	f := &c.feed
	if f.sub != 0 {
		c.World.history.close(f.sub, why)
	}
	f.sub, f.stream, f.marks = 0, nil, nil
}

// secondFeed is another reader of a device's feed, on any server and from any cursor that the device
// has had. It stores nothing and acknowledges nothing; what it shows must be what the first one showed.
type secondFeed struct {
	stream *stream
	sub    uint64
	on     bool
	reader feed.Reader
}

const secondFrom = 1 << 62 // ids of second subscriptions

// ReadTwice begins a second feed, or ends the one there is.
func (c *Client) ReadTwice(r *plan.Roll) {
	if c.second.stream != nil {
		c.EndSecondFeed()
	} else if c.member && c.Placed {
		c.BeginSecondFeed(r.UpTo(len(c.World.Servers)), r.Next()%(c.cursor+1))
	}
}

// EndSecondFeed ends the second feed, if there is one.
func (c *Client) EndSecondFeed() {
	if s := c.second; s.stream != nil {
		c.second = secondFeed{}
		s.stream.toServer(func() replica.Input { return replica.Detach{Conn: s.stream.id, Sub: s.sub} })
	}
}

// BeginSecondFeed reads the feed a second time, at the server of that place and behind an event. It begins at the client's cursor at
// the latest, because a server takes what a feed skips for acknowledged.
func (c *Client) BeginSecondFeed(place int, after uint64) {
	after = min(after, c.cursor)
	c.seconds++
	t := c.stream(place)
	c.second = secondFeed{stream: t, sub: secondFrom + c.seconds, reader: feed.Reader{Cursor: after}}
	in := replica.Attach{Conn: t.id, Sub: c.second.sub, Device: c.dev.id, Token: c.dev.token, After: after}
	if c.knowsRooms() {
		in.Level = chat.NewestLevel
	}
	t.toServer(func() replica.Input { return in })
}

// MoveFeed ends the feed and attaches again, wherever.
func (c *Client) MoveFeed() {
	f := &c.feed
	if f.sub == 0 {
		return
	}
	in := replica.Detach{Conn: f.stream.id, Sub: f.asked}
	f.stream.toServer(func() replica.Input { return in })
	c.endFeed("moved")
	c.reattach()
}

func (c *Client) secondAttached(t *stream, a replica.Attached) {
	s := &c.second
	if t != s.stream || a.Sub != s.sub || s.on {
		return
	}
	if a.After < s.reader.Cursor {
		c.World.fail("feed", "c%d asked for events after %d and was attached after %d", c.Number, s.reader.Cursor, a.After)
	}
	if a.After < c.cursor {
		c.World.Mark(coverage.FeedRewound, c.Name)
	}
	s.on, s.reader.Cursor = true, a.After
}

func (c *Client) secondPushed(t *stream, p replica.Push) {
	s := &c.second
	if t != s.stream || p.Sub != s.sub || !s.on {
		return
	}
	if err := takeNew(&s.reader, p.Event.N); err != nil {
		c.World.fail("feed", "c%d reading twice: %v", c.Number, err)
		return
	}
	c.World.Mark(coverage.ReadTwice, c.Name)
	c.World.Checks.Pushed(c.dev.id, &p)
}
