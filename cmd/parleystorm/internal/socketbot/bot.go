// Package socketbot provides a bot that uses the Web API and Socket Mode the way Slack's libraries do, and a ledger
// that checks the servers' behaviour against docs/reference/http-api.md. It shares no code with the servers and is
// independent of the chaos test.
//
//	bot.go           the socket, and replies to commands
//	calls.go         Web API calls and their retries
//	ledger.go        which events must arrive, and which may be redelivered
//	clicks.go        buttons, and the envelopes of their clicks
//	click_ledger.go  when a click may arrive, and when its user must be told that it failed
//	chores.go        calls to the remaining methods, with their expected responses
package socketbot

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/coder/websocket"
)

const (
	// pingTimeout is how long Slack's libraries wait for a ping before they consider a socket dead.
	pingTimeout = 30 * time.Second
	// maxConcurrentReplies limits the replies that are in flight.
	maxConcurrentReplies = 4
)

// Config configures a Bot.
type Config struct {
	Token     string
	Transport *http.Transport
	// Servers returns the servers' URLs. They model a shared DNS name, so any request may go to any of them.
	Servers func() []string
	// DiskIsFull reports whether a server has a reason to respond with 507.
	DiskIsFull func() bool
	// Fail is called for each incorrect response. Failures detected by the Ledger have the type LedgerError.
	Fail func(error)
	// Count is called with the name of each event that occurs, such as "socket", for statistics.
	Count func(what string)
}

// LedgerError is a failure detected by the Ledger.
type LedgerError struct{ error }

// Bot replies to each command in the command's thread. A command is a DM or mention that ends with its number. A Bot is
// safe for concurrent use.
type Bot struct {
	cfg        Config
	ctx        context.Context
	stop       context.CancelFunc
	running    sync.WaitGroup
	replySlots chan struct{} // semaphore for replies in flight
	dialled    time.Time     // when the current socket began to open; only stayConnected's goroutine uses it

	mu                 sync.Mutex // never held while blocking, which would stop the virtual clock
	ledger             Ledger
	socket             *websocket.Conn      // nil while disconnected
	skipAck            func(Envelope) bool  // selects new envelopes to leave unacknowledged; may be nil
	isSkippedByEventID map[string]bool      // has the event_id of every envelope seen; true if it is skipped
	nextServer         int                  // round-robin counter
	failedAt           map[string]time.Time // time of each server's last failure
}

// Start returns a bot that keeps a socket open until Close is called or ctx is done.
func Start(ctx context.Context, cfg Config) *Bot {
	b := &Bot{cfg: cfg, replySlots: make(chan struct{}, maxConcurrentReplies), isSkippedByEventID: map[string]bool{},
		failedAt: map[string]time.Time{}}
	b.ctx, b.stop = context.WithCancel(ctx)
	b.running.Go(b.stayConnected)
	return b
}

// Close stops the bot's goroutines and closes its connections.
func (b *Bot) Close() {
	b.stop()
	b.running.Wait()
	b.cfg.Transport.CloseIdleConnections()
}

// Note calls use with the ledger locked, and wraps its error in a LedgerError. use must not block.
func (b *Bot) Note(use func(*Ledger) error) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if err := use(&b.ledger); err != nil {
		return LedgerError{err}
	}
	return nil
}

// LeaveUnanswered makes the bot never acknowledge the new envelopes for which skips returns true, even when they are
// redelivered. Passing nil stops skipping new envelopes.
func (b *Bot) LeaveUnanswered(skips func(Envelope) bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.skipAck = skips
}

// Reconnect drops the socket, as a restart of the bot would. The bot then opens a new one.
func (b *Bot) Reconnect() {
	if socket := b.takeSocket(); socket != nil {
		_ = socket.CloseNow() // it may already be closed
	}
}

// takeSocket clears and returns the current socket, so the bot acknowledges nothing until the next hello.
func (b *Bot) takeSocket() *websocket.Conn {
	b.mu.Lock()
	defer b.mu.Unlock()
	socket := b.socket
	b.socket = nil
	return socket
}

// fail reports an error, unless it is nil or the bot is closed.
func (b *Bot) fail(err error) {
	if err != nil && b.ctx.Err() == nil {
		b.cfg.Fail(err)
	}
}

func (b *Bot) stayConnected() {
	for failures := 0; b.backOff(failures); failures++ {
		socket, silence, err := b.dial()
		b.fail(err)
		if socket == nil {
			continue
		}
		opened := time.Now()
		b.fail(b.listen(socket, silence))
		silence.Stop()
		b.takeSocket()
		_ = socket.CloseNow() // it may already be closed
		if time.Since(opened) > maxBackoff {
			failures = 0
		}
	}
}

// dial opens a socket. It returns neither a socket nor an error if a retry may succeed. The silence timer closes the
// socket unless pings keep resetting it.
func (b *Bot) dial() (socket *websocket.Conn, silence *time.Timer, _ error) {
	opened, err := b.call("apps.connections.open", nil)
	if err != nil {
		return nil, nil, err
	}
	server := b.chooseServer()
	ctx, cancel := context.WithTimeout(b.ctx, attemptTimeout)
	defer cancel()
	pinged := func(context.Context, []byte) bool { // called only while listen is reading
		silence.Reset(pingTimeout)
		b.mu.Lock()
		defer b.mu.Unlock()
		b.ledger.Pinged(time.Now())
		return true
	}
	options := &websocket.DialOptions{HTTPClient: &http.Client{Transport: b.cfg.Transport}, OnPingReceived: pinged}
	b.dialled = time.Now()
	socket, response, err := websocket.Dial(ctx, server+pathOf(opened.text("url")), options)
	if err == nil {
		silence = time.AfterFunc(pingTimeout, func() { _ = socket.CloseNow() }) // makes listen return
		return socket, silence, nil
	}
	b.markServerFailed(server)
	if response != nil && !b.isTemporary(response.StatusCode) {
		return nil, nil, fmt.Errorf("%s refuses a new URL for a socket: %w", server, err)
	}
	return nil, nil, nil
}

// frame is a Socket Mode message from a server.
type frame struct {
	Type       string `json:"type"`
	Reason     string `json:"reason"`
	EnvelopeID string `json:"envelope_id"`
	Attempt    int    `json:"retry_attempt"`
	Payload    struct {
		EventID string `json:"event_id"`
		Event   struct{ Type, Channel, TS, Text string }
		Actions []struct{ Value string }
		Type    string
		Trigger string `json:"trigger_id"`
		View    struct {
			State struct {
				Values map[string]map[string]struct{ Value string }
			}
		}
	} `json:"payload"`
}

// listen reads from the socket until it closes. It returns an error only if the server sent something incorrect.
func (b *Bot) listen(socket *websocket.Conn, silence *time.Timer) error {
	for greeted := false; ; greeted = true {
		_, text, err := socket.Read(b.ctx)
		if err != nil {
			return nil
		}
		silence.Reset(pingTimeout)
		var f frame
		err = json.Unmarshal(text, &f)
		switch {
		case err == nil && !greeted && f.Type == "hello":
			b.handleHello(socket)
		case err == nil && greeted && f.Type == "events_api":
			if err := b.handleEnvelope(socket, f); err != nil {
				return fmt.Errorf("%w\n%s", err, text)
			}
		case err == nil && greeted && f.Type == "interactive":
			if err := b.handleClick(socket, f); err != nil {
				return err
			}
		case err == nil && f.Type == "disconnect" && f.Reason != "link_disabled":
			// link_disabled would mean a revoked token.
			b.cfg.Count("disconnect")
			return nil
		default:
			return errors.Join(fmt.Errorf("a socket has brought %s", text), err)
		}
	}
}

func (b *Bot) handleHello(socket *websocket.Conn) {
	b.cfg.Count("socket")
	b.mu.Lock()
	defer b.mu.Unlock()
	b.socket = socket
	b.ledger.Opened(time.Now())
}

// NumberIn returns the number at the end of text, or 0 if there is none.
func NumberIn(text string) int {
	number, _ := strconv.Atoi(text[strings.LastIndexByte(text, ' ')+1:]) // 0 on error
	return number
}

// handleEnvelope handles an envelope. It acknowledges even-numbered commands before replying, as Bolt does, and
// odd-numbered ones after replying, as the manual's Python bot does.
func (b *Bot) handleEnvelope(socket *websocket.Conn, f frame) error {
	event := f.Payload.Event
	e := Envelope{Number: NumberIn(event.Text), Event: event.Type, ID: f.Payload.EventID}
	repeated, err := b.noteArrival(e, f.Attempt)
	if err != nil {
		return err
	}
	b.cfg.Count("envelope")
	if repeated {
		b.cfg.Count("envelope-again")
	}
	isCommand := event.Type == MentionEvent || strings.HasPrefix(event.Channel, "D")
	answersFirst := isCommand && e.Number%2 == 1
	if !answersFirst {
		b.acknowledge(socket, e, f.EnvelopeID)
	}
	if isCommand {
		b.running.Go(func() {
			b.fail(b.answer(e, event.Channel, event.TS))
			if answersFirst {
				b.acknowledge(socket, e, f.EnvelopeID)
			}
		})
	}
	return nil
}

func (b *Bot) noteArrival(e Envelope, attempt int) (repeated bool, err error) {
	err = b.Note(func(l *Ledger) error {
		_, repeated = b.isSkippedByEventID[e.ID]
		if !repeated {
			b.isSkippedByEventID[e.ID] = b.skipAck != nil && b.skipAck(e)
		}
		return l.Arrived(time.Now(), e, attempt)
	})
	return repeated, err
}

func (b *Bot) acknowledge(socket *websocket.Conn, e Envelope, envelopeID string) {
	b.mu.Lock()
	sends := b.socket == socket && !b.isSkippedByEventID[e.ID]
	if sends {
		b.ledger.Acknowledged(time.Now(), e)
	}
	b.mu.Unlock()
	if sends {
		b.writeAck(socket, envelopeID)
	}
}

func (b *Bot) writeAck(socket *websocket.Conn, envelopeID string) {
	// listen detects a closed socket.
	_ = socket.Write(b.ctx, websocket.MessageText, fmt.Appendf(nil, `{"envelope_id":%q}`, envelopeID))
}

// AnswerPrefix starts each of the bot's replies, and is followed by the command's number.
const AnswerPrefix = "done "

// answer posts the reply to a command. It is called for every delivery of the command, so only the idempotency key
// prevents a duplicate message.
func (b *Bot) answer(e Envelope, channel, ts string) error {
	select {
	case b.replySlots <- struct{}{}:
		defer func() { <-b.replySlots }()
	case <-b.ctx.Done():
		return b.ctx.Err()
	}
	text := fmt.Sprint(AnswerPrefix, e.Number)
	posted, err := b.call("chat.postMessage",
		arguments{"channel": channel, "thread_ts": ts, "text": text, idempotencyKeyArg: e.ID})
	if err != nil {
		return err
	}
	b.cfg.Count("answer")
	return b.Note(func(l *Ledger) error { return l.Answered(e.Number, posted.text("ts")) })
}
