package replica

import (
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/session"
)

// reads are questions that wait for a read index: queries of clients, and refusals at the door that
// must not come from an old state.
type reads struct {
	lastID  uint64
	pending []pendingRead // oldest first
}

type pendingRead struct {
	id      uint64 // under which raft was asked last; all that were asked in one Step share it
	granted bool
	index   raft.Index
	askAt   time.Duration // when to ask (again), or asked
	refused bool          // since it was asked
	until   time.Duration

	query   *Call    // a query, or …
	attach  *Attach  // … a feed that may have seen another history, or …
	waiting *waiting // … a command at the door, with
	refusal string   // what it will be told, unless the current state disagrees; empty: its password is to be checked

	forNotifier bool // none of these: see notifyHost.ConfirmLead
}

// askAgain is the pause before a read index is asked for again.
const askAgain = 20 * time.Millisecond

func (m *Machine) query(now time.Duration, c *Call, out *Output) {
	if change, ok := c.Query.(Change); ok { // it waits for no read index and no turn
		change.answer(m, asking{call: c, out: out})
		return
	}
	if m.unfit() {
		m.redirect(c, out)
		return
	}
	if m.isBelowFloor() { // even a stale read waits for the raise
		m.askRead(now, pendingRead{query: new(*c)})
		return
	}
	if post, ok := c.Query.(Post); ok && post.needsNoRead(m) {
		post.answer(m, asking{call: c, out: out})
		return
	}
	if _, typing := c.Query.(Typing); typing { // it needs no read index
		stale := *c
		stale.Stale, c = true, &stale
	}
	if c.Stale {
		m.readStale(now, c, out)
		return
	}
	call := *c
	m.askRead(now, pendingRead{query: &call})
}

// confirm lets a command at the door go on once this state is known to be the present one.
func (m *Machine) confirm(now time.Duration, w waiting, refusal string) {
	m.askRead(now, pendingRead{waiting: &w, refusal: refusal})
}

func (m *Machine) askRead(now time.Duration, p pendingRead) {
	p.askAt, p.until = now, now+m.cfg.HoldCalls
	m.reads.pending = append(m.reads.pending, p)
}

func (r *reads) granted(grants []raft.Grant) {
	for _, g := range grants {
		for i := range r.pending {
			if p := &r.pending[i]; p.id == g.ID {
				p.granted, p.index, p.refused = g.OK, g.Index, !g.OK
			}
		}
	}
}

func compareUint(a, b uint64) int {
	switch {
	case a < b:
		return -1
	case a > b:
		return 1
	}
	return 0
}

// asked marks a read whose index has been asked for.
const asked = never

// retryReads asks for read indexes, serves what was granted and applied, and gives up what has
// waited too long.
func (m *Machine) retryReads(now time.Duration, out *Output) {
	if len(m.reads.pending) == 0 {
		return
	}
	m.askRaft(now, out)
	ready := func(p *pendingRead) bool { return p.granted && m.applied >= p.index && !m.isBelowFloor() }
	due := func(p pendingRead) bool { return ready(&p) || now >= m.readUntil(&p) }
	if !slices.ContainsFunc(m.reads.pending, due) { // as in most steps
		return
	}
	pending := m.reads.pending
	m.reads.pending = nil
	var keep []pendingRead
	for i := range pending {
		p := &pending[i]
		switch {
		case ready(p):
			m.serve(now, p, out)
		case now >= m.readUntil(p):
			m.giveUp(p, out)
		default:
			keep = append(keep, *p)
		}
	}
	m.reads.pending = append(keep, m.reads.pending...)
}

// askRaft asks for one index for all reads that want one, under a new number each time: an answer to
// an earlier asking must not count for a later one.
func (m *Machine) askRaft(now time.Duration, out *Output) {
	any, id := false, m.reads.lastID+1
	for i := range m.reads.pending {
		p := &m.reads.pending[i]
		if p.refused {
			p.refused, p.askAt = false, now+askAgain
		}
		if !p.granted && p.askAt <= now && m.role.Leader != 0 {
			p.askAt, p.id, any = asked, id, true
		}
	}
	if any {
		m.reads.lastID = id
		m.stepRaft(now, raft.Read{ID: id}, out)
	}
}

func (m *Machine) serve(now time.Duration, p *pendingRead, out *Output) {
	switch {
	case p.forNotifier:
		m.notifier.LeadConfirmed(p.until - m.cfg.HoldCalls)
		m.mailer.Wake(now)
	case p.attach != nil:
		m.attachConfirmed(*p.attach, out)
	case p.query == nil:
		m.confirmed(now, *p.waiting, p.refusal, out)
	case !m.refuseLost(p.query, true, out):
		m.turns.await(p.query)
	}
}

func (m *Machine) giveUp(p *pendingRead, out *Output) {
	if p.attach != nil { // it has a deadline of its own
		return
	}
	if p.forNotifier {
		m.notifier.LeadUnconfirmed()
		return
	}
	c := p.query
	if c == nil {
		c = &p.waiting.call
		m.door.guessed(p.waiting, false)
	}
	m.redirect(c, out)
}

func (m *Machine) readDeadline() time.Duration {
	d := never
	for i := range m.reads.pending {
		p := &m.reads.pending[i]
		if p.granted && !m.isBelowFloor() {
			continue
		}
		d = min(d, m.readUntil(p))
		if m.role.Leader != 0 {
			d = min(d, p.askAt)
		}
	}
	return d
}

func (m *Machine) rejectQuery(c *Call, code chat.Code, out *Output) {
	m.reply(c, Reply{Class: session.Rejected, Code: string(code), Pos: m.pos(m.applied)}, out)
}

func clampPage(limit, usual, most int) int {
	if limit <= 0 {
		limit = usual
	}
	return min(limit, most)
}

// trueName is what the account is called that a command names, if the command spells it otherwise. A guest learns
// only those that it sees.
func (m *Machine) trueName(dev session.DeviceID, cmd chat.Command) string {
	asked := chat.InfoOf(cmd).Account
	if uid, ok := m.chat.Lookup(asked); ok {
		if name, _ := m.chat.Name(uid); name != asked && !m.hiddenFrom(dev, uid) {
			return name
		}
	}
	return ""
}

func (m *Machine) hiddenFrom(dev session.DeviceID, uid chat.UID) bool {
	caller, _, open := m.chat.DeviceState(chat.DeviceID(dev))
	return open && !m.chat.Sees(caller, uid)
}

func (m *Machine) names(uids [2]chat.UID) [2]string {
	var names [2]string
	for i, u := range uids {
		name, deleted := m.chat.Name(u)
		if deleted {
			name += " (deleted)"
		}
		names[i] = name
	}
	return names
}
