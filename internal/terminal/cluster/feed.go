package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/internal/sys/onpanic"
	"parley/internal/terminal/app"
	"parley/internal/terminal/event"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/profile"
	"parley/realnet/client"
)

// Reader consumes the account's event feed for one terminal profile. Only one process per profile can have a Reader.
// Each event is stored in the local inbox file, then acknowledged to the cluster, and then shown.
type Reader struct {
	session *Session
	lock    *client.FileLock
	Inbox   *profile.Inbox
	Feed    app.Feed
	Pushes  chan Push

	// committedCursor is the last event whose acknowledgement is known to be committed.
	committedCursor uint64
	// MaxCatchUp limits the messages fetched for a catch-up event, which stands for room messages that did not fit in
	// the account's queue. 0 means no limit.
	MaxCatchUp uint64
	// WaitForServers makes a room's catch-up retry indefinitely while the servers are unavailable.
	WaitForServers bool
	// sawRoomCatchUp is set when the feed delivers a catch-up event for a room, after which more such events may
	// follow. Receive resets it.
	sawRoomCatchUp bool
	// Crossings counts the restores and rollbacks that have renumbered the feed.
	Crossings int

	// Live makes the Reader also collect live changes: pushes that are not stored, such as reactions and typing
	// indicators.
	Live bool
	// Reads adds changes of read markers to the live changes. It requires Live.
	Reads             bool
	liveChanges       []replica.Push // live changes not yet returned by TakeLive
	conversationNames map[chat.ConversationID]string

	erased          event.Erased // erasures seen so far (see erased.go)
	erasuresPending bool         // there may be erasures that have not been fetched

	notifyRules NotifyRules // settings cached by PrepareAlerts
	// notifyCurrent is true while the cached notification settings are up to date.
	notifyCurrent bool

	userGroupsChanged bool
	privateChanged    bool
}

// Push is one item from the feed: an event, a live change, or the error that ended the feed.
type Push struct {
	push replica.Push
	err  error
}

// batchSize is the maximum number of events stored in one write.
const batchSize = 256

// OpenReader locks the profile's feed for this process and opens the inbox.
func (s *Session) OpenReader() (*Reader, error) {
	lock, err := s.Profile.LockFeed()
	if err != nil {
		return nil, err
	}
	mine, err := s.Profile.TryLockFeed(lock)
	if err != nil || !mine {
		lock.Close()
		if err == nil {
			err = &problem.Error{Exit: exit.Config, Class: "not applied", Code: problem.ProfileInUse,
				Text: fmt.Sprintf("profile %q is already in use in another terminal", s.Settings.Profile),
				Hint: "close the other parley, or sign in with another --profile. To see new messages while it runs, use parley unread"}
		}
		return nil, err
	}
	in, err := profile.OpenInbox(s.Profile.Path("inbox"))
	if err != nil {
		lock.Close()
		return nil, err
	}
	s.erasuresHandled.Store(true)
	return &Reader{session: s, lock: lock, Inbox: in, conversationNames: map[chat.ConversationID]string{}}, nil
}

// Close detaches from the feed, closes the inbox and releases the lock.
func (r *Reader) Close() {
	r.Release()()
	r.Inbox.Close()
	r.lock.Close()
}

// Attach starts reading the feed from the end of the inbox. Reading continues until ctx is done or Detach is called.
func (r *Reader) Attach(ctx context.Context) error {
	g, err := r.Open(ctx)
	if err != nil {
		return err
	}
	return r.Begin(ctx, g)
}

// Subscription is a feed subscription that a server has accepted. Open returns it and Begin starts reading it.
type Subscription struct {
	app.Feed
	from client.WatchFrom
	// rolledBack is true if the cluster has lost the last events in the inbox. The feed then starts at the cluster's
	// cursor.
	rolledBack      bool
	erased          erasureList
	erasuresUnknown bool // the query for erasures failed
}

// Open subscribes to the feed.
func (r *Reader) Open(ctx context.Context) (g Subscription, err error) {
	link := r.session.Link
	uid := r.session.Profile.Device.UID
	g.from = r.Inbox.Start(r.session.Profile.Device, link.Pos().Epoch)
	g.from.Reads = r.Reads
	g.from.Level = chat.NewestLevel
	// Always subscribe to live changes, because that is how the servers announce erasures.
	g.from.Live = true
	if g.Feed, err = link.Watch(ctx, g.from); isRollback(err) {
		g.from = client.WatchFrom{Cursor: true, Level: chat.NewestLevel, Live: true, Reads: r.Reads}
		g.rolledBack = true
		g.Feed, err = link.Watch(ctx, g.from)
	}
	if err == nil {
		var failed error
		g.erased, failed = r.session.fetchErasures(ctx, link, uid, false)
		g.erasuresUnknown = failed != nil
	}
	return g, err
}

// isRollback reports whether err means that the cluster has lost the last events in the inbox.
func isRollback(err error) bool {
	var ended *client.FeedEndedError
	return errors.As(err, &ended) && (ended.WentBack || ended.Why == replica.OtherHistory)
}

// Begin starts reading a feed that Open returned.
func (r *Reader) Begin(ctx context.Context, g Subscription) error {
	after := g.from.After
	epoch := g.Attached().Pos.Epoch
	if g.from.Cursor || epoch != g.from.Epoch {
		after = g.Attached().After
	}
	var err error
	if g.rolledBack {
		err = r.handleRollback(after, g.Anchor())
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
	r.erasuresPending = g.erasuresUnknown
	r.dropErased(g.erased)
	go forwardPushes(ctx, g.Feed, r.Pushes)
	return nil
}

// enterEpoch switches the inbox to the new epoch that a restore from a backup started. The feed continues after the
// given event number. It does nothing if the epoch is unchanged.
func (r *Reader) enterEpoch(epoch, after uint64) error {
	if max(epoch, 1) == r.Inbox.CurrentEpoch() {
		return nil
	}
	r.committedCursor = after
	r.Crossings++
	clear(r.conversationNames)
	r.erased = event.Erased{}
	return r.Inbox.EnterEpoch(r.session.Profile.Device, epoch, after, r.session.Link.Kept)
}

// handleRollback makes the inbox continue after event number after, following a rollback of the whole cluster.
func (r *Reader) handleRollback(after uint64, anchor session.Anchor) error {
	r.session.HandleRollback()
	p := r.session.Profile
	p.Device.Cursor = 0 // the sign-in that set it may have been rolled back
	if err := p.Save(); err != nil {
		return err
	}
	r.committedCursor = after
	r.Crossings++
	clear(r.conversationNames)
	r.erased = event.Erased{}
	return r.Inbox.Rewind(after, anchor)
}

// forwardPushes copies pushes from the event feed to a channel until the feed ends, and then sends the error.
func forwardPushes(ctx context.Context, f app.Feed, pushes chan<- Push) {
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

// Detach closes the feed immediately. Attach can reopen it.
func (r *Reader) Detach() {
	if r.Feed != nil {
		r.Feed.Close()
		r.Feed = nil
		r.Pushes = nil
	}
}

// FinalAckTimeout limits the wait for the final acknowledgement to commit.
const FinalAckTimeout = 3 * time.Second

// Release stops consuming the feed. The returned function waits for the cluster to commit the last acknowledgement and
// then closes the feed. Until it is committed, senders may find the queue full and be told that their messages were not
// delivered.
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
		if n == r.committedCursor {
			return
		}
		ctx, cancel := context.WithTimeout(context.Background(), FinalAckTimeout)
		defer cancel()
		if err := f.SettleIn(ctx, epoch, n); errors.Is(err, context.DeadlineExceeded) {
			r.session.Note(
				"the servers have not confirmed that these messages were received; the next parley read will try again",
			)
		}
	}
}

// Next waits for events and returns them once they are stored and acknowledged. The inbox discards duplicates. Next
// returns no events if only live changes arrived.
func (r *Reader) Next(ctx context.Context) ([]event.Event, error) {
	select {
	case p := <-r.Pushes:
		return r.Take(ctx, p)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// Take is like Next, for a caller that has already received the first push from Pushes.
func (r *Reader) Take(ctx context.Context, first Push) ([]event.Event, error) {
	var events []event.Event
	var ack chat.Event
	stored := 0 // number of events already stored before an epoch change
	marks := map[chat.ConversationID]uint64{}
	for p := first; ; {
		if p.err != nil {
			if ack.N == 0 && isRollback(p.err) {
				return nil, r.Attach(ctx)
			}
			if ack.N == 0 {
				return nil, p.err
			}
			r.Pushes <- p // requeue the error; there is space because we just received
			break
		}
		if !p.push.IsEvent() {
			r.notifyCurrent = r.notifyCurrent && !p.push.NotifyChanged
			r.privateChanged = r.privateChanged || p.push.NotifyChanged
			r.erasuresPending = r.erasuresPending || p.push.Erased
			r.userGroupsChanged = r.userGroupsChanged || p.push.UserGroupsChanged
			if r.Live {
				r.liveChanges = append(r.liveChanges, p.push)
			}
			if len(r.liveChanges) >= batchSize || len(r.Pushes) == 0 {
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
		more, err := r.toClientEvents(ctx, &p.push)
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
	r.prepareEvents(ctx, events[stored:])
	r.applyErasures(ctx, events[stored:])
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

// toClientEvents converts a feed event into client events. That is usually one event, but a catch-up event, which
// stands for a range of messages, yields one per message.
func (r *Reader) toClientEvents(ctx context.Context, p *replica.Push) ([]event.Event, error) {
	names := p.Names
	if p.Room != "" {
		names = [2]string{p.Room, p.Author}
	}
	switch kind := p.Event.Kind; {
	case kind == 0, r.Inbox.StoredBefore(p): // for an unknown kind, only the event number is stored
		return nil, nil
	case kind == chat.EditEvent && p.Message != nil && p.Message.Edited == 0:
		// The edit's text no longer exists, and this account may not see the current text.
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
	case kind >= chat.InteractionEvent: // only for a bot's own program
		return nil, nil
	case kind == chat.ErasedEvent:
		return []event.Event{r.erasedEvent(p, p.Event.To)}, nil
	case kind == chat.CatchUpEvent && p.Room != "":
		return r.catchUpRoom(ctx, p)
	case kind == chat.CatchUpEvent:
		return r.fetchDeferredMessages(ctx, p)
	case p.Room != "":
		e := r.roomEvent(event.KindMembership, p)
		e.Erased = kind == chat.RemovedEvent && r.wasRoomDeleted(ctx, p.Event)
		return []event.Event{e}, nil
	}
	return r.undeliverableEvents(ctx, p)
}

// roomEvent returns a room event of a kind other than a message.
func (r *Reader) roomEvent(kind string, p *replica.Push) event.Event {
	id := p.Event.Conversation
	return event.Event{N: p.Event.N, Epoch: p.Pos.Epoch, Pos: p.Event.Index, Kind: kind,
		Me:      uint64(r.session.Profile.Device.UID),
		Members: event.MembersOf(p.Members, id), Names: [2]string{p.Room}, Conversation: id, Seq: p.Event.From,
		Change: p.Event.Kind}
}

// erasedEvent returns an event that marks a range of messages as erased. The range starts with the first message of the
// pushed event and ends at sequence number to.
func (r *Reader) erasedEvent(p *replica.Push, to uint64) event.Event {
	e := r.roomEvent(event.KindSkipped, p)
	if p.Room == "" {
		e.Names = p.Names
	}
	return e.AsErased(p.Event.From, to)
}

// catchUpRoom fetches the room messages that were not queued because the user's queue was too long. A user who has
// since left a private room gets none of them.
func (r *Reader) catchUpRoom(ctx context.Context, p *replica.Push) ([]event.Event, error) {
	r.sawRoomCatchUp = true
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

// fetchDeferredMessages fetches the direct messages that were not queued for this account because its queue was full.
func (r *Reader) fetchDeferredMessages(ctx context.Context, p *replica.Push) ([]event.Event, error) {
	var events []event.Event
	err := r.forEachMessage(ctx, p, func(m *chat.Message) {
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

// undeliverableEvents returns events for the ranges of the user's own messages that a deleted account never received.
// Messages written by the deleted account are excluded, so there may be several ranges or none.
func (r *Reader) undeliverableEvents(ctx context.Context, p *replica.Push) ([]event.Event, error) {
	var events []event.Event
	me := r.session.Profile.Device.UID
	err := r.forEachMessage(ctx, p, func(m *chat.Message) {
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

// forEachMessage fetches the range of messages that a pushed event refers to, and calls take for each one that is not
// erased.
func (r *Reader) forEachMessage(ctx context.Context, p *replica.Push, take func(*chat.Message)) error {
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
				Text: fmt.Sprintf("event %d refers to messages %d to %d, which the server did not return",
					p.Event.N, p.Event.From, p.Event.To)}
		}
		for i := range reply.Thread.Messages {
			m := &reply.Thread.Messages[i]
			if after = m.Seq; after <= p.Event.To { // a page that skips erased messages can overshoot the range
				take(m)
			}
		}
	}
	return nil
}

// FeedEnd returns the number of the last event that is currently in the feed.
func (s *Session) FeedEnd(ctx context.Context) (uint64, error) {
	me, err := s.Identity(ctx)
	return me.Cursor + me.Queued, err
}

// Receive attaches to the feed and stores all events that are currently queued. Rooms send their catch-up events only
// after an acknowledgement has shortened the queue, so Receive waits for the acknowledgement to commit and checks
// again.
func (r *Reader) Receive(ctx context.Context) error {
	for first := true; ; first = false {
		r.sawRoomCatchUp = false
		if err := r.receiveQueued(ctx); err != nil {
			return err
		}
		if (!first && !r.sawRoomCatchUp) || r.committedCursor >= r.Inbox.Cursor {
			return nil
		}
		inTime, cancel := context.WithTimeout(ctx, r.session.Settings.Timeout)
		err := r.Feed.SettleIn(inTime, r.Inbox.CurrentEpoch(), r.Inbox.Cursor)
		cancel()
		if err != nil {
			return ctx.Err() // the events received so far can still be shown
		}
	}
}

// receiveQueued stores the events that are currently queued. The timeout applies to each step, because a catch-up can
// take a long time.
func (r *Reader) receiveQueued(ctx context.Context) error {
	inTime, cancel := context.WithTimeout(ctx, r.session.Settings.Timeout)
	defer cancel()
	me, err := r.session.Identity(inTime)
	if err != nil {
		return err
	}
	r.committedCursor = me.Cursor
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

// readerPatience is how long OpenReaderSoon waits for another process to release the profile's feed.
const readerPatience = 3 * time.Second

// OpenReaderSoon is like OpenReader, but waits for a short-lived reader, such as an overlapping run of the same script.
func (s *Session) OpenReaderSoon(ctx context.Context) (*Reader, error) {
	ctx, cancel := context.WithTimeout(ctx, min(readerPatience, s.Settings.Timeout))
	defer cancel()
	for {
		r, err := s.OpenReader()
		if !problem.HasCode(err, problem.ProfileInUse) {
			return r, err
		}
		select {
		case <-ctx.Done():
			return nil, err
		case <-time.After(app.BetweenRounds):
		}
	}
}
