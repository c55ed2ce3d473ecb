package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet"
)

// reader is the one process of a profile that reads its feed: what comes is stored, then
// acknowledged, then shown.
type reader struct {
	seat   *seat
	lock   *realnet.FileLock
	inbox  *inbox
	feed   feed
	pushes chan pushed

	decided  uint64 // the cluster knows that events up to here are received
	most     uint64 // how many messages of a room's catch-up are fetched; 0: all
	patient  bool   // such a catch-up waits for servers as long as it takes
	caughtUp bool   // a room's catch-up has come; receive resets it
}

// pushed is what the feed gave: an event, or why there will be no more.
type pushed struct {
	push replica.Push
	err  error
}

// batchSize is how many events are stored at once, when so many have come.
const batchSize = 256

// openReader takes the profile's feed for this process.
func (s *seat) openReader() (*reader, error) {
	lock, err := s.profile.lockFeed()
	if err != nil {
		return nil, err
	}
	mine, err := lock.TryLock()
	if err != nil || !mine {
		lock.Close()
		if err == nil {
			err = &problem{exit: exitNotApplied, class: "not applied",
				text: fmt.Sprintf("another parley is reading the messages of profile %q", s.settings.profile),
				hint: "close it, or use another --profile"}
		}
		return nil, err
	}
	in, err := openInbox(s.profile.path("inbox"))
	if err != nil {
		lock.Close()
		return nil, err
	}
	return &reader{seat: s, lock: lock, inbox: in}, nil
}

func (r *reader) close() {
	r.release()()
	r.inbox.close()
	r.lock.Close()
}

// attach begins to read the feed, where the inbox ends. It reads until ctx ends, or detach.
func (r *reader) attach(ctx context.Context) error {
	f, from, err := r.open(ctx)
	if err != nil {
		return err
	}
	return r.begin(ctx, f, from)
}

// open asks for the feed.
func (r *reader) open(ctx context.Context) (feed, realnet.WatchFrom, error) {
	from := r.inbox.start(r.seat.profile.device, r.seat.link.Pos().Epoch)
	from.Rooms = true
	f, err := r.seat.link.Watch(ctx, from)
	return f, from, err
}

// begin takes the feed that was granted.
func (r *reader) begin(ctx context.Context, f feed, from realnet.WatchFrom) error {
	after, epoch := from.After, f.Attached().Pos.Epoch
	if from.Cursor || epoch > from.Epoch {
		after = f.Attached().After
	}
	if err := errors.Join(r.enterEpoch(epoch, after), r.inbox.begin(uint64(r.seat.profile.device.UID), after)); err != nil {
		f.Close()
		return err
	}
	r.feed, r.pushes = f, make(chan pushed, batchSize)
	go pump(ctx, f, r.pushes)
	return nil
}

// enterEpoch has the inbox go on behind an event of this epoch, if it is another one.
func (r *reader) enterEpoch(epoch, after uint64) error {
	if max(epoch, 1) == r.inbox.epoch() {
		return nil
	}
	r.decided = after
	return r.inbox.enterEpoch(r.seat.profile.device, epoch, after, r.seat.link.Kept)
}

// pump moves events from the feed to a channel until the feed ends, and says why.
func pump(ctx context.Context, f feed, pushes chan<- pushed) {
	for {
		p, err := f.Next(ctx)
		select {
		case pushes <- pushed{p, err}:
		case <-ctx.Done():
			return
		}
		if err != nil {
			return
		}
	}
}

func (r *reader) detach() {
	if r.feed != nil {
		r.feed.Close()
		r.feed, r.pushes = nil, nil
	}
}

// settleWithin is how long the last word about what came here may take. Older servers need two seconds.
const settleWithin = 3 * time.Second

// release takes nothing more from the feed. What it returns leaves it, as soon as the cluster has decided that what came
// is received: until then others find the queue full, and may be told that their messages were not delivered.
func (r *reader) release() (leave func()) {
	f, n := r.feed, r.inbox.cursor
	if r.feed, r.pushes = nil, nil; f == nil {
		return func() {}
	}
	return func() {
		defer f.Close()
		if n == r.decided {
			return
		}
		ctx, cancel := context.WithTimeout(context.Background(), settleWithin)
		defer cancel()
		if err := f.Settle(ctx, n); errors.Is(err, context.DeadlineExceeded) {
			r.seat.note("the servers could not note yet that these messages were received; the next parley read does it")
		}
	}
}

// next waits for events, and returns them when they are stored and acknowledged. The inbox drops what it has.
func (r *reader) next(ctx context.Context) ([]event, error) {
	select {
	case p := <-r.pushes:
		return r.take(ctx, p)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// take is next, with the first event in hand.
func (r *reader) take(ctx context.Context, first pushed) ([]event, error) {
	var events []event
	var ack chat.Event
	stored := 0 // events from before a restore
	marks := map[chat.ConversationID]uint64{}
	for p := first; ; {
		if p.err != nil {
			if len(events) == 0 {
				return nil, p.err
			}
			r.pushes <- p // for the next time; there is room, since we took something out
			break
		}
		if p.push.Pos.Epoch > r.inbox.epoch() {
			if err := r.inbox.store(events[stored:], ack.N); err != nil {
				return nil, err
			}
			if err := r.enterEpoch(p.push.Pos.Epoch, p.push.Event.N-1); err != nil {
				return nil, err
			}
			stored = len(events)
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
		if len(events) >= batchSize || len(r.pushes) == 0 {
			break
		}
		p = <-r.pushes
	}
	r.seat.addQuotes(ctx, events[stored:])
	if err := r.inbox.store(events[stored:], ack.N); err != nil {
		return nil, err
	}
	r.feed.Ack(ack.N, listMarks(marks)...)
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
func (r *reader) convert(ctx context.Context, p *replica.Push) ([]event, error) {
	names := p.Names
	if p.Room != "" {
		names = [2]string{p.Room, p.Author}
	}
	switch kind := p.Event.Kind; {
	case r.inbox.had(p):
		return nil, nil
	case p.Message != nil && (kind == chat.MessageEvent || kind == chat.EditEvent):
		e := r.seat.profile.device.event(p.Members, names, p.Pos, p.Message)
		e.N, e.Recreated = p.Event.N, p.Recreated
		if kind == chat.EditEvent {
			e.Kind, e.Pos, e.Recreated = kindEdit, p.Event.Index, 0
		}
		return []event{e}, nil
	case kind == chat.CatchUpEvent && p.Room != "":
		return r.catchUpRoom(ctx, p)
	case kind == chat.CatchUpEvent:
		return r.catchUp(ctx, p)
	case p.Room != "":
		return []event{r.roomEvent(kindMembership, p)}, nil
	}
	return r.undeliverable(ctx, p)
}

// roomEvent is an event of a room that is no message.
func (r *reader) roomEvent(kind string, p *replica.Push) event {
	id := p.Event.Conversation
	return event{N: p.Event.N, Epoch: p.Pos.Epoch, Pos: p.Event.Index, Kind: kind, Me: uint64(r.seat.profile.device.UID),
		Members: membersOf(p.Members, id), Names: [2]string{p.Room}, Conversation: id, Seq: p.Event.From, Change: p.Event.Kind}
}

// catchUpRoom fetches what a room did not write into a long queue. Who has left a private room since gets none of it.
func (r *reader) catchUpRoom(ctx context.Context, p *replica.Push) ([]event, error) {
	r.caughtUp = true
	after, to := p.Event.From-1, p.Event.To
	if r.most > 0 && to-after > r.most {
		after = to - r.most
	}
	q := replica.History{Conversation: p.Event.Conversation, After: after}
	events, err := r.seat.messages(ctx, q, int(to-after))
	for err != nil && r.patient && ctx.Err() == nil && asProblem(err).exit == exitNotApplied {
		time.Sleep(betweenRounds)
		events, err = r.seat.messages(ctx, q, int(to-after))
	}
	events = slices.DeleteFunc(events, func(e event) bool { return e.Seq > to })
	if len(events) > 0 && after >= p.Event.From {
		skipped := r.roomEvent(kindSkipped, p)
		skipped.To = after
		events = slices.Insert(events, 0, skipped)
	}
	for i := range events {
		events[i].N, events[i].More = p.Event.N, i < len(events)-1
	}
	return events, err
}

// catchUp fetches the messages that were deferred while the queue was full.
func (r *reader) catchUp(ctx context.Context, p *replica.Push) ([]event, error) {
	var events []event
	err := r.messages(ctx, p, func(m *chat.Message) {
		e := r.seat.profile.device.event(p.Members, p.Names, p.Pos, m)
		e.N, e.More = p.Event.N, m.Seq < p.Event.To
		events = append(events, e)
	})
	return events, err
}

// undeliverable tells which of one's own messages a deleted account never received. What that account wrote itself stands
// between them: it is left out, so there may be several stretches, or none.
func (r *reader) undeliverable(ctx context.Context, p *replica.Push) ([]event, error) {
	var events []event
	me := r.seat.profile.device.UID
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
			events = append(events, event{
				N: p.Event.N, Epoch: p.Pos.Epoch, Pos: p.Event.Index, Kind: kindUndeliverable, Me: uint64(me),
				Members: [2]uint64{uint64(p.Members[0]), uint64(p.Members[1])}, Names: p.Names, Seq: m.Seq, To: m.Seq,
			})
		}
	})
	return events, err
}

// messages fetches those that an event names.
func (r *reader) messages(ctx context.Context, p *replica.Push, take func(*chat.Message)) error {
	for after := p.Event.From - 1; after < p.Event.To; {
		q := replica.History{Members: p.Members, After: after, Limit: min(int(p.Event.To-after), 100)}
		reply, err := r.seat.ask(ctx, q)
		if err != nil {
			return err
		}
		if reply.Thread == nil || len(reply.Thread.Messages) == 0 {
			return &problem{exit: exitBug, text: fmt.Sprintf("event %d names messages %d to %d, which are not there",
				p.Event.N, p.Event.From, p.Event.To)}
		}
		for i := range reply.Thread.Messages {
			m := &reply.Thread.Messages[i]
			take(m)
			after = m.Seq
		}
	}
	return nil
}

// end asks where the feed ends now.
func (s *seat) end(ctx context.Context) (uint64, error) {
	me, err := s.identity(ctx)
	return me.Cursor + me.Queued, err
}

// receive attaches, and takes all events that there are now. Rooms tell what they have held back only when the cluster
// knows that the queue is short again, so it looks once more after that.
func (r *reader) receive(ctx context.Context) error {
	for first := true; ; first = false {
		r.caughtUp = false
		if err := r.receiveQueued(ctx); err != nil {
			return err
		}
		if !first && !r.caughtUp || r.decided >= r.inbox.cursor {
			return nil
		}
		inTime, cancel := context.WithTimeout(ctx, r.seat.settings.timeout)
		err := r.feed.Settle(inTime, r.inbox.cursor)
		if cancel(); err != nil {
			return ctx.Err() // what has come can be shown
		}
	}
}

// receiveQueued takes what is in the queue. The timeout is for each step: a catch-up may be long.
func (r *reader) receiveQueued(ctx context.Context) error {
	inTime, cancel := context.WithTimeout(ctx, r.seat.settings.timeout)
	defer cancel()
	me, err := r.seat.identity(inTime)
	if err != nil {
		return err
	}
	r.decided = me.Cursor
	if r.feed == nil {
		f, from, err := r.open(inTime)
		if err == nil {
			err = r.begin(ctx, f, from)
		}
		if err != nil {
			return err
		}
	}
	for err == nil && r.inbox.cursor < me.Cursor+me.Queued {
		select {
		case p := <-r.pushes:
			_, err = r.take(ctx, p)
		case <-time.After(r.seat.settings.timeout):
			err = context.DeadlineExceeded
		case <-ctx.Done():
			err = ctx.Err()
		}
	}
	return err
}
