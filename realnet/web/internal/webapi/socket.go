package webapi

// This file implements Slack's Socket Mode. Only a device has a feed cursor, so all sockets of a token share one
// device, which every server derives from the token. One of them at a time follows the feed.

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coder/websocket"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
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
	call.Command = chat.Login{Name: name, Token: chat.Token(token), Label: chat.SocketModeLabel}
	return call, nil
}

// botSocket is one Socket Mode WebSocket of a bot.
type botSocket struct {
	api    *API
	r      *http.Request // its context is cancelled when the socket closes
	ws     *websocket.Conn
	hash   chat.InviteHash
	device session.DeviceID
	secret [wire.SecretLen]byte // the device's secret
	bot    chat.UID
	botID  string
	// id identifies the socket in socket_turns.go. It is never 0.
	id        uint64
	startTime time.Time // the origin of the redelivery machine's clock

	running      sync.WaitGroup
	pingNow      signal                     // wakes pingLoop
	silenceTimer *time.Timer                // closes the socket; reset by every pong and acknowledgement
	feed         atomic.Pointer[socketFeed] // nil while the socket stands by

	interactionsMu sync.Mutex
	interactions   map[string]sentInteraction // by envelope ID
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
	s := &botSocket{api: a, r: r.WithContext(ctx), hash: t.hash(), startTime: time.Now(),
		pingNow: newSignal(), interactions: map[string]sentInteraction{},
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
	s.ws.SetReadLimit(MaxPayload) // an acknowledgement may contain a message
	s.silenceTimer = time.AfterFunc(silenceTimeout, func() { end(errSilent) })
	defer s.silenceTimer.Stop()
	s.running.Go(func() { end(s.readAcks()) })
	s.running.Go(func() { end(s.pingLoop()) })
	last, err := s.serve()
	end(err)
	s.disconnect(context.Cause(ctx))
	s.running.Wait()
	if last != nil {
		last.close()
	}
	s.releaseFeed()
}

func (s *botSocket) identify(c *apiCall) error {
	err := c.catchUp()
	s.bot = c.bot
	s.botID = c.userID(c.bot)
	s.id = rand.Uint64() | 1
	return err
}

// serve sends the hello frame, and then the bot's events whenever it is this socket's turn. It returns why the socket
// must close, and the feed that it was following, if any.
func (s *botSocket) serve() (*socketFeed, error) {
	err := s.takeFeed()
	if err == nil {
		err = s.write(s.r.Context(), object{"type": "hello", "num_connections": 1,
			"connection_info": object{"app_id": s.api.appID()}, "debug_info": object{"host": s.r.Host}})
	}
	for ; err == nil; err = s.standBy() {
		feed := newSocketFeed(s)
		s.feed.Store(feed)
		if err := feed.run(); err != errReplaced {
			return feed, err
		}
		feed.close()
		s.feed.Store(nil)
	}
	return nil, err
}

func (s *botSocket) withCall(do func(*apiCall) error) error {
	c, end := s.api.newCall(s.r, s.hash)
	defer end()
	return do(c)
}

func (s *botSocket) withView(ctx context.Context, read func(botView)) error {
	c, end := s.api.newCall(s.r.WithContext(ctx), s.hash)
	defer end()
	return c.withView(read)
}

func (s *botSocket) now() time.Duration { return time.Since(s.startTime) }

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
		if feed := s.feed.Load(); feed != nil {
			feed.step(redelivery.Pong{Pinged: pinged})
			feed.pongReceived.send()
		}
	}
}

func (s *botSocket) pingPause() time.Duration {
	if feed := s.feed.Load(); feed != nil && inspect(feed, (*redelivery.Machine).IsNearlyFull) {
		return time.Second
	}
	return httpbase.PingEvery
}

func (s *botSocket) readAcks() error {
	for {
		_, text, err := s.ws.Read(context.Background()) // disconnect interrupts this read
		if err != nil {
			return err
		}
		var ack struct {
			Envelope string          `json:"envelope_id"`
			Payload  json.RawMessage `json:"payload"`
		}
		_ = json.Unmarshal(text, &ack) // invalid frames acknowledge nothing
		if ack.Envelope != "" {
			s.silenceTimer.Reset(silenceTimeout)
		}
		if feed := s.feed.Load(); !s.acknowledgeInteraction(ack.Envelope, ack.Payload) && feed != nil {
			feed.step(redelivery.Ack{ID: chat.TruncateText(ack.Envelope, 64)})
		}
	}
}
