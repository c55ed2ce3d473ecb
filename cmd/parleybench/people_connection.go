package main

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"time"

	"parley/internal/sys/bounded"
	"parley/internal/testing/webfailover"
)

// connection performs the I/O for a tab's reconnection state machine (package webfailover): its sockets, HTTP requests
// and timer. It is guarded by browserTab.mu.
type connection struct {
	failover *webfailover.Tab // nil if the tab is closed
	timer    *time.Timer
	timerAt  time.Duration

	ws                    *pageSocket   // socket's WebSocket; nil unless it is open
	socket, standbySocket *socketConn   // main socket, and a second one to a standby server; nil if absent
	calls                 []pendingCall // oldest first
	commandInFlight       bool          // one of the pending calls is a command

	browser       *http.Transport      // pools the connections used to search for a server
	searchCancels []context.CancelFunc // cancels the current search's requests
}

// socketConn is a WebSocket connection, from the moment that dialling starts.
type socketConn struct {
	ctx    context.Context
	cancel context.CancelFunc
	ws     *pageSocket // nil until the handshake completes
}

func (l *socketConn) close() {
	if l != nil {
		l.cancel()
	}
}

type pendingCall struct {
	id    uint64
	since time.Duration
	then  func(reply) // may be nil
}

func (p *browserTab) open(context.Context) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	cfg := webfailover.Config{Servers: len(p.day.origins), Home: p.homeServer, Visible: p.visible, Seed: rand.Uint64()}
	p.hadFeed = false
	p.connection = connection{
		failover: webfailover.New(cfg), timer: time.AfterFunc(time.Hour, p.tick), timerAt: webfailover.Never,
		browser: &http.Transport{TLSClientConfig: anyKey, MaxConnsPerHost: 6, TLSHandshakeTimeout: 30 * time.Second},
	}
	p.step(webfailover.Connect{})
	return nil
}

func (p *browserTab) quit() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.failover == nil {
		return
	}
	p.acknowledge()
	p.endSearch()
	p.standbySocket.close()
	p.dropSocket()
	p.timer.Stop()
	p.browser.CloseIdleConnections()
	p.failover = nil
}

func (p *browserTab) tick() {
	p.withLock(func() {
		p.timerAt = webfailover.Never
		p.step(webfailover.Tick{})
	})
}

// lockedUnlessCancelled runs do under the lock to handle an event on a socket or request, unless the tab has abandoned
// it by cancelling ctx.
func (p *browserTab) lockedUnlessCancelled(ctx context.Context, do func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if ctx.Err() == nil {
		do()
	}
}

// run dials a socket and reads from it until it closes. A standby socket may be promoted to the main socket in the
// meantime.
func (p *browserTab) run(l *socketConn, server int) {
	defer p.lockedUnlessCancelled(l.ctx, func() {
		if l == p.socket {
			p.step(webfailover.Closed{})
		}
	})
	ws, err := p.dial(l.ctx, p.day.origins[server])
	if err != nil {
		return
	}
	context.AfterFunc(l.ctx, func() { _ = ws.Close() }) // cheaper than a context for each call
	p.lockedUnlessCancelled(l.ctx, func() { p.onSocketOpened(l, ws) })
	take := func(text []byte) {
		p.lockedUnlessCancelled(l.ctx, func() {
			if f := skimFrame(text); l == p.socket {
				p.receive(f)
			} else if f.reportsLost(p.failover.Server()) {
				p.step(webfailover.ServerLost{})
			}
		})
	}
	for ws.read(take) == nil {
	}
}

// probeServer probes one server during the search for a usable one.
func (p *browserTab) probeServer(ctx context.Context, browser *http.Transport, origin string) webfailover.Readiness {
	request, err := http.NewRequestWithContext(ctx, "GET", origin+"/api/session", nil)
	if err != nil {
		return webfailover.NoResponse
	}
	request.Header = p.header(origin)
	answer, err := browser.RoundTrip(request)
	if err != nil {
		return webfailover.NoResponse
	}
	defer answer.Body.Close()
	switch text, err := bounded.ReadAll(answer.Body, bounded.Journal); {
	case err != nil || !bytes.Contains(text, []byte(`"hello":`)):
		return webfailover.NoResponse
	case bytes.Contains(text, []byte(`"ready":true`)):
		return webfailover.Ready
	}
	return webfailover.NotReady
}

// The remaining methods require p.mu to be held.

func (p *browserTab) isOnline() bool { return p.failover != nil && p.failover.Online() }

// step feeds an input to the state machine and carries out its output.
func (p *browserTab) step(in webfailover.Input) {
	if p.failover == nil {
		return
	}
	var out webfailover.Output
	now := clock()
	p.failover.Step(now, in, &out)
	p.applyOutput(&out)
	if at := p.failover.Deadline(); at < p.timerAt { // an early tick is cheaper than resetting the timer on every frame
		p.timerAt = at
		p.timer.Reset(at - now)
	}
}

const heartbeatRequestFormat = `{"beats":{"everyMs":%d}}`

func (p *browserTab) applyOutput(out *webfailover.Output) {
	if out.EndSearch {
		p.endSearch()
	}
	if out.EndInquiry {
		p.standbySocket.close()
	}
	if out.Close {
		p.dropSocket()
	}
	switch {
	case out.Dial:
		p.socket = p.startSocket(p.failover.Server())
	case out.Inquire:
		p.standbySocket = p.startSocket(p.failover.Standby())
	case out.Adopt:
		p.socket = p.standbySocket
		p.standbySocket = nil
		p.useSocket()
	}
	if out.HeartbeatInterval > 0 {
		p.send(heartbeatRequestFormat, out.HeartbeatInterval.Milliseconds())
	}
	if out.Probe {
		p.send(`{"calls":[{"whoami":{},"id":0}]}`)
	}
	for _, r := range out.Ask {
		p.startRequest(r)
	}
}

func (p *browserTab) startSocket(server int) *socketConn {
	l := &socketConn{}
	l.ctx, l.cancel = context.WithCancel(context.Background())
	p.day.clientGoroutines.Go(func() { p.run(l, server) })
	return l
}

func (p *browserTab) onSocketOpened(l *socketConn, ws *pageSocket) {
	l.ws = ws
	if l == p.standbySocket {
		ws.write(textFrame, fmt.Appendf(nil, heartbeatRequestFormat, webfailover.VisibleHeartbeat.Milliseconds()))
		return
	}
	p.step(webfailover.Opened{})
	p.useSocket()
}

func (p *browserTab) useSocket() {
	p.ws = p.socket.ws
	p.identify()
	if p.visible {
		p.startPeriodicCalls(p.socket.ctx)
	}
}

func (p *browserTab) startRequest(r webfailover.Request) {
	ctx, cancel := context.WithCancel(context.Background())
	browser := p.browser
	p.searchCancels = append(p.searchCancels, cancel)
	p.day.clientGoroutines.Go(func() {
		verdict := p.probeServer(ctx, browser, p.day.origins[r.Server])
		p.lockedUnlessCancelled(ctx, func() { p.step(webfailover.SearchResponse{Request: r, Readiness: verdict}) })
	})
}

func (p *browserTab) endSearch() {
	for _, cancel := range p.searchCancels {
		cancel()
	}
	p.searchCancels = nil
}

func (p *browserTab) dropSocket() {
	p.socket.close()
	p.ws = nil
	p.socket = nil
	p.calls = nil
	p.commandInFlight = false
	p.feed.recordLost(clock())
}

func (p *browserTab) receive(f frame) {
	if code := f.firstErrorCode(); code != "" && p.day.phase.Load() != nil {
		p.day.lastErrorCode.Store(code)
	}
	if f.heartbeat != nil {
		spread := time.Duration(f.heartbeat.number(`"returnMs":`)) * time.Millisecond
		p.step(webfailover.Heartbeat{Current: f.heartbeat.after(`"current":true`) != nil, Return: spread,
			Lost: len(f.lostServers())})
	}
	answered := p.takeAnsweredCalls(f)
	p.step(webfailover.Frame{Attached: len(f.attached) > 0, Ended: f.ends, Probe: f.probeVerdict()})
	if len(f.attached) > 0 && p.isOnline() {
		p.feed.recordAttached(p.failover.Server(), clock())
		p.onFeedAttached(f.attached.number(`"after":`))
	}
	p.handlePushes(f.pushes)
	for _, c := range answered {
		if c.then != nil && p.ws != nil {
			r, _ := f.replyTo(c.id)
			c.then(r)
		}
	}
}

// takeAnsweredCalls removes and returns the pending calls that a frame responds to.
func (p *browserTab) takeAnsweredCalls(f frame) (answered []pendingCall) {
	p.calls = slices.DeleteFunc(p.calls, func(c pendingCall) bool {
		_, ok := f.replyTo(c.id)
		if ok {
			answered = append(answered, c)
		}
		return ok
	})
	if len(answered) > 0 {
		p.reportBusy()
	}
	return answered
}

// callThen sends a call once, without retries. If the socket closes before the response arrives, then is not called.
func (p *browserTab) callThen(fields string, then func(reply)) {
	if p.ws == nil {
		return
	}
	p.lastCall++
	p.calls = append(p.calls, pendingCall{p.lastCall, clock(), then})
	p.send(`{"calls":[{"id":%d,%s}]}`, p.lastCall, fields)
	p.reportBusy()
}

func (p *browserTab) reportBusy() {
	busy := webfailover.PendingCalls{Since: webfailover.Never}
	if len(p.calls) > 0 {
		busy.Since = p.calls[0].since
	}
	p.step(busy)
}
