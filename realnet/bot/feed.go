package bot

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"log/slog"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/client"
)

// Messages yields the messages in the bot's conversations, in order within each conversation, starting with those that
// arrived while the bot was offline. It skips the bot's own messages, notices such as topic changes, deleted messages
// and edits.
//
// A message counts as handled when the loop body finishes, including by break or return. If the body panics, the
// process exits or ctx has been cancelled by then, the message is not handled and will be yielded again.
//
// The loop waits out any server failures. It ends when ctx is cancelled or the bot can't continue, and [Bot.Err] then
// returns the reason. Only one loop may run at a time.
func (b *Bot) Messages(ctx context.Context) iter.Seq[*Message] {
	return func(yield func(*Message) bool) {
		b.events(ctx, true)(func(e Event) bool { return yield(e.(*Message)) })
	}
}

// Events is like Messages, but also yields clicks, slash commands and reactions.
//
// A click or slash command is yielded at most once, and only within a minute. Its user is told if the bot doesn't
// respond within that minute, so call Flush before slow work.
func (b *Bot) Events(ctx context.Context) iter.Seq[Event] { return b.events(ctx, false) }

func (b *Bot) events(ctx context.Context, onlyMessages bool) iter.Seq[Event] {
	return func(yield func(Event) bool) {
		if !b.reading.CompareAndSwap(false, true) {
			panic("bot: two loops over Messages or Events at a time")
		}
		defer b.reading.Store(false)
		err := errHistoryChanged
		for errors.Is(err, errHistoryChanged) {
			r := &feedReader{Bot: b, yield: yield, onlyMessages: onlyMessages}
			if err = r.run(ctx); r.loopExited && (err == errLoopExited || errors.Is(err, errHistoryChanged)) {
				err = nil
			}
		}
		b.mu.Lock()
		defer b.mu.Unlock()
		b.err = err
	}
}

// Err returns the error that ended the last loop over Messages or Events. It is nil if the body exited the loop and the
// response was sent.
func (b *Bot) Err() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.err
}

var (
	errHistoryChanged = errors.New("the cluster went back to an earlier time")
	errLoopExited     = errors.New("the body has left the loop")
)

// feedReader follows the bot's event feed until the cluster is restored or rolled back.
type feedReader struct {
	*Bot
	yield        func(Event) bool
	onlyMessages bool
	loopExited   bool // yield has returned false

	feed      *client.Feed
	history   historyID
	position  feedPosition // the position as stored in the state file
	responded bool         // whether the current event has produced a response
}

// run handles feed events until an error occurs. After errHistoryChanged, the caller continues with a new feedReader.
func (r *feedReader) run(ctx context.Context) error {
	if err := r.withStateLock(ctx, func() error { return r.openFeed(ctx) }); err != nil {
		return err
	}
	defer r.feed.Close()
	for {
		p, err := r.feed.Next(ctx)
		switch {
		case err != nil:
			return r.withStateLock(ctx, func() error { return r.handleFeedEnd(err) })
		case p.Pos.Epoch != r.history.Epoch:
			return errHistoryChanged
		case p.IsEvent():
			if err := r.handleEvent(ctx, &p); err != nil {
				return err
			}
		}
	}
}

// openFeed sends the pending commands and opens the feed at the stored position. The caller must hold stateLock.
func (r *feedReader) openFeed(ctx context.Context) (err error) {
	if _, err := r.checkHistory(ctx); err != nil {
		return err
	}
	if _, err := r.sendPending(ctx); err != nil {
		return err
	}
	r.history = r.state.History
	from := client.WatchFrom{Cursor: true, Level: chat.NewestLevel}
	if at := r.state.Place; at != nil {
		r.position = *at
		from.Cursor = false
		from.After = at.Event
		from.Anchor = at.Anchor
		from.Epoch = r.history.Epoch
	}
	if r.feed, err = r.client.Watch(ctx, from); err != nil {
		return r.handleFeedEnd(err)
	}
	if from.Cursor {
		r.position = feedPosition{Event: r.feed.Attached().After}
	}
	if r.feed.Attached().Pos.Epoch != r.history.Epoch {
		r.feed.Close()
		return errHistoryChanged
	}
	r.feed.Ack(r.position.Event) // the previous run may have exited before acknowledging it
	return nil
}

// handleFeedEnd maps the error that ended a feed to the error that run returns. If the stored position is no longer
// valid, it clears the position and returns errHistoryChanged. The caller must hold stateLock.
func (r *feedReader) handleFeedEnd(err error) error {
	var ended *client.FeedEndedError
	switch {
	case errors.As(err, &ended) && !ended.WentBack && ended.Why != replica.OtherHistory:
		return loggedOutError(ended.Why, ended.By)
	case ended == nil && !errors.As(err, new(*client.GapError)), r.state.Place == nil:
		return err
	}
	slog.Warn("bot: the saved position is not in the cluster's feed; continuing from the cluster's position",
		"reason", err)
	next := r.state
	next.Place = nil
	if err := r.save(next); err != nil {
		return err
	}
	return errHistoryChanged
}

// cursorSaveTimeout is how long the bot waits for the cluster to record its position in the event feed.
const cursorSaveTimeout = time.Second

// handleEvent processes a feed event, and acknowledges it once the position after it is stored.
func (r *feedReader) handleEvent(ctx context.Context, p *replica.Push) (err error) {
	e := p.Event
	behind := feedPosition{Event: p.Event.N}
	r.responded = false
	switch {
	case e.Kind == chat.MessageEvent && p.Message != nil:
		err = r.deliver(ctx, p.Message, p.Room, authorOf(p), behind)
	case e.Kind == chat.CatchUpEvent:
		err = r.catchUp(ctx, p)
	case r.onlyMessages:
	case e.Kind == chat.InteractionEvent && p.Interaction != nil:
		err = r.deliverInteraction(ctx, p, behind)
	case e.Kind == chat.ReactionAddedEvent, e.Kind == chat.ReactionRemovedEvent:
		err = r.deliverReaction(ctx, p, behind)
	}
	if err == nil && r.position.Event < e.N {
		_, err = r.commit(ctx, nil, behind)
	}
	if r.position.Event < e.N {
		return err
	}
	if p.Room == "" && (e.Kind == chat.MessageEvent || e.Kind == chat.CatchUpEvent) {
		r.feed.Ack(e.N, chat.Mark{Conversation: e.Conversation, Seq: e.To})
	} else {
		r.feed.Ack(e.N)
	}
	if r.responded && (err == nil || err == errLoopExited) {
		// The cluster records acknowledgements only periodically. If a backup were taken between the response and that
		// record, a restore would make the bot respond again. Recording the acknowledgement now only narrows that
		// window, and nothing else depends on it.
		ctx, cancel := context.WithTimeout(ctx, cursorSaveTimeout)
		defer cancel()
		_ = r.feed.Settle(ctx, e.N)
	}
	return err
}

func authorOf(p *replica.Push) string {
	switch {
	case p.Room != "":
		return p.Author
	case p.Message.Author == p.Members[0]:
		return p.Names[0]
	}
	return p.Names[1]
}

// catchUpPageSize is the number of messages that catchUp reads per request.
const catchUpPageSize = 100

// catchUp delivers the messages of a catch-up event, which replaces many message events. Some of them may have been
// erased or may no longer be accessible to the bot.
func (r *feedReader) catchUp(ctx context.Context, p *replica.Push) error {
	e := p.Event
	q := replica.History{Conversation: e.Conversation, After: max(e.From-1, r.position.Seq), Limit: catchUpPageSize}
	if p.Room == "" {
		q.Conversation = 0
		q.Members = p.Members
	}
	for q.After < e.To {
		page, err := r.readHistory(ctx, "read missed messages", q)
		if err != nil || len(page.Messages) == 0 {
			return err
		}
		for i := range page.Messages {
			m := &page.Messages[i]
			q.After = m.Seq
			if m.Seq > e.To {
				break
			}
			if err := r.deliver(ctx, m, p.Room, page.Author(i), feedPosition{Event: e.N - 1, Seq: m.Seq}); err != nil {
				return err
			}
		}
	}
	return nil
}

// readHistory reads a page of messages, which is empty if the bot may no longer read them. See awaitReply for what.
func (r *feedReader) readHistory(ctx context.Context, what string, q replica.History) (*replica.Thread, error) {
	reply, err := r.awaitReply(ctx, what, client.Request{Query: q})
	switch code := chat.Code(reply.Code); {
	case reply.Pos.Epoch != r.history.Epoch && reply.Pos.Epoch != 0:
		err = errHistoryChanged
	case code == chat.NotMember, code == chat.NoSuchRoom, code == chat.NoSuchMessage:
		err = nil
	}
	return cmp.Or(reply.Thread, &replica.Thread{}), err
}

// deliver yields a message unless the bot ignores it.
func (r *feedReader) deliver(ctx context.Context, m *chat.Message, room, author string, behind feedPosition) error {
	fromIgnoredProgram := m.Program && !r.hearPrograms
	if m.Author == r.account.UID || m.Notice || m.Unsent() || fromIgnoredProgram {
		return nil
	}
	return r.yieldEvent(ctx, m.Index, behind, newMessage(m, room, author, r.account.Name))
}

// yieldEvent yields the event at a log index, and then commits the response together with the position after the event.
func (r *feedReader) yieldEvent(ctx context.Context, index uint64, behind feedPosition, e Event) error {
	if err := ctx.Err(); err != nil { // the feed returns buffered events even after cancellation
		return err
	}
	var failed error // after a failed Flush, nothing may be committed, or a part would be missing
	collected := e.collector()
	parts := 0
	collected.flush = func(part []chat.Command) (refused error) {
		if parts++; failed == nil && (r.position.Message != index || parts > r.position.Parts) {
			at := r.position
			at.Message = index
			at.Parts = parts
			refused, failed = r.commit(ctx, part, at)
		}
		return errors.Join(failed, refused)
	}
	r.loopExited = !r.yield(e)
	collected.flush = nil
	if failed == nil {
		_, failed = r.commit(ctx, collected.takePart(), behind)
	}
	if failed == nil && r.loopExited {
		return errLoopExited
	}
	return failed
}

// commit stores a response and a feed position in one atomic write, and then sends the response.
func (r *feedReader) commit(ctx context.Context, answer []chat.Command, at feedPosition) (refused, err error) {
	err = r.withStateLock(ctx, func() (err error) {
		// After a restore, the response's sequence numbers may refer to different messages.
		if len(answer) > 0 {
			if same, err := r.checkHistory(ctx); err != nil {
				return err
			} else if !same {
				return errHistoryChanged
			}
		}
		next := r.state
		at.Anchor = r.feed.Anchor()
		next.Place = &at
		for _, cmd := range answer {
			next.addPending(cmd, true)
		}
		if err := r.save(next); err != nil {
			return err
		}
		r.position = at
		r.responded = r.responded || len(answer) > 0
		refused, err = r.sendPending(ctx)
		return err
	})
	return refused, err
}
