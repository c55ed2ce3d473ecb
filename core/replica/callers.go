package replica

import (
	"slices"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/session"
)

// ask identifies a command, whoever asked and however often.
type ask struct {
	device      session.DeviceID
	dseq        uint64
	fingerprint uint64
}

type caller struct {
	conn   Conn
	id     uint64
	origin string // of a first contact: who gets a cell back if it was not in vain
	token  session.Token

	byAddress bool // see waiting.address
}

// callers wait for the same answer. There is nearly always one, who costs no list. The zero value is nobody.
type callers struct {
	some  bool
	first caller
	more  []caller // clones of the machine share it: it is never written to
}

func (c callers) and(who caller) callers {
	if !c.some {
		return callers{some: true, first: who}
	}
	c.more = append(slices.Clip(c.more), who)
	return c
}

// all gives them in the order in which they came.
func (c callers) all(yield func(caller) bool) {
	if !c.some || !yield(c.first) {
		return
	}
	for _, who := range c.more {
		if !yield(who) {
			return
		}
	}
}

type placed struct {
	index raft.Index
	ask   ask
	term  raft.Term

	changes uint64 // see waiting.changes
}

// take gives those who wait for a, and forgets them.
func (d *door) take(a ask) callers {
	c, ok := d.waiting[a]
	if ok {
		delete(d.waiting, a)
	}
	return c
}

// answer gives everybody who waits for a command its reply. The command may be nil, if it is not known here.
func (d *door) answer(m *Machine, req session.Request, cmd chat.Command, r Reply, out *Output) {
	r.Result, r.Check = m.told(req.Device, r.Result), m.checkAt(r.Pos.Index)
	for c := range d.take(ask{req.Device, req.DSeq, req.Fingerprint}).all {
		if req.DSeq == 1 && m.sessions.Authenticate(req.Device, c.token) == session.Impostor { // another first contact has taken the id meanwhile
			m.refuse(&Call{Conn: c.conn, ID: c.id}, string(session.NoSession), out)
			continue
		}
		r.Name = m.trueName(req.Device, cmd)
		if c.byAddress {
			r.Name = m.signedInName(&r)
		}
		r.Conn, r.ID = c.conn, c.id
		m.turns.deliver(m, r, out)
		m.countContact(c.origin, cmd, &r)
		m.noteWrongCode(req.Device, c.origin, cmd, chat.Code(r.Code), out)
		if r.Code == "" {
			d.opened(c.origin)
		}
	}
}

// passed answers those whose place in the log was taken by another entry: that is committed, so
// theirs left no trace. Before that nobody can know, not even when the entry is cut here: another
// server may still have it.
//
// term is that of the last entry applied. No entry of an earlier term can follow it, so those are answered, too. A quiet log
// might never grow to their places, and until then the same command would not be proposed again.
func (d *door) passed(m *Machine, term raft.Term, out *Output) {
	for len(d.placed) > 0 && (d.placed[0].index <= m.applied || d.placed[0].term < term) {
		a := d.placed[0].ask
		d.placed = d.placed[1:]
		for c := range d.take(a).all {
			d.traceless(c.origin)
			m.redirect(&Call{Conn: c.conn, ID: c.id}, out)
		}
	}
}

// installed answers from the snapshot what it settles. What has a place below it and is not recorded
// there was overtaken.
func (d *door) installed(m *Machine, term raft.Term, out *Output) {
	for _, p := range d.placed {
		if p.index > m.applied {
			break
		}
		req := session.Request{Device: p.ask.device, DSeq: p.ask.dseq, Fingerprint: p.ask.fingerprint}
		if v, ok := m.sessions.Recorded(req); ok {
			d.answer(m, req, nil, m.settled(v, m.pos(m.applied)), out)
		}
	}
	d.passed(m, term, out)
}
