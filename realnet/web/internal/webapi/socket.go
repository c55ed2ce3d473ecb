package webapi

// This file implements Slack's Socket Mode. Only a device has a feed cursor, so all sockets of a token share one
// device, which every server derives from the token. Package redelivery decides when the cursor advances and which
// events are redelivered.

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/coder/websocket"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/realnet"
	"parley/realnet/web/internal/httpbase"
	"parley/realnet/web/internal/redelivery"
	"parley/realnet/wire"
)

// SocketPath is the URL path at which a bot opens its Socket Mode WebSocket.
const SocketPath = "/api/bot/socket"

func (c *apiCall) openConnection() (object, error) {
	secrets := wire.Secrets{Device: sha256.Sum256([]byte("socket mode " + c.token))}
	var call replica.Call
	var refusal error
	err := c.withView(func(v botView) { call, refusal = v.socketSignIn(wire.TokenOf(secrets.Device)) })
	if err = cmp.Or(err, refusal); err == nil && call.Command != nil {
		if call.Secret {
			secrets.Password = c.token
		}
		encoded, tooLong := wire.EncodeCall(&call, &secrets)
		if tooLong != nil {
			return nil, slackError("invalid_auth", tooLong.Error())
		}
		r := c.cfg.SendCall(c.r.WithContext(c.ctx), encoded)
		err = errorOfReply(replica.Reply{Code: r.GetCode(), Why: r.GetWhy(), AfterMs: r.GetAfterMs()})
	}
	url := c.ticketURL(SocketPath, apiTicket{Device: append(call.Device[:], secrets.Device[:]...)}, 2*time.Minute)
	return object{"url": "ws" + strings.TrimPrefix(url, "http")}, err
}

// socketSignIn returns a call that identifies the bot's Socket Mode device. If the device doesn't hold a lease, the
// call includes the command that obtains one. Two servers that do this concurrently build the same command with the
// same sequence number, so it is applied once.
func (v botView) socketSignIn(token session.Token) (call replica.Call, _ error) {
	name, devices, _ := v.state.Devices(nil, v.state.ShownName(v.bot), 0)
	for _, d := range devices {
		if call.Device = session.DeviceID(d.ID); v.sessions.Authenticate(call.Device, token) == session.Known {
			if last, _ := v.sessions.Last(call.Device); !d.Online {
				call.DSeq = last + 1
				call.Through = last
				call.Command = chat.Void{}
			}
			return call, nil
		}
		// Reject the sign-in here, because Apply would reject it too and keep a tombstone for each attempt.
		if d.Online && !v.state.Settings().MultiLogin {
			return call, slackError("restricted_action",
				fmt.Sprintf("%s: the bot is in use on the device %q, and login-policy is exclusive",
					chat.LoggedInElsewhere, d.Label))
		}
	}
	for n, used := 0, true; used; n++ {
		id := sha256.Sum256(fmt.Append(token[:], n))
		copy(call.Device[:], id[:])
		_, used = v.sessions.Last(call.Device)
	}
	call.DSeq = 1
	call.Secret = true
	call.Command = chat.Login{Name: name, Token: chat.Token(token), Label: "Socket Mode"}
	return call, nil
}

// botSocket connects a Socket Mode WebSocket to the bot's feed.
type botSocket struct {
	api       *API
	r         *http.Request // its context is cancelled when the socket closes
	ws        *websocket.Conn
	session   *realnet.GatewaySession
	hash      chat.InviteHash
	device    session.DeviceID
	secret    [wire.SecretLen]byte // the device's secret
	bot       chat.UID
	botID     string
	startTime time.Time // the origin of the redelivery machine's clock

	// The followFeed goroutine owns these fields. backlogCutoff doesn't change once envelopes have been sent.
	backlogCutoff backlogCutoff
	attached      bool   // the first subscription has started
	lastProcessed uint64 // number of the last feed event turned into envelopes

	running sync.WaitGroup
	end     context.CancelCauseFunc

	// These signals wake pingLoop, redeliverLoop and syncNotes, respectively.
	pingNow, pongReceived, noteSooner signal
	silenceTimer                      *time.Timer // closes the socket; reset by every pong and acknowledgement

	mu      sync.Mutex // guards the fields below and session.Send
	machine redelivery.Machine
	// stepped is closed at the next step of the redelivery state machine. It is nil if no goroutine is waiting.
	stepped chan struct{}
	sub     uint64
	acked   uint64 // last feed event acknowledged to the cluster
	// heldMarks holds the delivery receipts of direct messages whose events haven't been acknowledged to the cluster
	// yet.
	heldMarks []heldReceipt
}

var (
	errSignedOut  = errors.New("the bot's token was revoked, its device was signed out, or another device has taken over")
	errNoFeed     = errors.New("this server cannot serve the bot's feed now")
	errSilent     = errors.New("a ping was not answered in time")
	errFellBehind = errors.New("another socket of this bot is further ahead, so this one must reconnect")
)

// silenceTimeout is how long a socket stays open without a pong or an acknowledgement.
const silenceTimeout = httpbase.PingEvery + 2*httpbase.PongTimeout

// ServeSocket serves a Socket Mode WebSocket until it closes.
func (a *API) ServeSocket(w http.ResponseWriter, r *http.Request) {
	t, ok := a.ticketOf(w, r)
	if !ok || len(t.Device) != wire.IDLen+wire.SecretLen {
		return
	}
	ctx, end := context.WithCancelCause(r.Context())
	defer end(nil)
	s := &botSocket{api: a, r: r.WithContext(ctx), hash: t.hash(), startTime: time.Now(), end: end,
		pingNow: newSignal(), pongReceived: newSignal(), noteSooner: newSignal(),
		device: session.DeviceID(t.Device[:wire.IDLen]), secret: [wire.SecretLen]byte(t.Device[wire.IDLen:])}
	if err := s.withCall(s.identify); isPermanent(err) {
		http.Error(w, err.Error(), http.StatusForbidden)
		return
	} else if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	// Accept any origin, because the ticket is the credential and slack-go sends Slack's origin.
	if s.ws, _ = websocket.Accept(w, r, &websocket.AcceptOptions{InsecureSkipVerify: true}); s.ws == nil {
		return // Accept has written the error response
	}
	s.session = a.cfg.Gateway.Open(ctx, httpbase.ConnOf(r), a.cfg.ClientAddr(r))
	defer s.session.Close()
	s.silenceTimer = time.AfterFunc(silenceTimeout, func() { end(errSilent) })
	defer s.silenceTimer.Stop()
	s.start(s.readAcks)
	s.start(s.pingLoop)
	end(s.followFeed())
	// Save the delivery state before the bot learns of the disconnect and reconnects.
	s.writeLastNote()
	s.disconnect(context.Cause(ctx))
	s.running.Wait()
	s.writeLastNote()
}

func (s *botSocket) identify(c *apiCall) error {
	err := c.catchUp()
	s.bot = c.bot
	s.botID = c.userID(c.bot)
	return err
}

// start runs part in a goroutine, and closes the socket when it returns.
func (s *botSocket) start(part func() error) {
	s.running.Go(func() { s.end(part()) })
}

func (s *botSocket) withCall(do func(*apiCall) error) error {
	c, end := s.api.newCall(s.r, s.hash)
	defer end()
	return do(c)
}

func (s *botSocket) write(ctx context.Context, frame object) error {
	text, _ := json.Marshal(frame) // strings, numbers and lists can't fail to marshal
	held := &httpbase.HeldBytes{Conn: httpbase.ConnOf(s.r)}
	defer held.Release()
	held.Add(len(text))
	return s.ws.Write(ctx, websocket.MessageText, text)
}

func (s *botSocket) disconnect(why error) {
	reason := "refresh_requested"
	if why == errSignedOut || isPermanent(why) {
		reason = "link_disabled"
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	info := object{"host": s.r.Host, "why": why.Error()}
	// This fails only if the bot has already disconnected.
	_ = s.write(ctx, object{"type": "disconnect", "reason": reason, "debug_info": info})
	_ = s.ws.CloseNow()
}

// pingLoop sends pings even when the socket is busy, because libraries treat a server that doesn't ping as dead.
func (s *botSocket) pingLoop() error {
	for ctx := s.r.Context(); ; {
		select {
		case <-time.After(s.pingPause()):
		case <-s.pingNow:
		case <-ctx.Done():
			return nil
		}
		pinged := s.now()
		if !httpbase.PingAnswered(ctx, s.ws.Ping, redelivery.Never) { // silenceTimer enforces the timeout
			return nil
		}
		s.silenceTimer.Reset(silenceTimeout)
		s.step(redelivery.Pong{Pinged: pinged})
		s.pongReceived.send()
	}
}

func (s *botSocket) pingPause() time.Duration {
	if inspect(s, (*redelivery.Machine).IsNearlyFull) {
		return time.Second
	}
	return httpbase.PingEvery
}

// followFeed sends the hello frame and then the bot's feed. An election ends a subscription, in which case it
// subscribes again.
func (s *botSocket) followFeed() error {
	s.backlogCutoff.dateMs = time.Now().UnixMilli()
	err := s.write(s.r.Context(), object{"type": "hello", "num_connections": 1,
		"connection_info": object{"app_id": s.api.appID()}, "debug_info": object{"host": s.r.Host}})
	for served := time.Now(); err == nil && s.keepsWaitingForFeed(time.Since(served)); {
		var attached bool
		if attached, err = s.subscribe(); attached {
			served = time.Now()
		} else {
			httpbase.Sleep(s.r.Context(), 200*time.Millisecond)
		}
	}
	return cmp.Or(err, errNoFeed)
}

// keepsWaitingForFeed reports whether a socket should stay open after having no subscription for the given time.
func (s *botSocket) keepsWaitingForFeed(waited time.Duration) bool {
	return waited < postTimeout || (waited < time.Minute && s.api.cfg.Gateway.WaitedForRestart(postTimeout))
}

// subscribe runs one feed subscription, and returns a nil error if it is worth subscribing again. It starts after the
// last acknowledged event rather than the last one sent, because the cluster treats the starting point as acknowledged.
func (s *botSocket) subscribe() (attached bool, err error) {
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
func (s *botSocket) handleAttached(a *wire.Attached) error {
	if s.attached && a.GetAfter() > s.lastProcessed {
		return errFellBehind
	} else if s.attached {
		return nil
	}
	s.attached = true
	s.backlogCutoff.position = a.GetIndex()
	if err := s.loadDeliveryState(s.r.Context()); err != nil {
		return err
	}
	s.start(s.syncNotes)
	s.markProcessed(a.GetAfter())
	if err := s.redeliverDue(); err != nil {
		return err
	}
	// Start this only now, because two concurrent senders would reorder the envelopes.
	s.start(s.redeliverLoop)
	return nil
}

func (s *botSocket) markProcessed(event uint64) {
	s.lastProcessed = max(s.lastProcessed, event)
	s.step(redelivery.OfferedThrough{Event: event})
}

func (s *botSocket) handlePush(push *wire.Push) error {
	p, err := wire.DecodePush(push)
	if err != nil || !p.IsEvent() || p.Event.N <= s.lastProcessed {
		return err
	}
	e := p.Event
	switch {
	case e.Kind == chat.MessageEvent && p.Message != nil:
		err = s.sendFeedEvent(e.N, *p.Message, 0)
	case e.Kind == chat.EditEvent && p.Message != nil:
		err = s.sendFeedEvent(e.N, *p.Message, e.Index)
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
func (s *botSocket) sendDeferred(e chat.Event) error {
	after := e.From - 1
	if through := inspect(s, (*redelivery.Machine).Through); through.After >= e.N {
		return nil
	} else if through.After == e.N-1 && through.Seq > e.From {
		// An earlier socket closed partway through these messages, so resume where it stopped.
		after = through.Seq - 1
	}
	for after < e.To {
		messages, err := s.readMessages(e.Conversation, after)
		if err != nil || len(messages) == 0 {
			return err
		}
		for _, m := range messages {
			if after = m.Seq; after > e.To {
				break
			}
			if err := s.sendFeedEvent(e.N, m, 0); err != nil {
				return err
			}
		}
	}
	return nil
}
