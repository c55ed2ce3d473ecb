package webapi

// This file follows a bot's feed for one of its sockets. Package redelivery decides when the cursor advances and which
// events are redelivered.

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet"
	"parley/realnet/web/internal/httpbase"
	"parley/realnet/web/internal/redelivery"
	"parley/realnet/wire"
)

// socketFeed is one turn of a socket, during which it sends the bot's events.
type socketFeed struct {
	*botSocket
	ctx     context.Context // cancelled when the turn ends
	end     context.CancelCauseFunc
	workers sync.WaitGroup
	session *realnet.GatewaySession

	// The goroutine that calls run owns these fields. backlogCutoff doesn't change once envelopes have been sent.
	backlogCutoff backlogCutoff
	attached      bool             // the first subscription has started
	lastProcessed uint64           // number of the last feed event turned into envelopes
	backlogEnd    uint64           // number of the last feed event from before the turn
	skipped       chat.NoteSkipped // the skipped events that haven't been reported yet
	// mentionedThrough maps a message whose mention was sent with a later text to that text's edit. The feed's events
	// for edits up to that one must not repeat the mention. Both are log positions.
	mentionedThrough map[uint64]uint64

	// These signals wake redeliverLoop and syncNotes, respectively.
	pongReceived, noteSooner signal

	mu      sync.Mutex // guards the fields below and session.Send
	machine redelivery.Machine
	// stepped is closed at the next step of the redelivery state machine. It is nil if no goroutine is waiting.
	stepped chan struct{}
	sub     uint64
	acked   uint64 // last feed event acknowledged to the cluster
	// heldMarks holds the delivery receipts of direct messages whose events haven't been acknowledged to the cluster
	// yet.
	heldMarks []heldReceipt
	closed    bool // session is closed
}

func newSocketFeed(socket *botSocket) *socketFeed {
	s := &socketFeed{botSocket: socket, pongReceived: newSignal(), noteSooner: newSignal(),
		mentionedThrough: map[uint64]uint64{}}
	s.ctx, s.end = context.WithCancelCause(s.r.Context())
	s.session = s.api.cfg.Gateway.Open(s.ctx, httpbase.ConnOf(s.r), s.api.cfg.ClientAddr(s.r))
	s.backlogCutoff.dateMs = time.Now().UnixMilli()
	return s
}

// run sends events until the turn ends, and returns why it did. The caller must then call close.
func (s *socketFeed) run() error {
	s.end(s.follow())
	// Save the delivery state before the bot learns of a disconnect and reconnects.
	s.writeLastNote()
	s.reportSkipped()
	return context.Cause(s.ctx)
}

// close waits for the turn's goroutines, and saves the acknowledgements that have arrived since run returned.
func (s *socketFeed) close() {
	s.workers.Wait()
	s.writeLastNote()
	s.mu.Lock()
	s.closed = true
	s.mu.Unlock()
	s.session.Close()
}

// start runs part in a goroutine, and ends the turn when it returns.
func (s *socketFeed) start(part func() error) {
	s.workers.Go(func() { s.end(part()) })
}

// follow sends the bot's feed. An election ends a subscription, in which case it subscribes again.
func (s *socketFeed) follow() error {
	err := s.checkTurn()
	for served := time.Now(); err == nil && s.keepsWaitingForFeed(time.Since(served)); {
		var attached bool
		if attached, err = s.subscribe(); attached {
			served = time.Now()
		} else {
			httpbase.Sleep(s.ctx, 200*time.Millisecond)
		}
	}
	return cmp.Or(err, errNoFeed)
}

// keepsWaitingForFeed reports whether a socket should stay open after having no subscription for the given time.
func (s *socketFeed) keepsWaitingForFeed(waited time.Duration) bool {
	return waited < postTimeout || (waited < time.Minute && s.api.cfg.Gateway.WaitedForRestart(postTimeout))
}

// subscribe runs one feed subscription, and returns a nil error if it is worth subscribing again. It starts after the
// last acknowledged event rather than the last one sent, because the cluster treats the starting point as acknowledged.
func (s *socketFeed) subscribe() (attached bool, err error) {
	s.mu.Lock()
	s.sub++
	attach := replica.Attach{Sub: s.sub, Device: s.device, After: s.acked, FromCursor: !s.attached, Rooms: true,
		Level: chat.NewestLevel}
	err = s.session.Send(&wire.ClientFrame{Attaches: []*wire.Attach{wire.EncodeAttach(&attach, s.secret)}})
	s.mu.Unlock()
	for err == nil {
		var f *wire.ServerFrame
		err = s.session.Receive(func(next *wire.ServerFrame) error { f = next; return nil })
		for _, a := range f.GetAttached() {
			attached = true
			err = s.handleAttached(a)
		}
		if slices.ContainsFunc(f.GetClosings(), func(c *wire.Closing) bool {
			return c.GetWhy() != wire.Why_WHY_RESUME
		}) {
			return attached, errSignedOut
		}
		for i := 0; err == nil && i < len(f.GetPushes()); i++ {
			err = s.handlePush(f.Pushes[i])
		}
		if slices.ContainsFunc(f.GetClosings(), (*wire.Closing).GetMoved) { // this server no longer grants feeds
			return attached, cmp.Or(err, errNoFeed)
		}
		if len(f.GetClosings()) > 0 {
			break
		}
	}
	return attached, err
}

// handleAttached handles the start of a subscription to the bot's event feed. On the first one, it redelivers the
// envelopes that earlier sockets left unacknowledged. The stored record of those envelopes is read only now, so that it
// is at least as recent as the feed cursor.
//
// A later subscription can start beyond lastProcessed if another socket has advanced the cursor. This socket then
// closes, because the next delivery state that it stores would wrongly mark the envelopes in between as done.
func (s *socketFeed) handleAttached(a *wire.Attached) error {
	if s.attached && a.GetAfter() > s.lastProcessed {
		return errFellBehind
	} else if s.attached {
		return nil
	}
	s.attached = true
	s.backlogCutoff.position = a.GetIndex()
	var err error
	if _, s.backlogEnd, err = s.readProgress(); err != nil {
		return err
	}
	if err := s.loadDeliveryState(s.ctx); err != nil {
		return err
	}
	s.start(s.syncNotes)
	s.markProcessed(a.GetAfter())
	tooOld, err := s.redeliverDue()
	if err != nil {
		return err
	}
	for _, place := range tooOld {
		if place.After < s.lastProcessed { // later events are counted when the feed repeats them
			s.countSkipped(place.After + 1)
		}
	}
	s.reportSkipped()
	// Start this only now, because two concurrent senders would reorder the envelopes.
	s.start(s.redeliverLoop)
	return nil
}

func (s *socketFeed) markProcessed(event uint64) {
	s.lastProcessed = max(s.lastProcessed, event)
	s.step(redelivery.OfferedThrough{Event: event})
	if event >= s.backlogEnd {
		s.reportSkipped()
	}
}

// countSkipped counts a message or reaction in a feed event as too old to deliver.
func (s *socketFeed) countSkipped(event uint64) {
	s.skipped = chat.NoteSkipped{Hash: s.hash, First: cmp.Or(s.skipped.First, event), Last: event,
		Count: s.skipped.Count + 1}
}

func (s *socketFeed) reportSkipped() {
	if s.skipped.Count == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(s.ctx), lastNoteTimeout)
	defer cancel()
	_ = s.api.cfg.Gateway.RecordSkippedEvents(ctx, s.skipped) // the count only informs administrators
	s.skipped = chat.NoteSkipped{}
}

func (s *socketFeed) handlePush(push *wire.Push) error {
	p, err := wire.DecodePush(push)
	if err != nil || !p.IsEvent() || p.Event.N <= s.lastProcessed {
		return err
	}
	e := p.Event
	switch err = s.checkTurn(); {
	case err != nil:
	case e.Kind == chat.MessageEvent && p.Message != nil:
		err = s.sendFeedEvent(e.N, *p.Message, messageChange{})
	case e.Kind == chat.EditEvent && p.Message != nil:
		addsMention := e.NewMention && e.Index > s.mentionedThrough[p.Message.Index]
		err = s.sendFeedEvent(e.N, *p.Message, messageChange{edit: e.Index, addsMention: addsMention, dateMs: e.Date})
	case e.Kind == chat.ReactionAddedEvent, e.Kind == chat.ReactionRemovedEvent:
		err = s.sendReaction(e)
	case e.Kind == chat.InteractionEvent && p.Interaction != nil:
		err = s.sendInteraction(p.Interaction)
	case e.Kind == chat.CatchUpEvent:
		err = s.sendDeferred(e)
	}
	if err != nil {
		return err
	}
	if p.Room == "" && (e.Kind == chat.MessageEvent || e.Kind == chat.CatchUpEvent) {
		s.mu.Lock()
		s.heldMarks = append(s.heldMarks, heldReceipt{e.N, chat.Mark{Conversation: e.Conversation, Seq: e.To}})
		s.mu.Unlock()
	}
	s.markProcessed(e.N)
	return nil
}

// sendDeferred sends the messages that arrived while the feed was full, if the bot may still read them.
func (s *socketFeed) sendDeferred(e chat.Event) error {
	after := e.From - 1
	if through := inspect(s, (*redelivery.Machine).Through); through.After >= e.N {
		return nil
	} else if through.After == e.N-1 && through.Seq > e.From {
		// An earlier socket closed partway through these messages, so resume where it stopped.
		after = through.Seq - 1
	}
	for after < e.To {
		messages, err := s.readMessages(e.Conversation, after, messagesPerRead)
		if err = cmp.Or(err, s.checkTurn()); err != nil || len(messages) == 0 {
			return err
		}
		for _, m := range messages {
			if after = m.Seq; after > e.To {
				break
			}
			if err := s.sendFeedEvent(e.N, m, messageChange{}); err != nil {
				return err
			}
		}
	}
	return nil
}
