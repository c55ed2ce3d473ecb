package webapi

// This file performs the I/O for a socket's redelivery.Machine. It sends envelopes, and feeds the responses of the bot
// and the cluster back into the machine.

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/web/internal/httpbase"
	"parley/realnet/web/internal/redelivery"
	"parley/realnet/wire"
)

const (
	messagesPerRead = 32
	// lastNoteTimeout limits how long a closing socket, and thus a stopping server, waits to store its final delivery
	// state.
	lastNoteTimeout = time.Second
)

// heldReceipt is the delivery receipt of a direct message. It is sent to the cluster once the feed cursor passes the
// message's event.
type heldReceipt struct {
	event uint64
	chat.Mark
}

// signal wakes one goroutine. Signals that arrive while it is busy are coalesced.
type signal chan struct{}

func newSignal() signal { return make(signal, 1) }

func (s signal) send() {
	select {
	case s <- struct{}{}:
	default:
	}
}

// wait blocks until the signal is sent. It returns false if ctx ends first.
func (s signal) wait(ctx context.Context) bool {
	select {
	case <-s:
		return true
	case <-ctx.Done():
		return false
	}
}

// step feeds one input to the redelivery state machine. It advances the cursor of the bot's event feed and wakes other
// goroutines, and leaves the rest of the output to the caller.
func (s *socketFeed) step(in redelivery.Input) (out redelivery.Output) {
	s.mu.Lock()
	defer s.mu.Unlock()
	deadline := s.machine.Deadline()
	s.machine.Step(s.now(), in, &out)
	if out.Cursor != 0 && !s.closed {
		s.acknowledgeFeed(out.Cursor, out.SaveCursorNow)
	}
	if s.machine.Deadline() < deadline {
		s.noteSooner.send()
	}
	if out.Ping {
		s.pingNow.send()
	}
	if out.OfferResult != redelivery.Full && s.stepped != nil {
		close(s.stepped)
		s.stepped = nil
	}
	return out
}

// nextStep returns a channel that is closed when the redelivery state machine may have changed.
func (s *socketFeed) nextStep() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stepped == nil {
		s.stepped = make(chan struct{})
	}
	return s.stepped
}

// stepWhenReady offers an envelope to the redelivery state machine, and retries while the machine has no room for it.
// It returns the verdict Full only if the turn has ended.
func (s *socketFeed) stepWhenReady(offer redelivery.Offer) redelivery.Output {
	for {
		stepped := s.nextStep()
		out := s.step(offer)
		if out.OfferResult != redelivery.Full {
			return out
		}
		select {
		case <-stepped:
		case <-s.ctx.Done():
			return out
		}
	}
}

// inspect calls read on the socket's redelivery state machine while holding the lock.
func inspect[T any](s *socketFeed, read func(*redelivery.Machine) T) T {
	s.mu.Lock()
	defer s.mu.Unlock()
	return read(&s.machine)
}

// acknowledgeFeed acknowledges the feed up to cursor. The caller holds mu.
func (s *socketFeed) acknowledgeFeed(cursor uint64, hurry bool) {
	ack := replica.Ack{Sub: s.sub, N: cursor, Now: hurry}
	for len(s.heldMarks) > 0 && s.heldMarks[0].event <= cursor {
		mark := s.heldMarks[0].Mark
		s.heldMarks = s.heldMarks[1:]
		ack.Marks = slices.DeleteFunc(ack.Marks, func(m chat.Mark) bool { return m.Conversation == mark.Conversation })
		ack.Marks = append(ack.Marks, mark)
	}
	s.acked = cursor
	// If the session has closed, Receive reports it.
	_ = s.session.Send(&wire.ClientFrame{Acks: []*wire.Ack{wire.EncodeAck(&ack)}})
}

// sendFeedEvent offers the envelopes for a message in the feed event with the given number.
func (s *socketFeed) sendFeedEvent(event uint64, m chat.Message, change messageChange) error {
	events, skipped, err := s.eventsOf(m, change)
	if skipped {
		s.countSkipped(event)
	}
	for i := 0; err == nil && i < len(events); i++ {
		if events[i].isMention() && m.Edited > change.edit {
			if len(s.mentionedThrough) >= chat.MaxOpenEnvelopes {
				clear(s.mentionedThrough)
			}
			s.mentionedThrough[m.Index] = m.Edited
		}
		place := chat.EnvelopePlace{After: event - 1, Seq: m.Seq, Mention: events[i].isMention()}
		envelope := chat.Envelope{Place: place, Conversation: m.Conversation, Edit: change.edit,
			Reaction: change.reaction, EditDate: change.dateMs}
		err = s.offerEnvelope(envelope, m, events[i])
	}
	return err
}

func (s *socketFeed) eventsOf(m chat.Message, change messageChange) (events []apiEvent, skipped bool, err error) {
	err = s.withCall(func(c *apiCall) (err error) {
		build := c.eventsForMessage
		if change.reaction != (chat.ReportedReaction{}) {
			build = c.eventsForReaction
		}
		events, skipped, err = build(m, change, s.backlogCutoff)
		return err
	})
	return events, skipped, err
}

// sendReaction offers the envelope for a reaction event.
func (s *socketFeed) sendReaction(e chat.Event) error {
	messages, err := s.readMessages(e.Conversation, e.From-1, 1)
	if err != nil || len(messages) == 0 || messages[0].Seq != e.From {
		return err
	}
	reaction := chat.ReportedReaction{Actor: e.Actor, Emoji: e.Emoji, Removed: e.Kind == chat.ReactionRemovedEvent,
		Date: e.Date}
	return s.sendFeedEvent(e.N, messages[0], messageChange{edit: e.Index, reaction: reaction})
}

// offerEnvelope writes a Socket Mode envelope if the redelivery state machine decides to send it. It blocks while too
// many envelopes are unacknowledged or unread.
func (s *socketFeed) offerEnvelope(envelope chat.Envelope, m chat.Message, e apiEvent) error {
	// Include the time in the event ID, because log indexes are reused after a restore.
	position := cmp.Or(envelope.Edit, m.Index)
	if e.isMention() { // a message has one mention, whether or not an edit added it
		position = m.Index
	}
	id := fmt.Sprintf("Ev%.12X", sha256.Sum256(fmt.Appendln(nil, s.botID, e.kind, position, m.Time)))
	out := s.stepWhenReady(redelivery.Offer{Envelope: envelope, ID: id, ToBot: e.toBot})
	if out.OfferResult != redelivery.Send {
		return s.ctx.Err()
	}
	reason := ""
	if out.Attempt > 0 {
		reason = "timeout"
	}
	team := s.api.teamID()
	return s.write(s.r.Context(), object{
		"type": "events_api", "envelope_id": id, "accepts_response_payload": false, "retry_attempt": out.Attempt,
		"retry_reason": reason,
		"payload": object{
			"type": "event_callback", "team_id": team, "api_app_id": s.api.appID(),
			"event": e.body, "event_id": id, "event_time": e.dateMs / 1000,
			"authorizations": []object{{"team_id": team, "user_id": s.botID, "is_bot": true}},
		},
	})
}

// readMessages returns the next messages of a conversation, or none if the bot may not read it.
func (s *socketFeed) readMessages(in chat.ConversationID, after uint64, limit int) (messages []chat.Message, _ error) {
	err := s.withCall(func(c *apiCall) error {
		page, err := c.readHistory(apiChannel{ID: in}, replica.History{After: after, Limit: limit})
		if err == nil {
			messages = page.Messages
		}
		return err
	})
	if hasErrorCode(err, "channel_not_found") {
		return nil, nil
	}
	return messages, err
}

// redeliverLoop sends the redeliveries that become due after each pong. It runs concurrently with the sending of new
// envelopes.
func (s *socketFeed) redeliverLoop() error {
	for s.pongReceived.wait(s.ctx) {
		if _, err := s.redeliverDue(); err != nil {
			return err
		}
	}
	return nil
}

// redeliverDue redelivers the envelopes that are due. It reads their messages again, so that pending envelopes store no text
// and erased text is never redelivered. It returns the places of the messages that have become too old.
func (s *socketFeed) redeliverDue() (tooOld []chat.EnvelopePlace, err error) {
	var page []chat.Message
	for _, e := range inspect(s, (*redelivery.Machine).Due) {
		isWanted := func(m chat.Message) bool { return m.Conversation == e.Conversation && m.Seq == e.Place.Seq }
		if !slices.ContainsFunc(page, isWanted) {
			page, err = s.readMessages(e.Conversation, e.Place.Seq-1, messagesPerRead)
		}
		if err != nil {
			return nil, err
		}
		if i := slices.IndexFunc(page, isWanted); i < 0 {
			s.step(redelivery.Undeliverable{Place: e.Place})
		} else if skipped, err := s.redeliver(e, page[i]); err != nil {
			return nil, err
		} else if skipped {
			tooOld = append(tooOld, chat.EnvelopePlace{After: e.Place.After, Seq: e.Place.Seq})
		}
	}
	return slices.Compact(tooOld), nil // a message and its mention count once
}

func (s *socketFeed) redeliver(envelope chat.Envelope, m chat.Message) (skipped bool, _ error) {
	change := messageChange{edit: envelope.Edit, addsMention: envelope.Place.Mention, dateMs: envelope.EditDate,
		reaction: envelope.Reaction}
	events, skipped, err := s.eventsOf(m, change)
	if err == nil {
		err = s.checkTurn()
	}
	if err != nil {
		return false, err
	}
	for _, e := range events {
		if e.isMention() == envelope.Place.Mention {
			return false, s.offerEnvelope(envelope, m, e)
		}
	}
	s.step(redelivery.Undeliverable{Place: envelope.Place})
	return skipped, nil
}

// loadDeliveryState reads from the replica which envelopes the bot hasn't acknowledged, and passes that to the
// redelivery state machine. It also checks the token.
func (s *socketFeed) loadDeliveryState(ctx context.Context) error {
	var stored redelivery.Stored
	err := s.withView(ctx, func(v botView) {
		// The result is zero if the device was signed out, in which case the feed closes too.
		attachment, _ := v.state.Attach(chat.DeviceID(s.device))
		stored = redelivery.Stored{
			Delivery: v.state.Bots().Delivery(v.bot), Cursor: attachment.Cursor,
			RetryForever: v.options.RetryForever,
		}
	})
	if err == nil {
		s.step(stored)
	}
	return err
}

// syncNotes stores this socket's delivery state (which envelopes are unacknowledged) in the cluster. In between, it
// polls for the state of the bot's other sockets, for changed settings and for a revoked token, which follow
// doesn't notice while the bot is lagging.
func (s *socketFeed) syncNotes() error {
	ctx := s.ctx
	for readAt := s.now(); ctx.Err() == nil; {
		next := min(readAt+httpbase.PingEvery, inspect(s, (*redelivery.Machine).Deadline))
		select {
		case <-time.After(next - s.now()):
		case <-s.noteSooner:
			continue
		case <-ctx.Done():
			return nil
		}
		// After a failure, the redelivery state machine asks for the same write again.
		if s.writeNote(ctx, s.step(redelivery.Tick{})) != nil {
			httpbase.Sleep(ctx, time.Second)
		}
		if err := cmp.Or(s.loadDeliveryState(ctx), s.checkTurn()); err != nil {
			return err
		}
		readAt = s.now()
	}
	return nil
}

// writeLastNote stores the final delivery state, so that the next socket doesn't redeliver what the bot has just
// acknowledged.
func (s *socketFeed) writeLastNote() {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(s.ctx), lastNoteTimeout)
	defer cancel()
	out := s.step(redelivery.Close{})
	if out.Note != nil && s.writeNote(ctx, out) == nil {
		// If this fails, the next Close writes the note again.
		_ = s.loadDeliveryState(ctx)
	}
}

func (s *socketFeed) writeNote(ctx context.Context, out redelivery.Output) error {
	if out.Note == nil {
		return nil
	}
	note := *out.Note
	note.Device = chat.DeviceID(s.device)
	if last := out.LastGivenUp; len(note.GivenUp) > 0 {
		var in apiChannel
		if err := s.withView(ctx, func(v botView) { in = v.findForEvent(last.Conversation) }); err != nil {
			return err
		}
		note.Event = subscriptionFor(in, last.Place.Mention).String()
		if last.ReportsReaction() {
			note.Event = subscriptionForReaction(last.Reaction).String()
		}
		note.Channel = chat.SanitizeLine(in.Name, chat.MaxRefusalText)
		note.Date = time.Now().UnixMilli()
	}
	ctx, cancel := s.api.cfg.Gateway.WithClusterTimeout(ctx, postTimeout)
	defer cancel()
	return s.api.cfg.Gateway.RecordUnacknowledged(ctx, note)
}
