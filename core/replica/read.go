package replica

import (
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/row"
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
	waiting *waiting // … a command at the door, with
	refusal string   // what it will be told; empty: its password is to be checked
}

// askAgain is the pause before a read index is asked for again.
const askAgain = 20 * time.Millisecond

func (m *Machine) query(now time.Duration, c *Call, out *Output) {
	if change, ok := c.Query.(Change); ok {
		m.askChange(c, change, out)
		return
	}
	if m.unfit() {
		m.redirect(c, out)
		return
	}
	if c.Stale {
		m.await(c)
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
	ready := func(p *pendingRead) bool { return p.granted && m.applied >= p.index }
	due := func(p pendingRead) bool { return ready(&p) || now >= p.until }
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
		case now >= p.until:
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
	if p.query != nil {
		m.await(p.query)
		return
	}
	m.confirmed(now, *p.waiting, p.refusal, out)
}

func (m *Machine) giveUp(p *pendingRead, out *Output) {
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
		if p.granted {
			continue
		}
		d = min(d, p.until)
		if m.role.Leader != 0 {
			d = min(d, p.askAt)
		}
	}
	return d
}

// evaluate answers a query from the state as it is now.
func (m *Machine) evaluate(f fetch, c *Call, out *Output) {
	r := Reply{Class: session.Applied, Pos: m.pos(m.applied)}
	switch q := c.Query.(type) {
	case Operate:
		m.operate(c, q.Command, out)
		return
	case Barrier, Require:
		m.reply(c, r, out)
		return
	}
	if m.sessions.Authenticate(c.Device, c.Token) != session.Known {
		m.refuse(c, string(session.NoSession), out)
		return
	}
	uid, code := m.chat.Access(chat.DeviceID(c.Device))
	if code != chat.OK {
		m.rejectQuery(c, code, out)
		return
	}
	if NeedsRooms(nil, c.Query) && m.modern() {
		m.readRooms(f, c, uid, out)
		return
	}
	switch q := c.Query.(type) {
	case List:
		limit := clampPage(q.Limit, 100, m.chat.Settings().PageAccounts)
		names, more := m.chat.List(q.Prefix, q.After, limit)
		r.Page = &Page{Names: names, More: more}
		m.charge(&m.turns.people[f.place], reading, time.Duration(len(names))*costOfName)
	case ListBlocked:
		r.Page = &Page{Names: m.chat.Blocked(uid)}
	case Search:
		m.search(f, c, q, uid, out)
		return
	case Whoami:
		id := m.chat.Whoami(chat.DeviceID(c.Device))
		r.Identity = &id
	case History:
		m.thread(f, c, q, uid, out)
		return
	}
	m.reply(c, r, out)
}

func (m *Machine) rejectQuery(c *Call, code chat.Code, out *Output) {
	m.reply(c, Reply{Class: session.Rejected, Code: string(code), Pos: m.pos(m.applied)}, out)
}

func clampPage(limit, usual, most int) int {
	if limit <= 0 {
		return usual
	}
	return min(limit, most)
}

// thread begins to answer a History.
func (m *Machine) thread(f fetch, c *Call, q History, uid chat.UID, out *Output) {
	members := q.Members
	if members == ([2]chat.UID{}) {
		other, ok := m.chat.Lookup(q.With)
		if !ok {
			m.rejectQuery(c, chat.NoSuchUser, out)
			return
		}
		members = [2]chat.UID{min(uid, other), max(uid, other)}
	}
	if members[0] != uid && members[1] != uid {
		m.rejectQuery(c, chat.NotMember, out)
		return
	}
	id, last, _ := m.chat.Conversation(members[0], members[1])
	t := &Thread{Conversation: id, Members: members, Names: m.names(members), Last: last}
	m.page(f, c, q, t, out)
}

// page fetches the messages of t that q asks for. Which they are is fixed here, at this applied index.
func (m *Machine) page(f fetch, c *Call, q History, t *Thread, out *Output) {
	id, last := t.Conversation, t.Last
	r := Reply{Class: session.Applied, Pos: m.pos(m.applied), Thread: t}
	from, to := q.span(last, m.pageLimit(q))
	from = max(from, t.First)
	if from > to {
		m.reply(c, r, out)
		return
	}
	r.Conn, r.ID = c.Conn, c.ID
	call := *c
	f.call, f.reply, f.places = &call, &r, m.chat.Places(id, from, to)
	if stored := to - uint64(len(f.places)); stored >= from {
		f.from, f.to = from, stored
		m.fetch(f, []row.Range{chat.ThreadRange(id, from, stored)}, out)
		return
	}
	m.fetchMessages(f, f.places, out)
}

func (m *Machine) pageLimit(q History) uint64 {
	return uint64(clampPage(q.Limit, 50, m.chat.Settings().PageMessages))
}

// span is which messages a History asks for, of a conversation with last messages.
func (q History) span(last, limit uint64) (from, to uint64) {
	switch {
	case q.Before != 0:
		to = min(last, q.Before-1)
	case q.Latest:
		to = last
	default:
		if q.After >= last {
			return 1, 0
		}
		return q.After + 1, min(last, q.After+limit)
	}
	if to < limit {
		return 1, to
	}
	return to - limit + 1, to
}

// trueName is what the account is called that a command names, if the command spells it otherwise.
func (m *Machine) trueName(cmd chat.Command) string {
	asked := ""
	switch c := cmd.(type) {
	case chat.Send:
		asked = c.To
	case *chat.Send: // from Decode
		asked = c.To
	case chat.Login:
		asked = c.Name
	}
	if uid, ok := m.chat.Lookup(asked); ok {
		if name, _ := m.chat.Name(uid); name != asked {
			return name
		}
	}
	return ""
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
