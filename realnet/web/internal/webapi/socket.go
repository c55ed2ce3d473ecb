package webapi

// Socket Mode. Only a device has a place in a feed, so all sockets of a token share one, which every server derives from the token.
// That place moves only over what the program has acknowledged.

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
	"parley/realnet/wire"
)

const (
	// SocketPath is where a bot opens its socket.
	SocketPath = "/api/bot/socket"

	OpenEnvelopes = 32          // how far a socket may run ahead of the oldest unacknowledged envelope
	ackWithin     = time.Minute // the socket ends if that envelope waits longer
)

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

// socketSignIn returns the device for sockets, with the command that it needs in order to hold a lease, if any. Two servers that ask
// at once get the same command under the same number, so it runs once.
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
		if d.Online && !v.state.Settings().MultiLogin { // the log would say the same, and keep a tombstone for each attempt
			return call, refusedAs("restricted_action", fmt.Sprintf("%s: the bot is in use on the device %q, and login-policy is exclusive", chat.LoggedInElsewhere, d.Label))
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
	opened  opening
	taken   uint64        // the last event that follow has turned into envelopes
	window  chan struct{} // has a value for each envelope in open

	mu    sync.Mutex // also for session.Send
	sub   uint64
	acked uint64     // the program has all events up to here
	open  []openItem // what follows them
	since time.Time  // when the first of open became the first
	hurry bool       // an envelope with toBot is acknowledged, and its event not yet
}

// openItem is an envelope, or the end of an event's envelopes.
type openItem struct {
	envelope string
	waits    bool // for its acknowledgement
	toBot    bool // the bot will probably answer, so the cluster notes its place at once

	event uint64
	marks []chat.Mark
}

var (
	errSignedOut = errors.New("the bot's token or device has ended, or another device has taken over")
	errNoFeed    = errors.New("this server cannot serve the bot's feed now")
)

// ServeSocket serves a WebSocket of Socket Mode until it ends.
func (a *API) ServeSocket(w http.ResponseWriter, r *http.Request) {
	t, ok := a.ticketOf(w, r)
	if !ok || len(t.Device) != wire.IDLen+wire.SecretLen {
		return
	}
	ctx, end := context.WithCancelCause(r.Context())
	defer end(nil)
	s := &botSocket{api: a, r: r.WithContext(ctx), hash: t.hash(), window: make(chan struct{}, OpenEnvelopes),
		device: session.DeviceID(t.Device[:wire.IDLen]), secret: [wire.SecretLen]byte(t.Device[wire.IDLen:])}
	if err := s.call((*apiCall).catchUp); isFinal(err) {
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
	var running sync.WaitGroup
	running.Go(func() { end(s.readAcks()) })
	running.Go(func() { end(s.watch()) })
	end(s.follow())
	s.disconnect(context.Cause(ctx))
	running.Wait()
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

// watch pings even a busy program, because libraries take a server without pings for dead. It checks the token too: follow does not
// hear of its end while the program lags.
func (s *botSocket) watch() error {
	for ctx := s.r.Context(); httpbase.Pause(ctx, httpbase.PingEvery); {
		s.mu.Lock()
		late := len(s.open) > 0 && time.Since(s.since) > ackWithin
		s.mu.Unlock()
		if late {
			return fmt.Errorf("an envelope was not acknowledged within %v", ackWithin)
		}
		if err := s.call(func(c *apiCall) error { return c.look(func(botView) {}) }); err != nil {
			return err
		}
		if !httpbase.PingAnswered(ctx, s.ws.Ping, 2*httpbase.PongWithin) {
			return errors.New("a ping was not answered in time")
		}
	}
	return nil
}

// follow sends the feed. An election ends a subscription, and the socket then goes on with a new one.
func (s *botSocket) follow() error {
	s.opened.dateMs = time.Now().UnixMilli()
	err := s.write(s.r.Context(), object{"type": "hello", "num_connections": 1,
		"connection_info": object{"app_id": s.api.appID()}, "debug_info": object{"host": s.r.Host}})
	for served := time.Now(); err == nil && time.Since(served) < postWithin; {
		var attached bool
		if attached, err = s.subscribe(); attached {
			served = time.Now()
		} else {
			httpbase.Pause(s.r.Context(), 200*time.Millisecond)
		}
	}
	return cmp.Or(err, errNoFeed)
}

// subscribe returns when its subscription ends: without an error if another may succeed. It begins behind what is acknowledged, and
// not behind what is sent, because the cluster takes the beginning for acknowledged.
func (s *botSocket) subscribe() (attached bool, err error) {
	s.mu.Lock()
	s.sub++
	attach := replica.Attach{Sub: s.sub, Device: s.device, After: s.acked, FromCursor: s.taken == 0, Rooms: true, Level: chat.NewestLevel}
	err = s.session.Send(&wire.ClientFrame{Attaches: []*wire.Attach{wire.EncodeAttach(&attach, s.secret)}})
	s.mu.Unlock()
	for err == nil {
		var f *wire.ServerFrame
		err = s.session.Receive(func(next *wire.ServerFrame) error { f = next; return nil })
		for _, a := range f.GetAttached() {
			attached = true
			s.taken = max(s.taken, a.GetAfter())
			s.opened.position = cmp.Or(s.opened.position, a.GetIndex())
			s.add(openItem{event: a.GetAfter()})
		}
		if slices.ContainsFunc(f.GetClosings(), func(c *wire.Closing) bool { return c.GetWhy() != wire.Why_WHY_RESUME }) {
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

func (s *botSocket) take(push *wire.Push) error {
	p, err := wire.DecodePush(push)
	if err != nil || !p.IsEvent() {
		return err
	}
	e := p.Event
	end := openItem{event: p.Event.N}
	if p.Room == "" && (e.Kind == chat.MessageEvent || e.Kind == chat.CatchUpEvent) {
		end.marks = []chat.Mark{{Conversation: e.Conversation, Seq: e.To}}
	}
	switch {
	case e.N <= s.taken:
	case e.Kind == chat.MessageEvent && p.Message != nil:
		err = s.send(*p.Message, 0)
	case e.Kind == chat.EditEvent && p.Message != nil:
		err = s.send(*p.Message, e.Index)
	case e.Kind == chat.CatchUpEvent:
		err = s.sendDeferred(e)
	}
	if err == nil {
		s.taken = max(s.taken, e.N)
		s.add(end)
	}
	return err
}

// sendDeferred sends the messages that came while the feed was full, as far as the bot may still read them.
func (s *botSocket) sendDeferred(e chat.Event) error {
	for after := e.From - 1; after < e.To; {
		var page *replica.Thread
		err := s.call(func(c *apiCall) (err error) {
			page, err = c.read(apiChannel{Summary: chat.Summary{ID: e.Conversation}}, replica.History{After: after, Limit: OpenEnvelopes})
			return err
		})
		if hasWord(err, "channel_not_found") {
			return nil
		} else if err != nil || len(page.Messages) == 0 {
			return err
		}
		for _, m := range page.Messages {
			if after = m.Seq; after > e.To {
				break
			}
			if err := s.send(m, 0); err != nil {
				return err
			}
		}
	}
	return nil
}

// send writes the envelopes of a new message, or of its edit at a position. It waits while too many are not acknowledged.
func (s *botSocket) send(m chat.Message, edit uint64) error {
	var events []apiEvent
	var bot string
	err := s.call(func(c *apiCall) (err error) {
		events, err = c.events(m, edit, s.opened)
		bot = c.userID(c.bot)
		return err
	})
	for i := 0; err == nil && i < len(events); i++ {
		select {
		case s.window <- struct{}{}:
		case <-s.r.Context().Done():
			return s.r.Context().Err()
		}
		e := events[i]
		team := s.api.teamID()
		// After a restore, an index has another time.
		id := fmt.Sprintf("Ev%.12X", sha256.Sum256(fmt.Appendln(nil, bot, e.kind, cmp.Or(edit, m.Index), m.Time)))
		s.add(openItem{envelope: id, waits: true, toBot: e.toBot})
		err = s.write(s.r.Context(), object{"type": "events_api", "envelope_id": id, "accepts_response_payload": false, "payload": object{
			"type": "event_callback", "team_id": team, "api_app_id": s.api.appID(),
			"event": e.body, "event_id": id, "event_time": e.dateMs / 1000,
			"authorizations": []object{{"team_id": team, "user_id": bot, "is_bot": true}},
		}})
	}
	return err
}

func (s *botSocket) readAcks() error {
	for {
		_, text, err := s.ws.Read(context.Background()) // disconnect ends it
		if err != nil {
			return err
		}
		var ack struct {
			Envelope string `json:"envelope_id"`
		}
		_ = json.Unmarshal(text, &ack) // anything else acknowledges nothing
		s.mu.Lock()
		if i := slices.IndexFunc(s.open, func(o openItem) bool { return o.waits && o.envelope == ack.Envelope }); i >= 0 {
			s.open[i].waits = false
			s.advance()
		}
		s.mu.Unlock()
	}
}

func (s *botSocket) add(item openItem) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.open = append(s.open, item); len(s.open) == 1 {
		s.since = time.Now()
	}
	s.advance()
}

// advance tells the server how far the program has everything. The caller holds the lock.
func (s *botSocket) advance() {
	for ; len(s.open) > 0 && !s.open[0].waits; s.open, s.since = s.open[1:], time.Now() {
		item := s.open[0]
		s.hurry = s.hurry || item.toBot
		if item.envelope != "" {
			<-s.window
			continue
		}
		ack := replica.Ack{Sub: s.sub, N: max(s.acked, item.event), Marks: item.marks, Now: s.hurry}
		s.acked = ack.N
		s.hurry = false
		_ = s.session.Send(&wire.ClientFrame{Acks: []*wire.Ack{wire.EncodeAck(&ack)}}) // Receive tells of an end
	}
}
