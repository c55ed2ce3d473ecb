package client

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"parley/core/chat"
	"parley/core/feed"
	"parley/core/replica"
	"parley/core/session"
	"parley/realnet/wire"
)

// attachPatience is how long a server may take to grant a feed before another is asked. A silent server
// is left much sooner (failover.go), so this may be long enough for any line.
const attachPatience = 10 * time.Second

// WatchFrom says where a feed begins.
type WatchFrom struct {
	Cursor bool   // where the cluster believes this device stands; else
	After  uint64 // behind this event

	// Rooms says that the reader knows the events of rooms and edits. Without it they come as messages that say to upgrade.
	Rooms bool
	// Reads asks for pushes with Read, which are no events. One with ID 0 follows each change of server: others may have been missed.
	Reads bool

	Epoch uint64 // of event After, for Config.FollowRestore; 0: that of the client

	// Level is the newest feature level whose events the reader knows; chat.Rooms says the same as Rooms. Events of later levels come
	// as messages that say to upgrade. If a server sends a kind that this package does not know, a reader that names a level gets
	// an event of kind 0, and stores and acknowledges its number like any other. For other readers the feed skips and acknowledges it.
	// So a reader that resumes with After should name a level: the server may drop acknowledged events, and that would be a gap.
	Level uint8

	// Anchor is what Feed.Anchor gave when event After was stored. Without it, that of this client's last feed is taken.
	Anchor session.Anchor

	// Live asks for pushes with Activity, Typist, NotifyChanged or Erased, which are no events. They are not repeated: after a change of
	// server, the history has the present activities. One with both NotifyChanged and Erased follows each change of server, since
	// either may have been missed.
	Live bool
}

// GapError says that a feed left out an event: the one thing a feed never does. (Exit code 70.)
type GapError = feed.Gap

// FeedEndedError says that the cluster ended a feed for good.
type FeedEndedError struct {
	Why replica.Why
	By  string // as replica.Closing.By
	Pos replica.Pos

	// WentBack says that the cluster went back in time, and has given the numbers of lost events to new ones. Watch again with
	// WatchFrom.Cursor: that misses nothing, and may repeat events from just before the copy was made.
	WentBack bool
}

func (e *FeedEndedError) Error() string {
	if e.WentBack {
		return "feed ended: the cluster went back in time"
	}
	return "feed ended: " + WhyText(e.Why, e.By)
}

// WhyText says in words why a feed ended.
func WhyText(why replica.Why, by string) string {
	if by != "" && (why == replica.DeviceClosed || why == replica.NoSession) {
		return "logged out by " + by
	}
	switch why {
	case 0:
		return "for a reason that this version does not know"
	case replica.Resume:
		return "resume"
	case replica.LoggedOut:
		return "logged out"
	case replica.TakenOver:
		return fmt.Sprintf("taken over by %q", by)
	case replica.AccountDeleted:
		return "account deleted"
	case replica.DeviceClosed:
		return "device closed"
	case replica.NoSession:
		return "this device is not logged in"
	case replica.Fenced:
		return "another device has logged in"
	case replica.OtherHistory:
		return "the cluster's history is not the one seen before"
	}
	return fmt.Sprintf("reason %d", why)
}

// Feed is the device's feed: every event once, in order, whichever servers come and go. The server
// keeps sending only as long as events are acknowledged.
type Feed struct {
	client *Client
	id     uint64 // for recorders
	take   func(replica.Push)

	mu     sync.Mutex // of what a reader and the owner share
	ready  []replica.Push
	first  replica.Attached
	anchor session.Anchor // only the owner changes it
	err    error          // why there will be no more
	bell   chan struct{}  // rung when one of these changes; one reader

	// What follows belongs to the owner.
	from     WatchFrom
	reader   feed.Reader
	skips    feed.Skips
	server   int
	sub      uint64 // 0: not attached nor asking; on the link of server
	granted  bool
	everAt   bool // granted once: reader stands where the feed does
	acked    replica.Ack
	waiting  waitingAck
	tries    int
	deadline time.Duration // ask elsewhere then; 0: never
	ended    bool

	pos     replica.Pos // the highest seen, in the epoch of reader
	crossed bool        // it has followed a restore
}

// The things that happen to a feed.
type (
	feedStarted struct{ feed *Feed }
	feedStopped struct{ feed *Feed }
	feedAcked   struct {
		feed *Feed
		ack  replica.Ack
	}
	feedSettling struct {
		feed *Feed
		n    uint64
	}
)

// Watch attaches to the device's feed, on any server that is up to it, and stays attached. It
// returns when the feed runs.
func (c *Client) Watch(ctx context.Context, from WatchFrom) (*Feed, error) {
	return c.watch(ctx, from, nil)
}

// WatchFunc is Watch for those who count goroutines: each event goes to take, on the goroutine that
// owns the client, which must not wait for anything. Next then only ever fails.
func (c *Client) WatchFunc(ctx context.Context, from WatchFrom, take func(replica.Push)) (*Feed, error) {
	return c.watch(ctx, from, take)
}

func (c *Client) watch(ctx context.Context, from WatchFrom, take func(replica.Push)) (*Feed, error) {
	f := &Feed{client: c, id: feedIDs.Add(1), from: from, take: take, bell: make(chan struct{}, 1)}
	c.owner.post(c, feedStarted{f})
	for {
		f.mu.Lock()
		granted, err := f.first.Sub != 0, f.err
		f.mu.Unlock()
		switch {
		case err != nil:
			return nil, err
		case granted:
			f.ring() // for a Next that waits
			return f, nil
		}
		select {
		case <-f.bell:
		case <-ctx.Done():
			f.Close()
			return nil, ctx.Err()
		case <-c.closed:
			return nil, ErrClosed
		}
	}
}

// Next waits for the next event. It fails with a *FeedEndedError or *GapError, for good, or with
// the context's error. One goroutine at a time may call it.
func (f *Feed) Next(ctx context.Context) (replica.Push, error) {
	for {
		f.mu.Lock()
		if len(f.ready) > 0 {
			p := f.ready[0]
			if f.ready[0] = (replica.Push{}); len(f.ready) == 1 {
				f.ready = f.ready[:0] // a reader that keeps up uses one place again and again
			} else {
				f.ready = f.ready[1:]
			}
			f.mu.Unlock()
			return p, nil
		}
		err := f.err
		f.mu.Unlock()
		if err != nil {
			return replica.Push{}, err
		}
		select {
		case <-f.bell:
		case <-ctx.Done():
			return replica.Push{}, ctx.Err()
		case <-f.client.closed:
			return replica.Push{}, ErrClosed
		}
	}
}

// Attached says as whom and after which event the feed was first attached.
func (f *Feed) Attached() replica.Attached {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.first
}

// Ack says that everything up to event n is stored here, and the messages that marks name.
func (f *Feed) Ack(n uint64, marks ...chat.Mark) {
	f.client.owner.post(f.client, feedAcked{f, replica.Ack{N: n, Marks: marks}})
}

// Settle waits until the cluster has decided that this device has everything up to event n: then there is room in its queue,
// and nobody is told that it did not receive them.
func (f *Feed) Settle(ctx context.Context, n uint64) error {
	const again = 500 * time.Millisecond // word of it may be lost between servers
	var said time.Time
	for pause := 2 * time.Millisecond; ; pause = min(2*pause, 100*time.Millisecond) {
		if time.Since(said) >= again {
			f.client.owner.post(f.client, feedSettling{f, n})
			said = time.Now()
		}
		reply, err := f.client.Ask(ctx, replica.Whoami{}, false)
		switch {
		case err != nil:
			return err
		case reply.Identity == nil:
			return fmt.Errorf("settle the feed: %s", reply.Code)
		case reply.Identity.Cursor >= n, reply.Identity.Queued == 0 && f.client.cfg.FollowRestore: // n may be of an older epoch
			return nil
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// Close detaches.
func (f *Feed) Close() { f.client.owner.post(f.client, feedStopped{f}) }

func (f *Feed) ring() {
	select {
	case f.bell <- struct{}{}:
	default:
	}
}

func (e feedStarted) happen(c *Client) {
	f := e.feed
	if c.dead {
		f.fail(ErrClosed)
		return
	}
	c.feeds = append(c.feeds, f)
	f.reader.Cursor = f.from.After
	if !f.from.Cursor { // a skipped event must not acknowledge those before the beginning
		f.skips.Shown(f.from.After)
		f.anchor = f.from.Anchor // nobody else has the feed yet
	}
	f.server = c.feedServer()
	if f.pos.Epoch = f.from.Epoch; c.cfg.FollowRestore && c.outdated(f.pos.Epoch) {
		f.cross(c.pos)
		return
	}
	f.attach()
}

func (e feedStopped) happen(c *Client) {
	f := e.feed
	if f.ended {
		return
	}
	if l := c.servers[f.server].link; l != nil && f.sub != 0 {
		l.detach(f.sub)
	}
	f.end(context.Canceled)
}

func (e feedAcked) happen(*Client) {
	f := e.feed
	if f.ended || f.ofOlderEpoch(e.ack.N) {
		return
	}
	f.acked.Marks = mergeMarks(f.acked.Marks, e.ack.Marks)
	f.acknowledge(f.skips.Extend(e.ack.N))
}

// acknowledge notes that everything up to event n is stored or skipped, and tells the server.
func (f *Feed) acknowledge(n uint64) {
	f.acked.N = max(f.acked.N, n)
	f.client.record(Observation{Kind: Acked, Feed: f.id, N: n})
	if f.granted {
		f.sendAck()
	}
}

func (e feedSettling) happen(*Client) {
	f := e.feed
	if f.ofOlderEpoch(e.n) {
		return
	}
	f.acked.N, f.acked.Now = max(f.acked.N, f.skips.Extend(e.n)), true
	if f.granted {
		f.sendAck()
	}
	f.acked.Now = false
}

// mergeMarks keeps the highest mark of each conversation. There are few at a time.
func mergeMarks(have, more []chat.Mark) []chat.Mark {
next:
	for _, m := range more {
		for i := range have {
			if have[i].Conversation == m.Conversation {
				have[i].Seq = max(have[i].Seq, m.Seq)
				continue next
			}
		}
		have = append(have, m)
	}
	return have
}

// sendAck says what is stored. An acknowledgement that waits to be sent is replaced by the newer.
func (f *Feed) sendAck() {
	l := f.client.servers[f.server].link
	if l == nil {
		return
	}
	f.acked.Sub = f.sub
	f.waiting = l.ack(wire.EncodeAck(&f.acked), f.waiting)
}

// attach asks f.server for the feed, from where the reader stands.
func (f *Feed) attach() {
	c := f.client
	l := c.useLink(f.server)
	c.subs++
	f.sub, f.granted = l.name(c.subs), false
	f.deadline = clock() + attachPatience
	if !c.cfg.FollowRestore || f.pos.Epoch == 0 || f.pos.Epoch == c.pos.Epoch && f.pos.Index < c.pos.Index {
		f.pos = c.pos
	}
	a := replica.Attach{Sub: f.sub, Device: c.cfg.Device, After: f.reader.Cursor, Pos: f.pos,
		Rooms: f.from.Rooms || f.from.Level >= chat.Rooms, Reads: f.from.Reads, Level: f.from.Level, Anchor: f.shownAnchor(), Live: f.from.Live}
	if f.from.Cursor && !f.everAt {
		a.FromCursor, a.After = true, 0
	}
	l.attach(wire.EncodeAttach(&a, c.cfg.Secret))
	c.owner.touch(c) // another deadline
}

// attached is the server's consent. The first one says where the feed begins.
func (f *Feed) attached(a replica.Attached) {
	c := f.client
	c.saw(a.Pos)
	f.pos = a.Pos
	f.anchorAt(a.Pos, a.Check)
	if !f.everAt && f.from.Cursor {
		f.reader.Cursor = a.After
	}
	if a.After > f.reader.Cursor {
		f.end(&GapError{Want: f.reader.Cursor + 1, Got: a.After + 1})
		return
	}
	f.granted, f.tries, f.deadline = true, 0, 0
	c.record(Observation{Kind: FeedOpened, Feed: f.id, After: a.After, Server: c.servers[f.server].address})
	if f.everAt && f.from.Reads {
		f.hand(replica.Push{Pos: a.Pos, Read: &chat.Summary{}})
	}
	if f.everAt && f.from.Live {
		f.hand(replica.Push{Pos: a.Pos, NotifyChanged: true, Erased: true})
	}
	if !f.everAt {
		f.everAt = true
		f.mu.Lock()
		f.first = a
		f.mu.Unlock()
		f.ring()
	}
	if f.acked.N > 0 {
		f.sendAck() // the last one may have been lost with the last server
	}
}

// push is an event: new, or seen before on another server. An unknown push that is no event has the number 0, and is never new.
func (f *Feed) push(p replica.Push) {
	if !p.IsEvent() {
		f.client.saw(p.Pos)
		f.hand(p)
		return
	}
	fresh, err := f.reader.Take(p.Event.N)
	switch {
	case err != nil:
		f.detach()
		f.end(err)
	case fresh:
		f.client.saw(p.Pos)
		f.pos.Index = max(f.pos.Index, p.Pos.Index)
		f.anchorAt(p.Pos, p.Check)
		if f.client.cfg.Record != nil { // only then is the push copied to the heap
			f.client.record(Observation{Kind: Pushed, Feed: f.id, N: p.Event.N, Push: new(p)})
		}
		f.pass(p)
	}
}

// pass gives a new event to the reader, or skips it: see WatchFrom.Level.
func (f *Feed) pass(p replica.Push) {
	if p.Event.Kind != 0 || f.from.Level != 0 {
		f.skips.Shown(p.Event.N)
		f.hand(p)
		return
	}
	f.skips.Skipped(p.Event.N)
	if n := f.skips.Extend(f.acked.N); n > f.acked.N {
		f.acknowledge(n)
	}
}

// hand gives an event to the reader.
func (f *Feed) hand(p replica.Push) {
	if f.take != nil {
		f.take(p)
		return
	}
	f.mu.Lock()
	f.ready = append(f.ready, p)
	f.mu.Unlock()
	f.ring()
}

// closing is the server's end of it.
func (f *Feed) closing(cl replica.Closing) {
	f.sub, f.granted = 0, false
	if cl.WentBack {
		f.wentBack(cl)
		return
	}
	if f.otherEpoch(cl) {
		return
	}
	if cl.Why != replica.Resume {
		f.client.saw(cl.Pos)
		f.end(&FeedEndedError{Why: cl.Why, By: cl.By, Pos: cl.Pos})
		return
	}
	if server := f.client.servers[f.server].address; cl.By != "" {
		f.client.tell(Note{Kind: FeedRefused, Server: server, Cause: &LimitError{server, cl.By}})
	}
	f.elsewhere("resume")
}

// elsewhere asks the next server; after a round of all, only after a pause.
func (f *Feed) elsewhere(why string) {
	c := f.client
	f.leave(why)
	f.tries++
	f.server = (f.server + 1) % len(c.servers)
	if rounds := f.tries / len(c.servers); rounds > 0 {
		f.deadline = clock() + backOff(rounds)
		c.owner.touch(c) // so that tick attaches
		return
	}
	f.attach()
}

// leave ends the feed's stretch on its server.
func (f *Feed) leave(why string) {
	f.detach()
	f.client.record(Observation{Kind: FeedClosed, Feed: f.id, Why: why})
	f.id = feedIDs.Add(1)
}

// backOff is how long to wait after so many rounds of all servers in vain.
func backOff(rounds int) time.Duration {
	return min(50*time.Millisecond<<min(rounds-1, 5), time.Second)
}

// detach leaves the server without a word if it is gone.
func (f *Feed) detach() {
	if l := f.client.servers[f.server].link; l != nil && f.sub != 0 {
		l.detach(f.sub)
	}
	f.sub, f.granted = 0, false
}

// tick is the feed's deadline: a server that did not answer, or the end of a pause.
func (f *Feed) tick(now time.Duration) {
	if f.ended || f.deadline == 0 || now < f.deadline {
		return
	}
	if f.sub != 0 {
		f.elsewhere("no answer")
		return
	}
	f.attach()
}

// end is the last thing that happens to a feed.
func (f *Feed) end(err error) {
	if f.ended {
		return
	}
	f.ended, f.sub, f.granted, f.deadline = true, 0, false, 0
	c := f.client
	c.feeds = without(c.feeds, f)
	why := err.Error()
	if errors.Is(err, context.Canceled) {
		why = "client"
	}
	c.record(Observation{Kind: FeedClosed, Feed: f.id, Why: why})
	f.fail(err)
}

// fail tells the reader that there will be no more.
func (f *Feed) fail(err error) {
	f.mu.Lock()
	f.err = err
	f.mu.Unlock()
	f.ring()
}

func without[T comparable](list []T, gone T) []T {
	for i, v := range list {
		if v == gone {
			return append(list[:i:i], list[i+1:]...)
		}
	}
	return list
}
