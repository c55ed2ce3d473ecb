package load

import (
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	"parley/internal/testing/webfailover"
)

// gateway models the server side of the tabs' connections, as implemented in realnet's web gateway.
type gateway struct {
	acceptor, writer goroutine
	backlog          []*connection // connections that are waiting to be accepted
	// All connections, including closed ones until the next heartbeat tick.
	connections []*connection
	byID        map[replica.Conn]*connection // the connections with a session; never iterated
	forwards    []forwardedCommand
}

// localConn is the connection ID for the server's own calls. Calls that a peer forwards use the peer's server ID.
const localConn replica.Conn = 0

// connection is a WebSocket, or a single HTTP request with which a tab searches for a server. Each has its own
// handshake.
type connection struct {
	id          replica.Conn
	tab         *browserTab
	process     *process             // nil if the server is down
	request     *webfailover.Request // nil for a WebSocket
	up, down    stream
	closedByTab bool

	// The remaining fields are the server's state.
	closed         bool
	reader         goroutine
	outbox         *frame       // the next frame to write, or nil
	command        replica.Call // the last command, in case it has to be forwarded
	hasFeed        bool
	heartbeatTicks int // heartbeat interval in ticks; 0 if the tab wants no heartbeats
	idleTicks      int // ticks since the last frame
	lastHeartbeat  *heartbeat
}

// frame holds the parts of a server's WebSocket frame that a tab reads.
type frame struct {
	attached     *replica.Attached
	events       []chat.Event
	replies      []reply
	probe        webfailover.Readiness
	heartbeat    *heartbeat
	closesFeed   bool // the frame closes the feed, with a reason
	closesSocket bool // the socket closes after this frame
	// asksToReconnect means that the frame's empty heartbeat tells the tab to reconnect immediately. No later heartbeat
	// replaces it.
	asksToReconnect bool
}

type reply struct {
	id    uint64
	class session.Class
	code  string
	pos   replica.Pos
}

// forwardedCommand is a command that is waiting for the leader's response.
type forwardedCommand struct {
	conn   *connection
	call   uint64
	leader raft.ID
}

// toServer runs do when a packet that is sent now reaches the server's kernel.
func (c *connection) toServer(do func()) {
	c.process.after(c.up.nextDelay(c.tab.now(), c.tab.latency), do)
}

// send delivers a frame to the server, and runs do once the server has read it.
func (c *connection) send(do func(*process)) {
	c.toServer(func() {
		c.process.runOnCPU(&c.reader, readCost, func() {
			if !c.closed {
				do(c.process)
			}
		})
	})
}

func (c *connection) toTab(do func()) {
	c.tab.after(c.down.nextDelay(c.tab.now(), c.tab.latency), func() {
		if !c.closedByTab {
			do()
		}
	})
}

// reset tells the tab that the connection was refused or has closed.
func (c *connection) reset() { c.toTab(func() { c.tab.closed(c) }) }

// closeByTab closes the tab's side of the connection. c may be nil.
func (c *connection) closeByTab() {
	if c == nil || c.closedByTab {
		return
	}
	c.closedByTab = true
	if c.process != nil {
		c.toServer(func() { c.process.closeConnection(c) })
	}
}

func (p *process) closeConnection(c *connection) {
	c.closed = true
	if p.byID[c.id] != nil {
		delete(p.byID, c.id)
		p.runOnCPU(&c.reader, readCost, func() { p.enqueueClientInput(replica.Hangup{Conn: c.id}) })
	}
}

// listen queues a connection that a tab opens now, after the three-way TCP handshake.
func (p *process) listen(c *connection) {
	p.connections = append(p.connections, c)
	p.after(c.up.nextDelay(p.now(), 3*c.tab.latency), func() {
		p.backlog = append(p.backlog, c)
		if len(p.backlog) == 1 {
			p.accept(p.now())
		}
	})
}

// accept accepts the first connection in the backlog after the pause that core requires. since is when that connection
// became the first.
func (p *process) accept(since time.Duration) {
	p.runOnCPU(&p.acceptor, 0, func() {
		pressure := replica.LoadSample{
			Sessions: len(p.byID), Runnable: len(p.cpu.runnable), Processors: p.plan.Load.Processors,
			Queued: len(p.fromClients),
		}
		pause := replica.AcceptDelay(pressure, p.now()-since)
		if pause > 0 && p.phase != settingUp && !p.backlog[0].closed {
			p.after(pause, func() { p.accept(since) })
			return
		}
		p.handshake(p.backlog[0])
		p.backlog = p.backlog[1:]
		if len(p.backlog) > 0 {
			p.accept(p.now())
		}
	})
}

func (p *process) handshake(c *connection) {
	if c.closed { // the tab gave up while it was in the backlog
		return
	}
	p.runOnCPU(&c.reader, handshakeCost, func() {
		p.after(2*c.tab.latency, func() {
			if !c.closed {
				p.runOnCPU(&c.reader, requestCost, func() { p.open(c) })
			}
		})
	})
}

func (p *process) open(c *connection) {
	if c.closed || p.machine.Draining() {
		c.closed = true
		c.reset()
		return
	}
	p.byID[c.id] = c
	if c.request != nil {
		p.call(c.tab.withCredentials(c, replica.Call{Query: replica.Whoami{}}))
	} else {
		c.toTab(func() { c.tab.opened(c) })
	}
}

// frameFor returns the connection's next frame, which accumulates data until the writer goroutine sends it.
func (p *process) frameFor(c *connection) *frame {
	if c == nil || c.closed {
		return &frame{}
	}
	if c.outbox == nil {
		c.outbox = &frame{}
		p.runOnCPU(&p.writer, writeCost, func() { p.write(c) })
	}
	return c.outbox
}

func (p *process) write(c *connection) {
	f := c.outbox
	c.outbox = nil
	c.idleTicks = 0
	c.toTab(func() { c.tab.receive(c, f) })
	if f.closesSocket {
		p.closeConnection(c)
		c.reset()
	}
}

// maxTabsWithCloseReason mirrors a limit in realnet/web. A server with more tabs than this closes their feeds without
// giving a reason.
const maxTabsWithCloseReason = 32

func (p *process) sendToClients(out *replica.Output) {
	for _, a := range out.Attached {
		if c := p.byID[a.Conn]; c != nil {
			p.frameFor(c).attached = &a
			c.hasFeed = true
		}
	}
	for i := range out.Pushes {
		push := &out.Pushes[i]
		if f := p.frameFor(p.byID[push.Conn]); push.IsEvent() {
			f.events = append(f.events, push.Event)
		}
	}
	for i := range out.Replies {
		p.routeReply(&out.Replies[i])
	}
	for _, closing := range out.Closings {
		switch c := p.byID[closing.Conn]; {
		case c == nil:
		case closing.Moved:
			p.sendHeartbeat(c, &heartbeat{})
			p.frameFor(c).asksToReconnect = true
			p.frameFor(c).closesSocket = true
		case closing.Why == replica.Resume && len(p.byID) > maxTabsWithCloseReason:
			p.frameFor(c).closesSocket = true
		default:
			p.frameFor(c).closesFeed = true
		}
	}
}

func (p *process) routeReply(r *replica.Reply) {
	if taken := (replica.Taken{Conn: r.Conn, ID: r.ID}); r.Long {
		p.runOnCPU(&p.writer, 0, func() { p.enqueueInput(taken) })
	}
	c := p.byID[r.Conn]
	short := reply{r.ID, r.Class, r.Code, r.Pos}
	switch {
	case r.Conn == localConn:
		p.answerProbes(r.Class == session.Applied)
	case r.Conn == setupConn:
		p.setupReplies = append(p.setupReplies, *r)
	case int(r.Conn) <= len(p.servers):
		p.sendToPeer(raft.ID(r.Conn), func(to *process) { to.handleForwardResponse(short) })
	case c != nil && c.command.ID == r.ID && r.Code == string(replica.NotLeader) && r.Leader != 0:
		p.forward(c, r.Leader)
	default:
		p.queueReply(c, short)
	}
}

func (p *process) queueReply(c *connection, r reply) {
	f := p.frameFor(c)
	f.replies = append(f.replies, r)
}

func (p *process) forward(c *connection, leader raft.ID) {
	call := c.command
	call.Conn = replica.Conn(p.id)
	p.forwards = append(p.forwards, forwardedCommand{c, call.ID, leader})
	p.sendToPeer(leader, func(to *process) { to.call(call) })
	p.failForwardedCommands(func(id raft.ID) bool { return p.servers[id-1].process == nil })
}

func (p *process) handleForwardResponse(r reply) {
	if i := slices.IndexFunc(p.forwards, func(f forwardedCommand) bool { return f.call == r.id }); i >= 0 {
		p.queueReply(p.forwards[i].conn, r)
		p.forwards = slices.Delete(p.forwards, i, i+1)
	}
}

func (p *process) failForwardedCommands(gone func(leader raft.ID) bool) {
	for _, f := range slices.Clone(p.forwards) {
		if gone(f.leader) {
			p.handleForwardResponse(reply{id: f.call, class: session.Unknown, code: string(replica.Unavailable)})
		}
	}
}
