package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"parley/core/chat"
	"parley/core/feed"
	"parley/core/replica"
	"parley/core/session"
	"parley/core/watch"
	"parley/realnet/wire"
)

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

	// Live asks for pushes with Activity, Typist, NotifyChanged, Erased or UserGroupsChanged, which are no events. They are not repeated:
	// after a change of server, the history has the present activities. One with all of the last three follows each change of server,
	// since any may have been missed.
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
		return "disconnected because the cluster was restored to an earlier state"
	}
	return "disconnected: " + WhyText(e.Why, e.By)
}

// WhyText says in words why a feed ended.
func WhyText(why replica.Why, by string) string {
	if by != "" && (why == replica.DeviceClosed || why == replica.NoSession) {
		return "signed out by " + by
	}
	switch why {
	case 0:
		return "for a reason that this version does not know"
	case replica.Resume:
		return "resume"
	case replica.LoggedOut:
		return "signed out"
	case replica.TakenOver:
		return fmt.Sprintf("taken over by %q", by)
	case replica.AccountDeleted:
		return "account deleted"
	case replica.DeviceClosed:
		return "this device was signed out"
	case replica.NoSession:
		return "this device is not signed in"
	case replica.Fenced:
		return "you signed in on another device"
	case replica.OtherHistory:
		return "the cluster's history has changed since this client last saw it"
	}
	return fmt.Sprintf("reason %d", why)
}

// Feed is the device's feed: every event once, in order, whichever servers come and go. The server
// keeps sending only as long as events are acknowledged.
type Feed struct {
	client *Client
	name   uint64 // in the client's watch.Machine, which makes all decisions
	take   func(replica.Push)

	mu     sync.Mutex // of what a reader and the owner share
	ready  []replica.Push
	first  replica.Attached
	epoch  uint64         // of the last event that the reader has got, or else of where it began
	anchor session.Anchor // only the owner changes it
	err    error          // why there will be no more
	bell   chan struct{}  // rung when one of these changes; one reader

	// What follows belongs to the owner.
	id      uint64 // of its stay at one server, for recorders
	waiting waitingAck
}

// The things that a reader does to its feed.
type (
	feedStarted struct {
		feed *Feed
		from WatchFrom
	}
	feedStopped struct{ feed *Feed }
	feedAcked   watch.Ack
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
	id := feedIDs.Add(1)
	f := &Feed{client: c, name: id, id: id, take: take, bell: make(chan struct{}, 1)}
	c.owner.post(c, feedStarted{f, from})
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
			if p.IsEvent() {
				f.epoch = p.Pos.Epoch
			}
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

// Ack says that everything up to event n is stored here, and the messages that marks name. It has no effect if the cluster
// was restored after the last event that the reader has got. A reader that takes further events before it acknowledges uses AckIn.
func (f *Feed) Ack(n uint64, marks ...chat.Mark) { f.AckIn(f.readerEpoch(), n, marks...) }

func (f *Feed) readerEpoch() uint64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.epoch
}

func (f *Feed) setReaderEpoch(epoch uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.epoch = epoch
}

// AckIn is Ack for the event that came with this Push.Pos.Epoch. A restore gives the numbers of lost events to new ones, so only
// the epoch and the number together name an event.
func (f *Feed) AckIn(epoch, n uint64, marks ...chat.Mark) {
	f.client.owner.post(f.client, feedAcked{Feed: f.name, N: n, Marks: marks, Epoch: epoch})
}

// Settle waits until the cluster has decided that this device has everything up to event n: then there is room in its queue,
// and nobody is told that it did not receive them. It takes n as Ack does, and does not wait for events from before a restore.
func (f *Feed) Settle(ctx context.Context, n uint64) error {
	return f.SettleIn(ctx, f.readerEpoch(), n)
}

// SettleIn is Settle for the event that came with this Push.Pos.Epoch: see AckIn.
func (f *Feed) SettleIn(ctx context.Context, epoch, n uint64) error {
	const again = 500 * time.Millisecond // word of it may be lost between servers
	var said time.Time
	for pause := 2 * time.Millisecond; ; pause = min(2*pause, 100*time.Millisecond) {
		if time.Since(said) >= again {
			f.client.owner.post(f.client, feedAcked{Feed: f.name, N: n, Now: true, Epoch: epoch})
			said = time.Now()
		}
		reply, err := f.client.Ask(ctx, replica.Whoami{}, false)
		switch {
		case err != nil:
			return err
		case reply.Identity == nil:
			return fmt.Errorf("settle the feed: %s", reply.Code)
		case epoch != 0 && reply.Pos.Epoch > epoch:
			return nil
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
	if c.cfg.FollowRestore && !e.from.Cursor { // the first grant may be of a later epoch
		f.setReaderEpoch(cmp.Or(e.from.Epoch, c.watcher.Pos().Epoch))
	}
	c.feeds = append(c.feeds, f)
	c.stepFeeds(watch.Start{Feed: f.name, From: watch.From(e.from), Server: c.feedServer()})
}

func (e feedStopped) happen(*Client) { e.feed.stop(context.Canceled) }

func (e feedAcked) happen(c *Client) {
	if !c.dead {
		c.stepFeeds(watch.Ack(e))
	}
}

// stepFeeds steps the machine of the feeds, and does what it asks. The caller sees to PassOver and Crossed, which cause further steps.
func (c *Client) stepFeeds(in watch.Input) *watch.Output {
	out := &c.watchOut
	c.watcher.Step(c.owner.clock(), in, out)
	c.owner.touch(c) // another deadline
	for _, d := range out.Detaches {
		if l := c.servers[d.Conn].link; l != nil && !l.closed {
			l.detach(l.name(d.Sub))
		}
	}
	for _, a := range out.Attaches {
		l := c.useLink(int(a.Conn))
		a.Sub, a.Device = l.name(a.Sub), c.cfg.Device
		l.attach(wire.EncodeAttach(&a, c.cfg.Secret))
	}
	for _, a := range out.Acks {
		l := c.servers[a.Conn].link
		a.Sub = l.name(a.Sub)
		f := c.feed(l, a.Sub)
		f.waiting = l.ack(wire.EncodeAck(&a), f.waiting)
	}
	for i := range out.Notes {
		n := &out.Notes[i]
		c.feeds[slices.IndexFunc(c.feeds, func(f *Feed) bool { return f.name == n.Feed })].note(n)
	}
	if out.Read {
		c.Start(Request{Query: replica.Whoami{}})
	}
	return out
}

func (f *Feed) subscription() watch.Subscription { return f.client.watcher.Subscription(f.name) }

// note passes the machine's news on to the reader and the recorder.
func (f *Feed) note(n *watch.Note) {
	c := f.client
	if n.Anchor != f.anchor {
		f.mu.Lock()
		f.anchor = n.Anchor
		f.mu.Unlock()
	}
	switch server := c.servers[n.Server].address; n.Kind {
	case watch.Began, watch.Resumed:
		c.record(Observation{Kind: FeedOpened, Feed: f.id, After: n.Attached.After, Server: server})
		if n.Kind == watch.Began {
			f.mu.Lock()
			f.first, f.epoch = *n.Attached, cmp.Or(f.epoch, n.Attached.Pos.Epoch)
			f.mu.Unlock()
			f.ring()
		}
	case watch.Delivered, watch.Skipped:
		if c.cfg.Record != nil && n.Push.IsEvent() { // only then is the push copied to the heap
			c.record(Observation{Kind: Pushed, Feed: f.id, N: n.Push.Event.N, Push: new(n.Push)})
		}
		if n.Kind == watch.Delivered {
			f.hand(n.Push)
		}
	case watch.Acked:
		c.record(Observation{Kind: Acked, Feed: f.id, N: n.N})
	case watch.Limited:
		c.tell(Note{Kind: FeedRefused, Server: server, Cause: &LimitError{server, n.Closing.By}})
	case watch.Left:
		c.record(Observation{Kind: FeedClosed, Feed: f.id, Why: n.Why})
		f.id = feedIDs.Add(1)
	case watch.Ended:
		cl := n.Closing
		if cl == nil {
			f.end(n.Gap)
			return
		}
		if cl.WentBack {
			c.tell(Note{Kind: WentBack})
		}
		f.end(&FeedEndedError{Why: cl.Why, By: cl.By, Pos: cl.Pos, WentBack: cl.WentBack})
	}
}

// hand gives an event to the reader.
func (f *Feed) hand(p replica.Push) {
	if f.take != nil {
		if p.IsEvent() {
			f.setReaderEpoch(p.Pos.Epoch)
		}
		f.take(p)
		return
	}
	f.mu.Lock()
	f.ready = append(f.ready, p)
	f.mu.Unlock()
	f.ring()
}

// stop ends a feed from this side.
func (f *Feed) stop(err error) {
	if c := f.client; slices.Contains(c.feeds, f) {
		c.stepFeeds(watch.Stop{Feed: f.name})
		f.end(err)
	}
}

// end is the last thing that happens to a feed.
func (f *Feed) end(err error) {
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
