package load

import (
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/internal/testing/webfailover"
)

// chatState is a tab's state for the calls and the feed on its socket. The intervals in this file are those of the real
// web app.
type chatState struct {
	calls                []openCall // oldest first
	whoami               uint64     // ID of the whoami call, whose response lets the tab attach its feed
	commands             []chat.Command
	dseq                 uint64 // number of commands[0], the only command that is in flight
	lastEvent, lastAcked uint64 // the last event received, and the last one acknowledged
	seen                 [len(roomKinds)]uint64
	isMarkReadPending    bool
}

type openCall struct {
	id    uint64
	since time.Duration
	query replica.Query // nil if the call carries commands[0]
}

const (
	ackAfter   = 7 * time.Second // the actual delay is random, up to twice this
	ackEvents  = 32
	markAfter  = 400 * time.Millisecond
	retryAfter = 250 * time.Millisecond

	recountWithin = 10 * time.Second // unread rooms are fetched within this time after a reconnection
)

func (p *browserTab) withCredentials(c *connection, call replica.Call) replica.Call {
	call.Conn = c.id
	call.ID = p.newID()
	call.Device = p.device
	call.Token = p.token
	return call
}

func (p *browserTab) call(call replica.Call) (id uint64) {
	c := p.socket
	call = p.withCredentials(c, call)
	c.send(func(to *process) {
		if call.Command != nil {
			c.command = call
		}
		to.call(call)
	})
	p.calls = append(p.calls, openCall{call.ID, p.now(), call.Query})
	p.reportPendingCalls()
	return call.ID
}

func (p *browserTab) reportPendingCalls() {
	since := webfailover.Never
	if len(p.calls) > 0 {
		since = p.calls[0].since
	}
	p.step(webfailover.PendingCalls{Since: since})
}

func (p *browserTab) sendInput(in replica.Input) {
	p.socket.send(func(to *process) { to.enqueueClientInput(in) })
}

func (p *browserTab) sendWhoami() { p.whoami = p.call(replica.Call{Query: replica.Whoami{}}) }

func (p *browserTab) query(q replica.Query) {
	if p.feedServer != nil && p.phase == working {
		p.call(replica.Call{Query: q})
	}
}

func (p *browserTab) read(f *frame) {
	if f.attached != nil {
		p.attached(f.attached)
	}
	settled := p.lastEvent == p.lastAcked
	for _, e := range f.events {
		p.receiveEvent(e)
	}
	if p.lastEvent-p.lastAcked > ackEvents {
		p.acknowledge()
	} else if settled && p.lastEvent > p.lastAcked {
		p.after(p.random.Between(ackAfter, 2*ackAfter), p.acknowledge)
	}
	for _, r := range f.replies {
		p.handleReply(r)
	}
}

func (p *browserTab) attached(a *replica.Attached) {
	p.host.Stats.Attached++
	p.feedServer = p.socket.process.server
	p.lastEvent = a.After
	p.lastAcked = a.After
	p.checker.recordReconnection(p)
	p.query(replica.ListConversations{Groups: true})
	p.query(replica.ListErased{})
	p.query(replica.ShowNotify{})
	p.sendCommand()
	if p.phase != settingUp {
		yield := p.random.Between(p.failoverRules.HiddenDelay()/2, 3*p.failoverRules.HiddenDelay()/2)
		p.after(yield, func() { p.scroll(p.openRoomKind()) })
		p.after(yield+p.random.Between(0, recountWithin), p.fetchUnread)
	}
}

func (p *browserTab) fetchUnread() {
	for kind, seen := range p.seen {
		if seen > 0 && (!p.visible || kind != p.openRoomKind()) {
			p.scroll(kind)
		}
	}
}

// openRoomKind returns the index in roomKinds of the room that the tab displays.
func (p *browserTab) openRoomKind() int { return p.number / visibleEvery % len(roomKinds) }

func (p *browserTab) receiveEvent(e chat.Event) {
	p.host.Stats.Pushed++
	kind := slices.IndexFunc(p.rooms[:], func(r *room) bool { return r.id == e.Conversation })
	if e.N != p.lastEvent+1 || kind < 0 || e.From > p.seen[kind]+1 {
		p.host.Fail("feed",
			"tab %d is at event %d with messages %v, but received the out-of-order event %d with message %d of conversation %d",
			p.number, p.lastEvent, p.seen, e.N, e.From, e.Conversation)
		return
	}
	isNew := e.To > p.seen[kind]
	p.lastEvent = e.N
	p.seen[kind] = max(p.seen[kind], e.To)
	if isNew && p.visible && kind == p.openRoomKind() && !p.isMarkReadPending {
		p.isMarkReadPending = true
		p.after(markAfter, func() {
			p.isMarkReadPending = false
			p.submit(chat.MarkRead{In: chat.Where{ID: e.Conversation}, Seq: p.seen[kind]})
		})
	}
}

func (p *browserTab) acknowledge() {
	if p.feedServer != nil && p.lastEvent > p.lastAcked {
		p.lastAcked = p.lastEvent
		p.sendInput(replica.Ack{Conn: p.socket.id, Sub: 1, N: p.lastEvent})
	}
}

func (p *browserTab) handleReply(r reply) {
	i := slices.IndexFunc(p.calls, func(c openCall) bool { return c.id == r.id })
	if i < 0 {
		return
	}
	query := p.calls[i].query
	p.calls = slices.Delete(p.calls, i, i+1)
	p.reportPendingCalls()
	switch {
	case r.class == session.Rejected:
		p.fail("a request from tab %d should have succeeded, but was rejected with %s", p.number, r.code)
	case r.id == p.whoami:
		if r.code == "" {
			p.sendInput(replica.Attach{
				Conn: p.socket.id, Sub: 1, Device: p.device, Token: p.token, Pos: r.pos,
				FromCursor: true, Rooms: true, Reads: true, Live: true, Level: chat.NewestLevel,
			})
		}
	case query == nil && r.code == "":
		p.commandDone()
	case query == nil:
		p.after(retryAfter, p.sendCommand)
	case r.code != "":
		p.after(retryAfter, func() { p.query(query) })
	}
}

func (p *browserTab) write(kind int) {
	p.submit(chat.Send{To: p.rooms[kind].name, ToUID: chat.UID(p.rooms[kind].id), Body: "hello"})
}

func (p *browserTab) scroll(kind int) {
	p.query(replica.History{Conversation: p.rooms[kind].id, Latest: true, Limit: 50, WithoutReplies: true})
}

func (p *browserTab) submit(cmd chat.Command) {
	if p.phase == working {
		p.commands = append(p.commands, cmd)
		p.sendCommand()
	}
}

func (p *browserTab) sendCommand() {
	isOpen := slices.ContainsFunc(p.calls, func(c openCall) bool { return c.query == nil })
	if len(p.commands) > 0 && p.feedServer != nil && !isOpen {
		p.host.Stats.Attempts++
		p.call(replica.Call{DSeq: p.dseq, Through: p.dseq - 1, Command: p.commands[0]})
	}
}

func (p *browserTab) commandDone() {
	p.host.Stats.Acknowledged++
	if send, ok := p.commands[0].(chat.Send); ok {
		p.roomNamed(send.To).sent++
	}
	p.commands = p.commands[1:]
	p.dseq++
	p.sendCommand()
}
