// Package webfailover models how the web app maintains its WebSocket: when it probes its server, when it looks for
// another server, and when it reconnects. Benchmarks and simulations use it to run thousands of browser tabs.
//
// The real implementation is in realnet/web/page/net, and the functions here have the same names.
// TestModelFollowsThePage in sim/weboutbox runs the two side by side. The model assumes that the tab stays signed in,
// knows all servers and has a valid cookie for each. Like core, it does no I/O and reads no clock.
package webfailover

import "time"

const (
	callTimeout = 20 * time.Second
	slowFor     = time.Minute // how long the timeout stays doubled after a call has timed out
)

// Config is the configuration of a Tab, which never changes. Servers are identified by their index, starting at 0.
type Config struct {
	Servers int
	Home    int // the server that the tab was loaded from
	Visible bool
	Seed    uint64
}

// Tab is the connection state machine of one browser tab. It models connection.js.
type Tab struct {
	cfg Config
	now time.Duration

	server    int           // the server of the current or next socket
	trip      time.Duration // round-trip time of the response that ended the last search
	hasSocket bool
	online    bool // the socket has a feed
	busySince time.Duration
	slowUntil time.Duration
	watch     failureDetector // failure detector of the current or last socket
	search    *search         // nil unless a search is in progress
	searches  int             // number of searches started so far
	inquiring bool
	standby   int // the server of the inquiry socket

	leaving   bool // the last server was silent or unusable, so a search tries the others first
	failures  int  // failed connections since the last feed
	retryAt   time.Duration
	toStandby bool // at retryAt, connect to a standby server without a search
}

// New returns a Tab that waits for Connect.
func New(cfg Config) *Tab {
	return &Tab{cfg: cfg, server: cfg.Home, busySince: Never, retryAt: Never}
}

// Server returns the server that the tab chose last.
func (p *Tab) Server() int { return p.server }

// Standby returns the server of the last inquiry socket.
func (p *Tab) Standby() int { return p.standby }

// Online reports whether the tab has a feed, as far as it knows.
func (p *Tab) Online() bool { return p.online }

// HiddenDelay returns roughly how long a hidden tab holds back so that visible tabs are served first. After reconnecting, the
// tab reloads its open conversation after 0.5 to 1.5 times that delay.
func (p *Tab) HiddenDelay() time.Duration {
	if p.cfg.Visible {
		return 0
	}
	return p.watch.rush()
}

// Step processes one input. It never blocks and never fails.
func (p *Tab) Step(now time.Duration, in Input, out *Output) {
	p.now = now
	*out = Output{Ask: out.Ask[:0]}
	switch in := in.(type) {
	case Connect:
		p.connect(out)
	case Tick:
		p.tick(out)
	case Opened:
		p.watch.opened(now)
		p.endSearch(out)
	case Closed:
		p.closed(out)
	case Frame:
		p.receive(in, out)
	case Heartbeat:
		p.watch.hear(now)
		p.watch.beatHeard(now, in, p.busySince != Never)
	case ServerLost:
		p.adoptInquiry(out)
	case PendingCalls:
		p.busySince = in.Since
	case SearchResponse:
		if p.search != nil && in.Request.search == p.searches {
			p.search.answered(in, now)
			p.runSearch(out)
		}
	}
}

// Deadline returns the time at which the Tab next needs a Tick, or Never.
func (p *Tab) Deadline() time.Duration {
	at := p.retryAt
	if p.hasSocket {
		at = min(p.watch.due(p.busySince, p.cfg.Visible), p.callDeadline())
	}
	if p.search != nil {
		at = min(at, p.search.due())
	}
	return at
}

// callDeadline returns when the oldest pending call times out.
func (p *Tab) callDeadline() time.Duration {
	if p.busySince < p.slowUntil {
		return p.busySince + 2*callTimeout
	}
	return p.busySince + callTimeout
}

func (p *Tab) tick(out *Output) {
	switch {
	case p.search != nil && p.now >= p.search.due():
		p.runSearch(out)
	case p.now < p.Deadline():
	case !p.hasSocket:
		p.retry(out)
	case p.now >= p.callDeadline():
		p.slowUntil = p.now + slowFor
		p.abandon(out)
	default:
		p.checkSocket(out)
	}
}

func (p *Tab) connect(out *Output) {
	p.watch = newWatch(p.now, p.trip, p.watch)
	p.hasSocket = true
	p.leaving = true
	out.Dial = true
}

func (p *Tab) checkSocket(out *Output) {
	switch w := &p.watch; {
	case w.phase == probed && w.lateAt() <= w.suspectAt():
		w.inquired = true
		p.standby, p.inquiring = p.pickStandby()
		out.Inquire = p.inquiring
		if p.inquiring {
			w.expectRush(p.now)
		}
	case w.phase == well:
		w.probe(p.now)
		out.Probe = true
	case w.phase == suspected:
		p.abandon(out)
	default:
		w.enter(suspected, p.now)
		p.reconnect(out)
	}
}

func (p *Tab) adoptInquiry(out *Output) {
	if !p.inquiring {
		return
	}
	p.inquiring = false
	p.drop(out)
	p.server = p.standby
	p.connect(out)
	out.Dial = false
	out.Adopt = true
	p.watch.opened(p.now)
	p.endSearch(out)
}

func (p *Tab) endInquiry(out *Output) {
	out.EndInquiry = out.EndInquiry || p.inquiring
	p.inquiring = false
}

func (p *Tab) receive(f Frame, out *Output) {
	p.watch.hear(p.now)
	p.endSearch(out)
	p.endInquiry(out)
	if f.Attached {
		p.failures = 0
		p.leaving = false
		p.online = true
		out.HeartbeatInterval = p.watch.wantBeats(p.cfg.Visible, Random(p.cfg.Seed, p.now))
	}
	if f.Probe != NoResponse {
		if useful := p.watch.probeAnswered(p.now, f.Probe, p.busySince != Never); !useful {
			p.abandon(out)
		}
	}
	if f.Ended {
		p.drop(out)
	}
}

func (p *Tab) closed(out *Output) {
	worked := p.online
	p.drop(out)
	if worked {
		p.retryAt = p.now + p.returnDelay()
		p.toStandby = true
	}
}

func (p *Tab) returnDelay() time.Duration {
	const least = 50 * time.Millisecond
	if p.cfg.Visible {
		return least + p.jitter(100*time.Millisecond)
	}
	return least + p.watch.spread/5 + p.jitter(p.watch.spread*4/5)
}

func (p *Tab) drop(out *Output) { p.dropAndYield(p.HiddenDelay()/rushReturns, out) }

func (p *Tab) dropAndYield(yield time.Duration, out *Output) {
	p.endInquiry(out)
	out.Close = out.Close || p.hasSocket
	p.hasSocket = false
	p.online = false
	p.busySince = Never
	pause := min(100*time.Millisecond<<min(p.failures, 5), 2*time.Second) + yield
	p.failures++
	p.retryAt = p.now + pause/2 + p.jitter(pause)
	p.toStandby = false
}

// abandon is like drop, for a server that would probably fail again.
func (p *Tab) abandon(out *Output) {
	p.leaving = true
	p.dropAndYield(p.HiddenDelay(), out)
}

func (p *Tab) retry(out *Output) {
	p.retryAt = Never
	standby, ok := p.pickStandby()
	if !ok || !p.toStandby || p.search != nil {
		p.reconnect(out)
		return
	}
	p.server = standby
	p.connect(out)
}

func (p *Tab) pickStandby() (server int, ok bool) {
	server = Random(p.cfg.Seed, p.now) * (p.cfg.Servers - 1) / RandomRange
	if server >= p.server {
		server++
	}
	return server, p.cfg.Servers > 1
}

// reconnect starts a search for a server. A suspected socket stays open during the search.
func (p *Tab) reconnect(out *Output) {
	if p.search == nil {
		p.searches++
		p.watch.expectRush(p.now)
		p.search = newSearch(p.cfg.Servers, p.server, p.leaving || p.hasSocket, p.now, p.watch.rush())
		p.runSearch(out)
	}
}

func (p *Tab) runSearch(out *Output) {
	if p.now < p.search.end() {
		for _, server := range p.search.toAsk(p.now) {
			out.Ask = append(out.Ask, Request{Server: server, search: p.searches, asked: p.now})
		}
		return
	}
	best := p.search.best
	p.endSearch(out)
	if best.verdict == NoResponse {
		if !p.hasSocket {
			p.drop(out)
		}
		return
	}
	p.server = best.server
	p.trip = best.trip
	if p.hasSocket || best.verdict == NotReady {
		p.drop(out)
	}
	if best.verdict == Ready {
		p.connect(out)
	}
}

func (p *Tab) endSearch(out *Output) {
	out.EndSearch = out.EndSearch || p.search != nil
	p.search = nil
}

// jitter returns a random duration below d.
func (p *Tab) jitter(d time.Duration) time.Duration {
	return d * time.Duration(Random(p.cfg.Seed, p.now)) / RandomRange
}

// RandomRange is the number of values that Random can return.
const RandomRange = 1 << 16

// Random is the tab's Math.random, scaled by RandomRange. It depends only on the seed and the time, not on earlier draws,
// so a test can give the real web app the same values. It uses the SplitMix64 mixing function.
func Random(seed uint64, now time.Duration) int {
	x := (seed+1)*0x9e3779b97f4a7c15 + uint64(now)
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return int((x ^ x>>31) % RandomRange)
}
