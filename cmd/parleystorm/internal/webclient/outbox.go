package webclient

// Commands are handled as in outbox.js: only the first has a device sequence number, and it is retried until it has a
// definite outcome. Queries are handled like ask in connection.js.

import (
	"cmp"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/realnet/client"
)

const (
	probeSeq   = 1 << 52         // the reply to a Void with this number reveals the device's next one
	retryAfter = 3 * time.Second // if there is no response
	shortPause = 250 * time.Millisecond
	maxPause   = 10 * time.Second
	maxHistory = 100 // maximum messages in one response to the web app
)

type outbox struct {
	commands   []*request  // pending, in order
	nextSeq    uint64      // sequence number of the first command; 0 if not yet known
	retryTimer *time.Timer // delays the next attempt; nil if it may be sent now

	queries []*request // waiting for a connection
}

// request is a command or query, across all of its attempts.
type request struct {
	client.Request
	historyID      uint64 // its ID in the history; 0 before the first attempt
	positionBefore uint64 // the page's log position before the first attempt
}

// Start is like client.Client.Start, for a Command or a Query. Done must not block, and is not called if the page stops
// first.
func (p *Page) Start(r client.Request) {
	if q, ok := r.Query.(replica.History); ok {
		q.Limit = min(q.Limit, maxHistory)
		r.Query = q
	}
	p.post(p.ctx, func() {
		if r.Command == nil {
			p.ask(&request{Request: r})
			return
		}
		p.commands = append(p.commands, &request{Request: r})
		p.sendNext()
	})
}

// resume sends the requests that were waiting for a connection.
func (p *Page) resume() {
	p.endPause()
	waiting := p.queries
	p.queries = nil
	for _, r := range waiting {
		p.ask(r)
	}
}

func (p *Page) recordCall(r *request, dseq uint64) {
	if r.historyID == 0 {
		r.historyID = newRecordID()
		r.positionBefore = p.anchor.Index
		p.record(client.Observation{Kind: client.Called, Op: r.historyID, DSeq: dseq, Command: r.Command, Query: r.Query})
	}
}

func (p *Page) completeRequest(r *request, dseq uint64, reply *replica.Reply) {
	p.record(client.Observation{Kind: client.Answered, Op: r.historyID, DSeq: dseq, Reply: *reply})
	r.Done(client.Outcome{DSeq: dseq, Reply: *reply})
}

func isDecided(r *replica.Reply) bool {
	return r.Class == session.Applied || r.Class == session.Rejected
}

func isTemporary(r *replica.Reply) bool {
	return slices.Contains([]replica.Code{replica.Unavailable, replica.NotLeader, replica.Busy, replica.Rate},
		replica.Code(r.Code))
}

func pauseAfter(r *replica.Reply) time.Duration {
	return cmp.Or(time.Duration(r.AfterMs)*time.Millisecond, shortPause)
}

func (p *Page) ask(r *request) {
	if !p.failover.Online() {
		p.queries = append(p.queries, r)
		return
	}
	p.recordCall(r, 0)
	p.call(replica.Call{Query: r.Query}, func(reply *replica.Reply) {
		switch {
		case isTemporary(reply):
			p.after(p.ctx, pauseAfter(reply), func() { p.ask(r) })
		case isDecided(reply):
			p.completeRequest(r, 0, reply)
		default:
			p.failf("a %T is refused with %s %s", r.Query, reply.Code, reply.Why)
		}
	})
}

// sendNext sends the next attempt, if one is due. On each new socket, it first sends a probe that presents the anchor
// and fetches the next sequence number.
func (p *Page) sendNext() {
	switch s := p.socket; {
	case !p.failover.Online() || p.retryTimer != nil:
	case !s.anchored:
		p.pauseFor(retryAfter)
		probe := replica.Call{Command: chat.Void{}, DSeq: probeSeq}
		p.call(p.withAnchor(probe), func(reply *replica.Reply) { p.handleProbeReply(s, reply) })
	case len(p.commands) > 0:
		r := p.commands[0]
		p.recordCall(r, p.nextSeq)
		p.pauseFor(retryAfter)
		attempt := replica.Call{Command: r.Command, DSeq: p.nextSeq, Through: p.nextSeq - 1}
		p.call(p.withAnchor(attempt), func(reply *replica.Reply) { p.handleCommandReply(r, reply) })
	}
}

func (p *Page) pauseFor(d time.Duration) {
	if p.retryTimer != nil {
		p.retryTimer.Stop()
	}
	var mine *time.Timer
	mine = p.after(p.ctx, min(d, maxPause), func() {
		if p.retryTimer == mine {
			p.endPause()
		}
	})
	p.retryTimer = mine
}

func (p *Page) endPause() {
	if p.retryTimer != nil {
		p.retryTimer.Stop()
	}
	p.retryTimer = nil
	p.sendNext()
}

func (p *Page) handleProbeReply(s *socket, reply *replica.Reply) {
	switch session.Code(reply.Code) {
	case session.SeqGap:
		s.anchored = true
		p.nextSeq = cmp.Or(p.nextSeq, reply.Expected)
		p.endPause()
	case session.NoSession:
		p.failf("%s does not know the device: %s", s.address, reply.Why)
	default:
		p.pauseFor(pauseAfter(reply))
	}
}

// handleCommandReply handles the reply to any attempt of a command. Only this page numbers the device's commands, and
// no restore loses one, so a lost or reused sequence number is a failure.
func (p *Page) handleCommandReply(r *request, reply *replica.Reply) {
	misnumbered := slices.Contains([]session.Code{session.SeqGap, session.SeqReused, session.Window},
		session.Code(reply.Code))
	switch {
	case len(p.commands) == 0 || p.commands[0] != r: // another attempt has already completed it
	case !isDecided(reply) && (isTemporary(reply) || reply.Code == string(replica.NoSpace)):
		p.pauseFor(pauseAfter(reply))
	case !isDecided(reply) || misnumbered:
		p.failf("command %d, a %T, is refused with %s %s", p.nextSeq, r.Command, reply.Code, reply.Why)
	case reply.Replayed && uint64(reply.Pos.Index) <= r.positionBefore:
		p.failf("command %d was first sent after position %d, and gets the answer of position %d",
			p.nextSeq, r.positionBefore, reply.Pos.Index)
	default:
		p.completeRequest(r, p.nextSeq, reply)
		p.commands = p.commands[1:]
		p.nextSeq++
		p.endPause()
	}
}
