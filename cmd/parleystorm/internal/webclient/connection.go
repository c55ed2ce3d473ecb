package webclient

// This file mirrors the web app's connection.js. It manages the sockets, HTTP requests and timer that the connection
// state machine (webfailover) asks for.

import (
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/coder/websocket"

	"parley/core/replica"
	"parley/core/session"
	"parley/internal/testing/webfailover"
	"parley/realnet/wire"
)

type connection struct {
	failover *webfailover.Tab
	servers  []string // addresses, in the order of the state machine's server indexes
	began    time.Time
	timer    *time.Timer // fires at failover.Deadline

	// socket is the main connection, and standbySocket is a second one to a standby server. Each is nil unless it is
	// open or opening.
	socket, standbySocket *socket
	searchCancels         []context.CancelFunc // cancels the requests of the current server search
	cancelCookieUpdate    context.CancelFunc   // nil until the first cookie update
	epoch                 uint64               // the cluster's epoch
}

// socket is a WebSocket that is opening or open.
type socket struct {
	ctx      context.Context
	close    context.CancelFunc
	address  string
	serverID uint64      // from the server's hello
	outgoing chan []byte // buffered, because a browser never blocks on a write

	calls    []pendingCall // oldest first
	lastCall uint64
	anchored bool // the cluster has accepted the outbox's anchor (log checksum) on this socket
}

type pendingCall struct {
	id      uint64
	since   time.Duration
	onReply func(*replica.Reply)
}

const (
	probeID = 0
	// maxOutgoing is far more frames than the web app writes before it abandons a server that is not reading.
	maxOutgoing = 1024
)

// socketClosedReply is the reply to a call whose socket has closed.
var socketClosedReply = replica.Reply{Class: session.Unknown, Code: string(replica.Unavailable)}

func (p *Page) now() time.Duration { return time.Since(p.began) }

func (p *Page) resetFailover(servers []string, home int) {
	p.servers = servers
	p.failover = webfailover.New(webfailover.Config{Servers: len(servers), Home: home,
		Visible: p.cfg.Visible, Seed: p.cfg.Seed})
}

// learnServers handles the server list received on the socket, where own is that server's address. The state machine
// has a fixed list, so a new one is created and takes over the open socket.
func (p *Page) learnServers(servers []string, own string) {
	if !slices.Contains(servers, own) { // the server is no longer a member
		servers = append(servers, own)
	}
	if slices.Equal(servers, p.servers) {
		return
	}
	p.resetFailover(servers, slices.Index(servers, own))
	var done webfailover.Output
	p.failover.Step(p.now(), webfailover.Connect{}, &done)
	p.failover.Step(p.now(), webfailover.Opened{}, &done)
	p.reportBusy()
	p.step(webfailover.Frame{Attached: true})
	p.updateCookies()
}

// step passes an input to the state machine and performs the actions that it outputs.
func (p *Page) step(in webfailover.Input) {
	var out webfailover.Output
	p.failover.Step(p.now(), in, &out)
	p.timer.Reset(p.failover.Deadline() - p.now())
	searched := len(p.searchCancels) > 0
	if out.EndSearch {
		for _, cancel := range p.searchCancels {
			cancel()
		}
		p.searchCancels = nil
	}
	if out.EndInquiry {
		p.standbySocket.close()
		p.standbySocket = nil
	}
	if out.Close {
		p.dropSocket()
	}
	switch {
	case out.Dial:
		p.socket = p.dial(p.servers[p.failover.Server()])
		if searched {
			p.updateCookies()
		}
	case out.Inquire:
		p.standbySocket = p.dial(p.servers[p.failover.Standby()])
		p.requestHeartbeats(p.standbySocket, webfailover.VisibleHeartbeat)
	case out.Adopt:
		p.socket = p.standbySocket
		p.standbySocket = nil
		p.identify()
	}
	if out.HeartbeatInterval > 0 && p.socket != nil {
		p.requestHeartbeats(p.socket, out.HeartbeatInterval)
	}
	if out.Probe {
		p.send(p.socket, &wire.ClientFrame{Calls: []*wire.Call{whoami()}})
	}
	for _, r := range out.Ask {
		p.startRequest(r)
	}
}

func whoami() *wire.Call {
	return &wire.Call{Id: probeID, What: &wire.Call_Whoami{Whoami: &wire.Whoami{}}}
}

func (p *Page) requestHeartbeats(s *socket, every time.Duration) {
	p.send(s, &wire.ClientFrame{Beats: &wire.Beats{EveryMs: uint32(every.Milliseconds())}})
}

func (p *Page) startRequest(r webfailover.Request) {
	ctx, cancel := context.WithCancel(p.ctx)
	p.searchCancels = append(p.searchCancels, cancel)
	address := p.servers[r.Server]
	p.workers.Go(func() {
		verdict := p.probeSession(ctx, address)
		p.post(ctx, func() { p.step(webfailover.SearchResponse{Request: r, Readiness: verdict}) })
	})
}

func (p *Page) dial(address string) *socket {
	s := &socket{address: address, outgoing: make(chan []byte, maxOutgoing)}
	s.ctx, s.close = context.WithCancel(p.ctx)
	p.workers.Go(func() {
		p.serve(s)
		p.post(s.ctx, func() {
			if s == p.socket {
				p.step(webfailover.Closed{})
			}
		})
	})
	return s
}

// serve opens a socket and reads from it until it closes. A standby socket may become the main socket in the meantime.
func (p *Page) serve(s *socket) {
	options := &websocket.DialOptions{HTTPClient: p.browser, HTTPHeader: http.Header{"Origin": {p.cfg.URL}}}
	ws, _, err := websocket.Dial(s.ctx, s.address+p.SocketPath(), options)
	if err != nil {
		return
	}
	defer ws.CloseNow()
	ws.SetReadLimit(-1)
	p.workers.Go(func() { s.writeAll(ws) })
	p.post(s.ctx, func() {
		if s == p.socket {
			p.step(webfailover.Opened{})
			p.identify()
		}
	})
	for {
		_, text, err := ws.Read(s.ctx)
		if err != nil {
			return
		}
		p.post(s.ctx, func() { p.receive(s, text) })
	}
}

func (s *socket) writeAll(ws *websocket.Conn) {
	for {
		select {
		case text := <-s.outgoing:
			_ = ws.Write(s.ctx, websocket.MessageText, text) // the read loop detects a closed socket
		case <-s.ctx.Done():
			return
		}
	}
}

func (p *Page) send(s *socket, f *wire.ClientFrame) {
	select {
	case s.outgoing <- encode(f):
	default:
		p.failf("%d frames wait for %s, and the page has not left it", maxOutgoing, s.address)
	}
}

func (p *Page) dropSocket() {
	s := p.socket
	s.close()
	p.socket = nil
	p.closeFeed("the socket has ended")
	for _, c := range s.calls {
		c.onReply(&socketClosedReply)
	}
}

// identify asks the cluster to confirm the device and the log position that the page has seen, and then subscribes to
// the feed.
func (p *Page) identify() {
	s := p.socket
	p.call(p.withAnchor(replica.Call{Query: replica.Whoami{}}), func(who *replica.Reply) {
		switch {
		case s != p.socket:
		case who.Code != "":
			p.step(webfailover.Frame{Ended: true}) // the server search will find the cause
		default:
			p.subscribe(who.Pos)
		}
	})
}

func (p *Page) withAnchor(c replica.Call) replica.Call {
	c.Pos.Epoch = p.epoch
	c.Anchor = p.anchor
	return c
}

// call sends one attempt of a call on the main socket. then is always called with a reply.
func (p *Page) call(c replica.Call, then func(*replica.Reply)) {
	s := p.socket
	s.lastCall++
	c.ID = s.lastCall
	w, err := encodeCall(&c)
	if err != nil {
		p.failf("encode a call: %w", err)
		return
	}
	s.calls = append(s.calls, pendingCall{c.ID, p.now(), then})
	p.send(s, &wire.ClientFrame{Calls: []*wire.Call{w}})
	p.reportBusy()
}

func (p *Page) reportBusy() {
	busy := webfailover.PendingCalls{Since: webfailover.Never}
	if calls := p.socket.calls; len(calls) > 0 {
		busy.Since = calls[0].since
	}
	p.step(busy)
}

// receive handles a frame. Handling any part of it may close the socket.
func (p *Page) receive(s *socket, text []byte) {
	f, err := decodeFrame(text)
	if err != nil {
		p.failf("read a frame of %s: %w: %.300s", s.address, err, text)
		return
	}
	if f.Hello != nil {
		s.serverID = f.Hello.GetId()
	}
	if s != p.socket {
		if slices.Contains(f.Beat.GetLost(), p.socket.serverID) {
			p.step(webfailover.ServerLost{})
		}
		return
	}
	if b := f.Beat; b != nil {
		p.step(webfailover.Heartbeat{Current: b.GetCurrent(), Return: time.Duration(b.GetReturnMs()) * time.Millisecond,
			Lost: len(b.GetLost())})
	}
	p.step(webfailover.Frame{Attached: len(f.Attached) > 0})
	if f.address != "" {
		p.learnServers(f.servers, f.address)
	}
	for _, a := range f.Attached {
		p.recordPosition(a.GetIndex(), a.GetCheck())
		p.openFeed(a.GetAfter())
		p.resume()
	}
	p.handlePushes(f.Pushes)
	for _, r := range f.Replies {
		if s == p.socket {
			p.handleReply(r)
		}
	}
	for _, c := range f.Closings {
		if !slices.Contains([]wire.Why{wire.Why_WHY_RESUME, wire.Why_WHY_NO_SESSION}, c.GetWhy()) {
			p.failf("%s ends the feed for good: %v", s.address, c)
		}
	}
	if s == p.socket && (f.failure != "" || len(f.Closings) > 0) {
		p.step(webfailover.Frame{Ended: true})
	}
}

func (p *Page) recordPosition(index, check uint64) {
	if index > p.anchor.Index && (check != 0 || p.anchor.Check == 0) {
		p.anchor = session.Anchor{Index: index, Check: check}
	}
}

func (p *Page) handleReply(w *wire.Reply) {
	s := p.socket
	r, _, err := wire.DecodeReply(w)
	if err != nil {
		p.failf("read a reply of %s: %w", s.address, err)
		return
	}
	if r.Code == string(replica.WrongEpoch) {
		p.failf("%s says that the cluster has lost what the page has shown, up to position %d",
			s.address, p.anchor.Index)
		return
	}
	p.recordPosition(w.GetIndex(), w.GetCheck())
	if r.ID == probeID {
		verdict := webfailover.Ready
		if code := replica.Code(r.Code); code == replica.Unavailable || code == replica.NotLeader {
			verdict = webfailover.NotReady
		}
		p.step(webfailover.Frame{Probe: verdict})
		return
	}
	i := slices.IndexFunc(s.calls, func(c pendingCall) bool { return c.id == r.ID })
	if i < 0 {
		return
	}
	then := s.calls[i].onReply
	s.calls = slices.Delete(s.calls, i, i+1)
	p.reportBusy()
	then(&r)
}
