package load

import (
	"encoding/binary"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/internal/testing/webfailover"
	"parley/sim/plan"
)

// browserTab is one user's open tab of the web app. Its failover rules decide where it connects, and this file provides
// their sockets and timers.
type browserTab struct {
	*Cluster
	number  int
	visible bool
	latency time.Duration // one way
	random  *plan.Roll
	device  session.DeviceID
	token   session.Token
	uid     chat.UID
	rooms   [len(roomKinds)]*room

	failoverRules *webfailover.Tab
	timer         earliestTimer
	socket        *connection
	// standbyCheck is a second connection, which asks another server whether the tab's current server is down.
	standbyCheck *connection
	requests     []*connection
	feedServer   *server // the server of its feed; nil if the tab knows that it has no feed
	outage       feedOutage

	chatState
}

// One tab in slowTabEvery has a slow connection.
const (
	slowTabEvery   = 49
	slowTabLatency = 100 * time.Millisecond
)

func newTab(c *Cluster, number int) *browserTab {
	r := c.newRandom(tabStream, number)
	p := &browserTab{
		Cluster: c, number: number, random: r, visible: number%visibleEvery == 0,
		latency: r.Between(time.Millisecond, 10*time.Millisecond),
	}
	if number%slowTabEvery == slowTabEvery-1 {
		p.latency = slowTabLatency
	}
	binary.BigEndian.PutUint64(p.device[:], r.Next())
	binary.BigEndian.PutUint64(p.token[:], r.Next())
	servers := len(c.servers)
	p.failoverRules = webfailover.New(webfailover.Config{
		Servers: servers, Home: (number + number/(visibleEvery*servers)) % servers, Visible: p.visible,
		Seed: r.Next(),
	})
	p.dseq = 2 // the signup used number 1
	return p
}

func (p *browserTab) after(d time.Duration, do func()) { p.host.After(d, "page", uint64(p.number), do) }

func (p *browserTab) step(in webfailover.Input) {
	var out webfailover.Output
	p.failoverRules.Step(p.now(), in, &out)
	p.closeConnections(&out)
	p.useConnections(&out)
	if due := max(p.failoverRules.Deadline(), p.now()); p.timer.set(p.now(), due) {
		p.after(due-p.now(), func() {
			if p.timer.fires(due) {
				p.step(webfailover.Tick{})
			}
		})
	}
}

func (p *browserTab) closeConnections(out *webfailover.Output) {
	if out.EndSearch {
		for _, c := range p.requests {
			c.closeByTab()
		}
		p.requests = nil
	}
	if out.Close {
		if p.feedServer != nil {
			p.checker.checkFeedClosed(p)
		}
		p.socket.closeByTab()
		p.socket = nil
		p.feedServer = nil
		p.calls = nil
	}
	if out.EndInquiry {
		p.standbyCheck.closeByTab()
		p.standbyCheck = nil
	}
}

func (p *browserTab) useConnections(out *webfailover.Output) {
	if out.Dial {
		p.socket = p.dial(p.failoverRules.Server(), nil)
	}
	if out.Inquire {
		p.standbyCheck = p.dial(p.failoverRules.Standby(), nil)
	}
	if out.Adopt {
		p.socket = p.standbyCheck
		p.standbyCheck = nil
		p.sendWhoami()
	}
	if out.HeartbeatInterval != 0 && p.socket != nil {
		p.requestHeartbeats(p.socket, out.HeartbeatInterval)
	}
	if out.Probe {
		c := p.socket
		c.send(func(to *process) { to.probe(func(current bool) { to.frameFor(c).probe = readinessOf(current) }) })
	}
	for _, request := range out.Ask {
		p.requests = append(p.requests, p.dial(request.Server, &request))
	}
}

func (p *browserTab) dial(place int, request *webfailover.Request) *connection {
	c := &connection{id: replica.Conn(p.newID()), tab: p, process: p.servers[place].process, request: request}
	p.outage.connections++
	if c.process == nil {
		p.after(p.latency, c.reset)
	} else {
		c.process.listen(c)
	}
	return c
}

func (p *browserTab) opened(c *connection) {
	if c == p.standbyCheck {
		p.requestHeartbeats(c, webfailover.VisibleHeartbeat)
		return
	}
	p.step(webfailover.Opened{})
	p.sendWhoami()
}

func (p *browserTab) requestHeartbeats(c *connection, every time.Duration) {
	c.send(func(to *process) { to.startHeartbeats(c, every) })
}

func (p *browserTab) closed(c *connection) {
	c.closeByTab()
	switch {
	case c.request != nil:
		p.step(webfailover.SearchResponse{Request: *c.request})
	case c == p.socket:
		p.step(webfailover.Closed{})
	}
}

func (p *browserTab) receive(c *connection, f *frame) {
	switch {
	case c.request != nil:
		c.closeByTab()
		p.step(webfailover.SearchResponse{Request: *c.request, Readiness: readinessOf(f.replies[0].code == "")})
	case c == p.standbyCheck:
		if slices.Contains(f.heartbeat.lost, p.servers[p.failoverRules.Server()].id) {
			p.step(webfailover.ServerLost{})
		}
	default:
		refused := slices.ContainsFunc(f.replies, func(r reply) bool { return r.id == p.whoami && r.code != "" })
		if f.heartbeat != nil {
			p.step(f.heartbeat.Heartbeat)
		}
		p.read(f)
		p.step(webfailover.Frame{Attached: f.attached != nil, Ended: f.closesFeed || refused, Probe: f.probe})
	}
}
