// Package socketbot provides a bot that uses the Web API and Socket Mode the way Slack's libraries do, and a ledger
// that checks the servers' behaviour against docs/reference/http-api.md. It shares no code with the servers and is
// independent of the chaos test.
//
//	bot.go     the socket, and replies to commands
//	calls.go   Web API calls and their retries
//	ledger.go  which events must arrive, and which may be redelivered
//	chores.go  calls to the remaining methods, with their expected responses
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
	// silentFor is after how long without a ping libraries take a socket for dead.
	silentFor = 30 * time.Second
	// handlers is how many answers may be under way.
	handlers = 4
)

// Config is what a Bot needs.
type Config struct {
	Token     string
	Transport *http.Transport
	// Servers returns the URLs of the servers. They stand for a name that all share: any request may go to any of them.
	Servers func() []string
	// DiskIsFull reports whether a server has a reason to respond with 507.
	DiskIsFull func() bool
	// Fail gets each wrong answer. What the ledger has found is a LedgerError.
	Fail func(error)
	// Count gets a word for each thing that has happened, such as "socket".
	Count func(what string)
}

// LedgerError is a failure that the Ledger has found.
type LedgerError struct{ error }

// Bot answers each command in its thread. A command is a direct message or a mention that ends with its number.
// A Bot is safe for concurrent use.
type Bot struct {
	cfg     Config
	ctx     context.Context
	stop    context.CancelFunc
	running sync.WaitGroup
	turns   chan struct{} // has a value for each answer under way

	mu         sync.Mutex // never held while waiting, which would stop a virtual clock
	ledger     Ledger
	socket     *websocket.Conn      // nil: there is none
	skips      func(Envelope) bool  // nil: it acknowledges every new envelope
	unanswered map[string]bool      // by the event_id of each envelope so far
	turn       int                  // chooses the next server
	failedAt   map[string]time.Time // by server
}

// Start returns a bot that keeps a socket open until Close, or until ctx ends.
func Start(ctx context.Context, cfg Config) *Bot {
	b := &Bot{cfg: cfg, turns: make(chan struct{}, handlers), unanswered: map[string]bool{},
		failedAt: map[string]time.Time{}}
	b.ctx, b.stop = context.WithCancel(ctx)
	b.running.Go(b.stayConnected)
	return b
}

// Close ends the bot's goroutines and connections.
func (b *Bot) Close() {
	b.stop()
	b.running.Wait()
	b.cfg.Transport.CloseIdleConnections()
}

// Note lets use read and change the ledger, and returns its error. use must not wait.
func (b *Bot) Note(use func(*Ledger) error) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if err := use(&b.ledger); err != nil {
		return LedgerError{err}
	}
	return nil
}

// LeaveUnanswered has the bot never acknowledge the new envelopes that skips chooses, also when they come again. nil
// ends that for new ones.
func (b *Bot) LeaveUnanswered(skips func(Envelope) bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.skips = skips
}

// Reconnect drops the socket, as a restart of the program does. The bot then opens another.
func (b *Bot) Reconnect() {
	if socket := b.takeSocket(); socket != nil {
		_ = socket.CloseNow() // it may be dead already
	}
}

// takeSocket makes the bot acknowledge nothing more until the next hello.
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
		_ = socket.CloseNow() // it may be dead already
		if time.Since(opened) > longestPause {
			failures = 0
		}
	}
}

// dial returns no socket and no error if another attempt may work. silence closes the socket unless pings keep
// resetting it.
func (b *Bot) dial() (socket *websocket.Conn, silence *time.Timer, _ error) {
	opened, err := b.call("apps.connections.open", nil)
	if err != nil {
		return nil, nil, err
	}
	server := b.chooseServer()
	ctx, cancel := context.WithTimeout(b.ctx, attemptWithin)
	defer cancel()
	pinged := func(context.Context, []byte) bool { // only while listen reads
		silence.Reset(silentFor)
		b.mu.Lock()
		defer b.mu.Unlock()
		b.ledger.Pinged(time.Now())
		return true
	}
	options := &websocket.DialOptions{HTTPClient: &http.Client{Transport: b.cfg.Transport}, OnPingReceived: pinged}
	socket, response, err := websocket.Dial(ctx, server+pathOf(opened.text("url")), options)
	if err == nil {
		silence = time.AfterFunc(silentFor, func() { _ = socket.CloseNow() }) // listen then returns
		return socket, silence, nil
	}
	b.avoid(server)
	if response != nil && !b.isTemporary(response.StatusCode) {
		return nil, nil, fmt.Errorf("%s refuses a new URL for a socket: %w", server, err)
	}
	return nil, nil, nil
}

// frame is what a server sends on a socket.
type frame struct {
	Type       string `json:"type"`
	Reason     string `json:"reason"`
	EnvelopeID string `json:"envelope_id"`
	Attempt    int    `json:"retry_attempt"`
	Payload    struct {
		EventID string `json:"event_id"`
		Event   struct{ Type, Channel, TS, Text string }
	} `json:"payload"`
}

// listen returns when the socket ends: with an error only if the server has sent something wrong.
func (b *Bot) listen(socket *websocket.Conn, silence *time.Timer) error {
	for greeted := false; ; greeted = true {
		_, text, err := socket.Read(b.ctx)
		if err != nil {
			return nil
		}
		silence.Reset(silentFor)
		var f frame
		err = json.Unmarshal(text, &f)
		switch {
		case err == nil && !greeted && f.Type == "hello":
			b.greet(socket)
		case err == nil && greeted && f.Type == "events_api":
			if err := b.take(socket, f); err != nil {
				return fmt.Errorf("%w\n%s", err, text)
			}
		case err == nil && f.Type == "disconnect" && f.Reason != "link_disabled": // that is for a token which has ended
			b.cfg.Count("disconnect")
			return nil
		default:
			return errors.Join(fmt.Errorf("a socket has brought %s", text), err)
		}
	}
}

func (b *Bot) greet(socket *websocket.Conn) {
	b.cfg.Count("socket")
	b.mu.Lock()
	defer b.mu.Unlock()
	b.socket = socket
	b.ledger.Opened(time.Now())
}

// NumberIn returns the number with which a text ends, or 0.
func NumberIn(text string) int {
	number, _ := strconv.Atoi(text[strings.LastIndexByte(text, ' ')+1:]) // 0 if it is none
	return number
}

// take handles an envelope. It acknowledges even commands first, as Bolt does, and odd ones last, as the manual's bot
// in Python does.
func (b *Bot) take(socket *websocket.Conn, f frame) error {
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
		_, repeated = b.unanswered[e.ID]
		if !repeated {
			b.unanswered[e.ID] = b.skips != nil && b.skips(e)
		}
		return l.Arrived(time.Now(), e, attempt)
	})
	return repeated, err
}

func (b *Bot) acknowledge(socket *websocket.Conn, e Envelope, envelopeID string) {
	b.mu.Lock()
	sends := b.socket == socket && !b.unanswered[e.ID]
	if sends {
		b.ledger.Acknowledged(time.Now(), e)
	}
	b.mu.Unlock()
	if sends {
		// listen notices a dead socket
		_ = socket.Write(b.ctx, websocket.MessageText, fmt.Appendf(nil, `{"envelope_id":%q}`, envelopeID))
	}
}

// AnswerPrefix begins each answer. The command's number follows.
const AnswerPrefix = "done "

// answer keeps no memory: each envelope of a command gets a call, and only the key prevents a second message.
func (b *Bot) answer(e Envelope, channel, ts string) error {
	select {
	case b.turns <- struct{}{}:
		defer func() { <-b.turns }()
	case <-b.ctx.Done():
		return b.ctx.Err()
	}
	text := fmt.Sprint(AnswerPrefix, e.Number)
	posted, err := b.call("chat.postMessage",
		arguments{"channel": channel, "thread_ts": ts, "text": text, keyArgument: e.ID})
	if err != nil {
		return err
	}
	b.cfg.Count("answer")
	return b.Note(func(l *Ledger) error { return l.Answered(e.Number, posted.text("ts")) })
}
