package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"parley/cmd/parley/internal/app"
	"parley/cmd/parley/internal/event"
	"parley/cmd/parley/internal/exit"
	"parley/cmd/parley/internal/problem"
	"parley/cmd/parley/internal/profile"
	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/internal/onpanic"
	"parley/realnet/client"
)

// Reader is the one process of a profile that reads its feed: what comes is stored, then
// acknowledged, then shown.
type Reader struct {
	session *Session
	lock    *client.FileLock
	Inbox   *profile.Inbox
	Feed    app.Feed
	Pushes  chan Push

	decided        uint64 // the cluster knows that events up to here are received
	MaxCatchUp     uint64 // how many messages of a room's catch-up are fetched; 0: all
	WaitForServers bool   // such a catch-up waits for servers as long as it takes
	caughtUp       bool   // a room's catch-up has come; receive resets it
	Crossings      int    // how often a restore or a rollback has given the feed other numbers

	Live  bool           // keep live changes too: see live.go
	Reads bool           // with Live: also changes of read marks
	live  []replica.Push // that nobody has taken yet
	names map[chat.ConversationID]string

	erased    event.Erased // what it has heard of: see erased.go
	erasedDue bool         // the feed has said that there is more

	notify        NotifyRules // see PrepareAlerts
	notifyCurrent bool        // no change has been announced since they were asked for

	userGroupsChanged bool
}

// Push is what the feed gave: an event, or why there will be no more.
type Push struct {
	push replica.Push
	err  error
}

// batchSize is how many events are stored at once, when so many have come.
const batchSize = 256

// OpenReader takes the profile's feed for this process.
func (s *Session) OpenReader() (*Reader, error) {
	lock, err := s.Profile.LockFeed()
	if err != nil {
		return nil, err
	}
	mine, err := s.Profile.TakeFeed(lock)
	if err != nil || !mine {
		lock.Close()
		if err == nil {
			err = &problem.Error{Exit: exit.NotApplied, Class: "not applied",
				Text: fmt.Sprintf("another parley is reading the messages of profile %q", s.Settings.Profile),
				Hint: "close it, or use another --profile"}
		}
		return nil, err
	}
	in, err := profile.OpenInbox(s.Profile.Path("inbox"))
	if err != nil {
		lock.Close()
		return nil, err
	}
	s.heardErased.Store(true)
	return &Reader{session: s, lock: lock, Inbox: in, names: map[chat.ConversationID]string{}}, nil
}

// Close leaves the feed, closes the inbox and lets another process read.
func (r *Reader) Close() {
	r.Release()()
	r.Inbox.Close()
	r.lock.Close()
}

// Attach begins to read the feed, where the inbox ends. It reads until ctx ends, or Detach.
func (r *Reader) Attach(ctx context.Context) error {
	g, err := r.Open(ctx)
	if err != nil {
		return err
	}
	return r.Begin(ctx, g)
}

// Grant is a feed that a server has granted.
type Grant struct {
	app.Feed
	from     client.WatchFrom
	wentBack bool // the cluster lacks the end of the inbox, so the feed begins at the cluster's cursor
	erased   erasedNews
	unheard  bool // no server has said what is erased
}

// Open asks for the feed.
func (r *Reader) Open(ctx context.Context) (g Grant, err error) {
	link := r.session.Link
	uid := r.session.Profile.Device.UID
	g.from = r.Inbox.Start(r.session.Profile.Device, link.Pos().Epoch)
	g.from.Reads = r.Reads
	g.from.Level = chat.NewestLevel
	g.from.Live = true // a live change tells of erasures
	if g.Feed, err = link.Watch(ctx, g.from); wentBack(err) {
		g.from = client.WatchFrom{Cursor: true, Level: chat.NewestLevel, Live: true, Reads: r.Reads}
		g.wentBack = true
		g.Feed, err = link.Watch(ctx, g.from)
	}
	if err == nil {
		var failed error
		g.erased, failed = r.session.askErased(ctx, link, uid, false)
		g.unheard = failed != nil
	}
	return g, err
}

// wentBack reports whether the cluster lacks the end of the inbox. A server of version 0.2 knows no anchors, and
// notices only that the queue is too short.
func wentBack(err error) bool {
	var ended *client.FeedEndedError
	return errors.As(err, &ended) && (ended.WentBack || ended.Why == replica.OtherHistory)
}

// Begin takes the feed that was granted.
func (r *Reader) Begin(ctx context.Context, g Grant) error {
	after := g.from.After
	epoch := g.Attached().Pos.Epoch
	if g.from.Cursor || epoch != g.from.Epoch {
		after = g.Attached().After
	}
	var err error
	if g.wentBack {
		err = r.goBack(after, g.Anchor())
	}
	if err := errors.Join(
		err, r.enterEpoch(epoch, after), r.Inbox.Begin(uint64(r.session.Profile.Device.UID), after, g.Anchor()),
	); err != nil {
		g.Close()
		return err
	}
	r.Feed = g.Feed
	r.Pushes = make(chan Push, batchSize)
	r.notifyCurrent = false
	r.erasedDue = g.unheard
	r.dropErased(g.erased)
	go pump(ctx, g.Feed, r.Pushes)
	return nil
}

// enterEpoch has the inbox go on behind an event of this epoch, if it is another one.
func (r *Reader) enterEpoch(epoch, after uint64) error {
	if max(epoch, 1) == r.Inbox.CurrentEpoch() {
		return nil
	}
	r.decided = after
	r.Crossings++
	clear(r.names)
	r.erased = event.Erased{}
	return r.Inbox.EnterEpoch(r.session.Profile.Device, epoch, after, r.session.Link.Kept)
}

// goBack has the inbox go on behind an event of a cluster that went back in time.
func (r *Reader) goBack(after uint64, anchor session.Anchor) error {
	r.session.WentBack()
	p := r.session.Profile
	p.Device.Cursor = 0 // it may be from a login that is lost
	if err := p.Save(); err != nil {
		return err
	}
	r.decided = after
	r.Crossings++
	clear(r.names)
	r.erased = event.Erased{}
	return r.Inbox.GoBack(after, anchor)
}

// pump moves events from the feed to a channel until the feed ends, and says why.
func pump(ctx context.Context, f app.Feed, pushes chan<- Push) {
	defer onpanic.CleanUp()
	for {
		p, err := f.Next(ctx)
		select {
		case pushes <- Push{p, err}:
		case <-ctx.Done():
			return
		}
		if err != nil {
			return
		}
	}
}

// Detach leaves the feed at once. Attach can take it again.
func (r *Reader) Detach() {
	if r.Feed != nil {
		r.Feed.Close()
		r.Feed = nil
		r.Pushes = nil
	}
}

// SettleWithin is how long the last word about what came here may take. Older servers need two seconds.
const SettleWithin = 3 * time.Second

// Release takes nothing more from the feed. What it returns leaves it, as soon as the cluster has decided that what
// came is received: until then others find the queue full, and may be told that their messages were not delivered.
func (r *Reader) Release() (leave func()) {
	f := r.Feed
	epoch := r.Inbox.CurrentEpoch()
	n := r.Inbox.Cursor
	r.Feed = nil
	r.Pushes = nil
	if f == nil {
		return func() {}
	}
	return func() {
		defer f.Close()
		if n == r.decided {
			return
		}
		ctx, cancel := context.WithTimeout(context.Background(), SettleWithin)
		defer cancel()
		if err := f.SettleIn(ctx, epoch, n); errors.Is(err, context.DeadlineExceeded) {
			r.session.Note(
				"the servers could not note yet that these messages were received; the next parley read does it",
			)
		}
	}
}

// Next waits for events, and returns them when they are stored and acknowledged. The inbox drops what it has.
// It returns no events if only live changes have come.
func (r *Reader) Next(ctx context.Context) ([]event.Event, error) {
	select {
	case p := <-r.Pushes:
		return r.Take(ctx, p)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// Take is Next, with the first event in hand.
func (r *Reader) Take(ctx context.Context, first Push) ([]event.Event, error) {
	var events []event.Event
	var ack chat.Event
	stored := 0 // events from before a restore
	marks := map[chat.ConversationID]uint64{}
	for p := first; ; {
		if p.err != nil {
			if ack.N == 0 && wentBack(p.err) {
				return nil, r.Attach(ctx)
			}
			if ack.N == 0 {
				return nil, p.err
			}
			r.Pushes <- p // for the next time; there is room, since we took something out
			break
		}
		if !p.push.IsEvent() {
			r.notifyCurrent = r.notifyCurrent && !p.push.NotifyChanged
			r.erasedDue = r.erasedDue || p.push.Erased
			r.userGroupsChanged = r.userGroupsChanged || p.push.UserGroupsChanged
			if r.Live {
				r.live = append(r.live, p.push)
			}
			if len(r.live) >= batchSize || len(r.Pushes) == 0 {
				break
			}
			p = <-r.Pushes
			continue
		}
		if max(p.push.Pos.Epoch, 1) != r.Inbox.CurrentEpoch() {
			if err := r.Inbox.Store(events[stored:], ack.N, session.Anchor{}); err != nil {
				return nil, err
			}
			if err := r.enterEpoch(p.push.Pos.Epoch, p.push.Event.N-1); err != nil {
				return nil, err
			}
			for stored = 0; stored < len(events); stored++ {
				events[stored].Former = true
			}
			clear(marks)
		}
		more, err := r.convert(ctx, &p.push)
		if err != nil {
			return nil, err
		}
		events = append(events, more...)
		ack = p.push.Event
		if p.push.Room == "" && (ack.Kind == chat.MessageEvent || ack.Kind == chat.CatchUpEvent) {
			marks[ack.Conversation] = max(marks[ack.Conversation], ack.To)
		}
		if len(events) >= batchSize || len(r.Pushes) == 0 {
			break
		}
		p = <-r.Pushes
	}
	r.complete(ctx, events[stored:])
	r.followErasures(ctx, events[stored:])
	if ack.N == 0 {
		return nil, nil
	}
	if err := r.Inbox.Store(events[stored:], ack.N, r.Feed.Anchor()); err != nil {
		return nil, err
	}
	r.Feed.AckIn(r.Inbox.CurrentEpoch(), ack.N, listMarks(marks)...)
	return events, nil
}

func listMarks(marks map[chat.ConversationID]uint64) []chat.Mark {
	list := make([]chat.Mark, 0, len(marks))
	for c, seq := range marks {
		list = append(list, chat.Mark{Conversation: c, Seq: seq})
	}
	return list
}

// convert makes events for people out of one of the feed's: one, or as many as a catch-up names.
func (r *Reader) convert(ctx context.Context, p *replica.Push) ([]event.Event, error) {
	names := p.Names
	if p.Room != "" {
		names = [2]string{p.Room, p.Author}
	}
	switch kind := p.Event.Kind; {
	case kind == 0, r.Inbox.StoredBefore(p): // of an unknown event only the number is stored
		return nil, nil
	case kind == chat.EditEvent && p.Message != nil && p.Message.Edited == 0:
		// its text is gone, and the present one is not for this account
		return nil, nil
	case p.Message != nil && (kind == chat.MessageEvent || kind == chat.EditEvent):
		e := r.session.Profile.Device.Event(p.Members, names, p.Pos, p.Message)
		e.N = p.Event.N
		e.Recreated = p.Recreated
		if kind == chat.EditEvent {
			e.Kind = event.KindEdit
			e.Pos = p.Event.Index
			e.Recreated = 0
		}
		return []event.Event{e}, nil
	case kind == chat.ErasedEvent:
		return []event.Event{r.erasedEvent(p, p.Event.To)}, nil
	case kind == chat.CatchUpEvent && p.Room != "":
		return r.catchUpRoom(ctx, p)
	case kind == chat.CatchUpEvent:
		return r.catchUp(ctx, p)
	case p.Room != "":
		e := r.roomEvent(event.KindMembership, p)
		e.Erased = kind == chat.RemovedEvent && r.wasDeleted(ctx, p.Event)
		return []event.Event{e}, nil
	}
	return r.undeliverable(ctx, p)
}

// roomEvent is an event of a room that is no message.
func (r *Reader) roomEvent(kind string, p *replica.Push) event.Event {
	id := p.Event.Conversation
	return event.Event{N: p.Event.N, Epoch: p.Pos.Epoch, Pos: p.Event.Index, Kind: kind,
		Me:      uint64(r.session.Profile.Device.UID),
		Members: event.MembersOf(p.Members, id), Names: [2]string{p.Room}, Conversation: id, Seq: p.Event.From,
		Change: p.Event.Kind}
}

// erasedEvent says that the messages which p names are erased, up to a number.
func (r *Reader) erasedEvent(p *replica.Push, to uint64) event.Event {
	e := r.roomEvent(event.KindSkipped, p)
	if p.Room == "" {
		e.Names = p.Names
	}
	return e.AsErased(p.Event.From, to)
}

// catchUpRoom fetches what a room did not write into a long queue. Who has left a private room since gets none of it.
func (r *Reader) catchUpRoom(ctx context.Context, p *replica.Push) ([]event.Event, error) {
	r.caughtUp = true
	after := p.Event.From - 1
	to := p.Event.To
	if r.MaxCatchUp > 0 && to-after > r.MaxCatchUp {
		after = to - r.MaxCatchUp
	}
	q := replica.History{Conversation: p.Event.Conversation, After: after}
	events, err := r.session.Messages(ctx, q, int(to-after))
	for err != nil && r.WaitForServers && ctx.Err() == nil && problem.From(err).Exit == exit.NotApplied {
		time.Sleep(app.BetweenRounds)
		events, err = r.session.Messages(ctx, q, int(to-after))
	}
	events = slices.DeleteFunc(events, func(e event.Event) bool { return e.Seq > to })
	if len(events) > 0 && after >= p.Event.From {
		skipped := r.roomEvent(event.KindSkipped, p)
		skipped.To = after
		events = slices.Insert(events, 0, skipped)
	}
	for i := range events {
		events[i].N = p.Event.N
		events[i].More = i < len(events)-1
	}
	return events, err
}

// catchUp fetches the messages that were deferred while the queue was full.
func (r *Reader) catchUp(ctx context.Context, p *replica.Push) ([]event.Event, error) {
	var events []event.Event
	err := r.messages(ctx, p, func(m *chat.Message) {
		e := r.session.Profile.Device.Event(p.Members, p.Names, p.Pos, m)
		e.N = p.Event.N
		e.More = m.Seq < p.Event.To
		events = append(events, e)
	})
	if erased := p.Event.To - uint64(len(events)); err == nil && erased >= p.Event.From {
		events = slices.Insert(events, 0, r.erasedEvent(p, erased))
		events[0].More = len(events) > 1
	}
	return events, err
}

// undeliverable tells which of one's own messages a deleted account never received. What that account wrote itself
// stands between them: it is left out, so there may be several stretches, or none.
func (r *Reader) undeliverable(ctx context.Context, p *replica.Push) ([]event.Event, error) {
	var events []event.Event
	me := r.session.Profile.Device.UID
	err := r.messages(ctx, p, func(m *chat.Message) {
		last := len(events) - 1
		switch {
		case m.Author != me:
		case last >= 0 && events[last].To == m.Seq-1:
			events[last].To = m.Seq
		default:
			if last >= 0 {
				events[last].More = true
			}
			events = append(events, event.Event{
				N: p.Event.N, Epoch: p.Pos.Epoch, Pos: p.Event.Index, Kind: event.KindUndeliverable, Me: uint64(me),
				Members: [2]uint64{uint64(p.Members[0]), uint64(p.Members[1])}, Names: p.Names, Seq: m.Seq, To: m.Seq,
			})
		}
	})
	return events, err
}

// messages fetches those that an event names, as far as they are not erased.
func (r *Reader) messages(ctx context.Context, p *replica.Push, take func(*chat.Message)) error {
	for after := p.Event.From - 1; after < p.Event.To; {
		q := replica.History{Members: p.Members, After: after, Limit: min(int(p.Event.To-after), 100)}
		reply, err := r.session.Ask(ctx, q)
		if err != nil {
			return err
		}
		if reply.Thread != nil && reply.Thread.First > p.Event.To {
			return nil
		}
		if reply.Thread == nil || len(reply.Thread.Messages) == 0 {
			return &problem.Error{Exit: exit.Bug,
				Text: fmt.Sprintf("event %d names messages %d to %d, which are not there",
					p.Event.N, p.Event.From, p.Event.To)}
		}
		for i := range reply.Thread.Messages {
			m := &reply.Thread.Messages[i]
			if after = m.Seq; after <= p.Event.To { // a page that begins later ends later
				take(m)
			}
		}
	}
	return nil
}

// FeedEnd asks where the feed ends now.
func (s *Session) FeedEnd(ctx context.Context) (uint64, error) {
	me, err := s.Identity(ctx)
	return me.Cursor + me.Queued, err
}

// Receive attaches, and takes all events that there are now. Rooms tell what they have held back only when the cluster
// knows that the queue is short again, so it looks once more after that.
func (r *Reader) Receive(ctx context.Context) error {
	for first := true; ; first = false {
		r.caughtUp = false
		if err := r.receiveQueued(ctx); err != nil {
			return err
		}
		if (!first && !r.caughtUp) || r.decided >= r.Inbox.Cursor {
			return nil
		}
		inTime, cancel := context.WithTimeout(ctx, r.session.Settings.Timeout)
		err := r.Feed.SettleIn(inTime, r.Inbox.CurrentEpoch(), r.Inbox.Cursor)
		cancel()
		if err != nil {
			return ctx.Err() // what has come can be shown
		}
	}
}

// receiveQueued takes what is in the queue. The timeout is for each step: a catch-up may be long.
func (r *Reader) receiveQueued(ctx context.Context) error {
	inTime, cancel := context.WithTimeout(ctx, r.session.Settings.Timeout)
	defer cancel()
	me, err := r.session.Identity(inTime)
	if err != nil {
		return err
	}
	r.decided = me.Cursor
	if r.Feed == nil {
		g, err := r.Open(inTime)
		if err == nil {
			err = r.Begin(ctx, g)
		}
		if err != nil {
			return err
		}
	}
	for crossings := r.Crossings; err == nil && r.Inbox.Cursor < me.Cursor+me.Queued && r.Crossings == crossings; {
		select {
		case p := <-r.Pushes:
			_, err = r.Take(ctx, p)
		case <-time.After(r.session.Settings.Timeout):
			err = context.DeadlineExceeded
		case <-ctx.Done():
			err = ctx.Err()
		}
	}
	return err
}
