package webapi

// Socket Mode. Only a device has a place in a feed, so all sockets of a token share one, which every server derives
// from the token. Package redelivery decides when that place moves, and what comes again.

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

// SocketPath is where a bot opens its socket.
const SocketPath = "/api/bot/socket"

func (c *apiCall) openConnection() (object, error) {
	secrets := wire.Secrets{Device: sha256.Sum256([]byte("socket mode " + c.token))}
	var call replica.Call
	var refusal error
	err := c.look(func(v botView) { call, refusal = v.socketSignIn(wire.TokenOf(secrets.Device)) })
	if err = cmp.Or(err, refusal); err == nil && call.Command != nil {
		if call.Secret {
			secrets.Password = c.token
		}
		encoded, tooLong := wire.EncodeCall(&call, &secrets)
		if tooLong != nil {
			return nil, refusedAs("invalid_auth", tooLong.Error())
		}
		r := c.cfg.Decide(c.r.WithContext(c.ctx), encoded)
		err = errorOfReply(replica.Reply{Code: r.GetCode(), Why: r.GetWhy(), AfterMs: r.GetAfterMs()})
	}
	url := c.ticketURL(SocketPath, apiTicket{Device: append(call.Device[:], secrets.Device[:]...)}, 2*time.Minute)
	return object{"url": "ws" + strings.TrimPrefix(url, "http")}, err
}

// socketSignIn returns the device for sockets, with the command that it needs in order to hold a lease, if any. Two
// servers that ask at once get the same command under the same number, so it runs once.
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
		// the log would say the same, and keep a tombstone for each attempt
		if d.Online && !v.state.Settings().MultiLogin {
			return call, refusedAs("restricted_action",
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

// botSocket joins a program's WebSocket to the bot's feed.
type botSocket struct {
	api     *API
	r       *http.Request // its context ends with the socket
	ws      *websocket.Conn
	session *realnet.GatewaySession
	hash    chat.InviteHash
	device  session.DeviceID
	secret  [wire.SecretLen]byte // of the device
	bot     chat.UID
	botID   string
	began   time.Time // the machine's time 0

	// These are follow's. opened does not change once there are envelopes.
	opened   opening
	attached bool   // the feed has begun
	taken    uint64 // the last event that is turned into envelopes

	running sync.WaitGroup
	end     context.CancelCauseFunc

	pingNow, ponged, noteSooner signal      // for ping, repeat and keepNotes
	silence                     *time.Timer // ends the socket. Each pong and each acknowledgement resets it

	mu      sync.Mutex // also for session.Send
	machine redelivery.Machine
	stepped chan struct{} // closed at the machine's next step; nil: nobody waits for that
	sub     uint64
	acked   uint64     // the feed is acknowledged up to here
	marks   []heldMark // of the events after that
}

var (
	errSignedOut  = errors.New("the bot's token or device has ended, or another device has taken over")
	errNoFeed     = errors.New("this server cannot serve the bot's feed now")
	errSilent     = errors.New("a ping was not answered in time")
	errFellBehind = errors.New("another socket of the bot has got further, so this one must begin anew")
)

// silentFor is how long a socket lasts without a sign of life.
const silentFor = httpbase.PingEvery + 2*httpbase.PongWithin

// ServeSocket serves a WebSocket of Socket Mode until it ends.
func (a *API) ServeSocket(w http.ResponseWriter, r *http.Request) {
	t, ok := a.ticketOf(w, r)
	if !ok || len(t.Device) != wire.IDLen+wire.SecretLen {
		return
	}
	ctx, end := context.WithCancelCause(r.Context())
	defer end(nil)
	s := &botSocket{api: a, r: r.WithContext(ctx), hash: t.hash(), began: time.Now(), end: end,
		pingNow: newSignal(), ponged: newSignal(), noteSooner: newSignal(),
		device: session.DeviceID(t.Device[:wire.IDLen]), secret: [wire.SecretLen]byte(t.Device[wire.IDLen:])}
	if err := s.call(s.identify); isFinal(err) {
		http.Error(w, err.Error(), http.StatusForbidden)
		return
	} else if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	// Any origin will do, because the ticket is the credential. slack-go names Slack's.
	if s.ws, _ = websocket.Accept(w, r, &websocket.AcceptOptions{InsecureSkipVerify: true}); s.ws == nil {
		return // Accept has answered
	}
	s.session = a.cfg.Gateway.Open(ctx, httpbase.ConnOf(r), a.cfg.ClientAddr(r))
	defer s.session.Close()
	s.silence = time.AfterFunc(silentFor, func() { end(errSilent) })
	defer s.silence.Stop()
	s.start(s.readAcks)
	s.start(s.ping)
	end(s.follow())
	s.writeLastNote() // before the program hears of the end, and connects again
	s.disconnect(context.Cause(ctx))
	s.running.Wait()
	a.detached.put(s.bot, inspect(s, (*redelivery.Machine).Detached))
	s.writeLastNote()
}

func (s *botSocket) identify(c *apiCall) error {
	err := c.catchUp()
	s.bot = c.bot
	s.botID = c.userID(c.bot)
	return err
}

// start runs a part of the socket, which ends with it.
func (s *botSocket) start(part func() error) {
	s.running.Go(func() { s.end(part()) })
}

func (s *botSocket) call(do func(*apiCall) error) error {
	c, end := s.api.newCall(s.r, s.hash)
	defer end()
	return do(c)
}

func (s *botSocket) write(ctx context.Context, frame object) error {
	text, _ := json.Marshal(frame) // texts, numbers and lists cannot fail
	held := &httpbase.HeldBytes{Conn: httpbase.ConnOf(s.r)}
	defer held.Release()
	held.Add(len(text))
	return s.ws.Write(ctx, websocket.MessageText, text)
}

func (s *botSocket) disconnect(why error) {
	reason := "refresh_requested"
	if why == errSignedOut || isFinal(why) {
		reason = "link_disabled"
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	info := object{"host": s.r.Host, "why": why.Error()}
	_ = s.write(ctx, object{"type": "disconnect", "reason": reason, "debug_info": info}) // or the program has gone
	_ = s.ws.CloseNow()
}

// ping pings even a busy program, because libraries take a server without pings for dead.
func (s *botSocket) ping() error {
	for ctx := s.r.Context(); ; {
		select {
		case <-time.After(s.pingPause()):
		case <-s.pingNow:
		case <-ctx.Done():
			return nil
		}
		pinged := s.now()
		if !httpbase.PingAnswered(ctx, s.ws.Ping, redelivery.Never) { // silence sets the limit
			return nil
		}
		s.silence.Reset(silentFor)
		s.step(redelivery.Pong{Pinged: pinged})
		s.ponged.send()
	}
}

func (s *botSocket) pingPause() time.Duration {
	if inspect(s, (*redelivery.Machine).IsCrowded) {
		return time.Second
	}
	return httpbase.PingEvery
}

// follow sends the feed. An election ends a subscription, and the socket then goes on with a new one.
func (s *botSocket) follow() error {
	s.opened.dateMs = time.Now().UnixMilli()
	err := s.write(s.r.Context(), object{"type": "hello", "num_connections": 1,
		"connection_info": object{"app_id": s.api.appID()}, "debug_info": object{"host": s.r.Host}})
	for served := time.Now(); err == nil && s.awaitsFeed(time.Since(served)); {
		var attached bool
		if attached, err = s.subscribe(); attached {
			served = time.Now()
		} else {
			httpbase.Pause(s.r.Context(), 200*time.Millisecond)
		}
	}
	return cmp.Or(err, errNoFeed)
}

// awaitsFeed reports whether a socket that has had no subscription for so long stays open.
func (s *botSocket) awaitsFeed(waited time.Duration) bool {
	return waited < postWithin || (waited < time.Minute && s.api.cfg.Gateway.WaitedForRestart(postWithin))
}

// subscribe returns when its subscription ends: without an error if another may succeed. It begins behind what is
// acknowledged, and not behind what is sent, because the cluster takes the beginning for acknowledged.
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
			err = s.beginAt(a)
		}
		if slices.ContainsFunc(f.GetClosings(), func(c *wire.Closing) bool {
			return c.GetWhy() != wire.Why_WHY_RESUME
		}) {
			return attached, errSignedOut
		}
		for i := 0; err == nil && i < len(f.GetPushes()); i++ {
			err = s.take(f.Pushes[i])
		}
		if slices.ContainsFunc(f.GetClosings(), (*wire.Closing).GetMoved) { // this server grants no more feeds
			return attached, cmp.Or(err, errNoFeed)
		}
		if len(f.GetClosings()) > 0 {
			break
		}
	}
	return attached, err
}

// beginAt takes the beginning of a subscription. With the first one, the envelopes that earlier sockets have left open
// come again. Their note is read only now, so it is at least as new as the cursor.
//
// A later one begins beyond what this socket has taken if another socket has moved the cursor. This socket then ends,
// because its next note would say that the envelopes in between are done.
func (s *botSocket) beginAt(a *wire.Attached) error {
	if s.attached && a.GetAfter() > s.taken {
		return errFellBehind
	} else if s.attached {
		return nil
	}
	s.attached = true
	s.opened.position = a.GetIndex()
	if err := s.readStored(s.r.Context()); err != nil {
		return err
	}
	s.start(s.keepNotes)
	s.pass(a.GetAfter())
	if err := s.sendDue(); err != nil {
		return err
	}
	s.start(s.repeat) // only now, or two would send them out of order
	return nil
}

func (s *botSocket) pass(event uint64) {
	s.taken = max(s.taken, event)
	s.step(redelivery.Passed{Event: event})
}

func (s *botSocket) take(push *wire.Push) error {
	p, err := wire.DecodePush(push)
	if err != nil || !p.IsEvent() || p.Event.N <= s.taken {
		return err
	}
	e := p.Event
	switch {
	case e.Kind == chat.MessageEvent && p.Message != nil:
		err = s.sendNew(e.N, *p.Message, 0)
	case e.Kind == chat.EditEvent && p.Message != nil:
		err = s.sendNew(e.N, *p.Message, e.Index)
	case e.Kind == chat.CatchUpEvent:
		err = s.sendDeferred(e)
	}
	if err != nil {
		return err
	}
	if p.Room == "" && (e.Kind == chat.MessageEvent || e.Kind == chat.CatchUpEvent) {
		s.mu.Lock()
		s.marks = append(s.marks, heldMark{e.N, chat.Mark{Conversation: e.Conversation, Seq: e.To}})
		s.mu.Unlock()
	}
	s.pass(e.N)
	return nil
}

// sendDeferred sends the messages that came while the feed was full, as far as the bot may still read them.
func (s *botSocket) sendDeferred(e chat.Event) error {
	after := e.From - 1
	if through := inspect(s, (*redelivery.Machine).Through); through.After >= e.N {
		return nil
	} else if through.After == e.N-1 && through.Seq > e.From { // an earlier socket has ended among them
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
			if err := s.sendNew(e.N, m, 0); err != nil {
				return err
			}
		}
	}
	return nil
}
