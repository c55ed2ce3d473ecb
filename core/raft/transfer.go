package raft

import (
	"slices"
	"time"
)

// Handing over (Raft dissertation §3.10). The leader takes no more proposals, brings its successor
// level, and tells it to stand at once, without a pre-vote. It tells the others who comes next
// should that fail. A successor has an election timeout to become level, and then another to win; what
// is not done by then is given up, and the flag with it:
// https://github.com/hashicorp/raft/issues/696 is about one that stayed.

// transfer is a handing over that has begun.
type transfer struct {
	to    ID // 0: none
	until time.Duration
	sent  bool // TimeoutNow is out

	since    time.Duration // when the current phase began: catching up, or campaigning
	round    uint64        // a read round that followed the TimeoutNow; 0: none
	declined bool          // the successor's latest response echoed that round
}

func (m *Machine) transfer(to ID, out *Output) {
	m.preference.until = 0 // a wish goes before it
	if m.role != Leader || to == m.cfg.ID || m.alone() {
		return
	}
	if to == 0 {
		to = m.heir(m.Members().IDs())
	}
	if !m.Members().Votes(to) || to == m.leading.transfer.to {
		return
	}
	m.heirs |= m.bit(to)
	m.leading.transfer = transfer{to: to, until: m.now + m.transferWait(to), since: m.now}
}

// heir is the lowest live voter among these that has all that is committed, or failing that the lowest live one. Who was
// told before and could not win comes last: others may not hear it.
func (m *Machine) heir(among []ID) ID {
	first := ID(0)
	for _, id := range m.succession(0) {
		if p := m.peer(id); !m.alive(p) || m.full && m.mayBeFull(p) || !slices.Contains(among, id) {
			continue
		}
		if m.heirs&m.bit(id) == 0 {
			return id
		}
		if first == 0 {
			first = id
		}
	}
	m.heirs = 0
	return first
}

// succession orders the other voters: first, then the caught-up and live ones by id, the live, the slow, the rest.
func (m *Machine) succession(first ID) []ID {
	class := func(p *peer) int {
		switch {
		case p.id == first:
			return 0
		case m.alive(p) && p.state != snapshot && m.isSlow(p):
			return 3
		case m.alive(p) && p.match >= m.hard.Commit && !p.full:
			return 1
		case m.alive(p) && p.state != snapshot:
			return 2
		}
		return 4
	}
	order := make([]ID, 0, len(m.leading.peers))
	for c := range 5 {
		for i := range m.leading.peers {
			if p := &m.leading.peers[i]; class(p) == c && m.Members().Votes(p.id) {
				order = append(order, p.id)
			}
		}
	}
	return order
}

// advanceTransfer tells the successor to stand once it is level.
func (m *Machine) advanceTransfer(out *Output) {
	t := &m.leading.transfer
	if t.to == 0 || t.sent || m.peer(t.to).match != m.log.last.Index {
		return
	}
	t.sent, t.until = true, m.now+m.transferWait(t.to) // two that stand would take each other's votes
	m.send(out, Message{Kind: TimeoutNow, To: t.to, Term: m.hard.Term})
	m.announce(t.to, out)
	m.watchCampaign()
}

// announce tells all peers but first the order of succession.
func (m *Machine) announce(first ID, out *Output) {
	order := m.succession(first)
	for i := range m.leading.peers {
		if id := m.leading.peers[i].id; id != first {
			m.send(out, Message{Kind: Successors, To: id, Term: m.hard.Term, Order: order})
		}
	}
}

// tickTransfer gives up a transfer that had no effect, and leadership if the disk hangs: with
// parallel writes the followers would carry a leader whose own disk does nothing
// (https://github.com/hashicorp/raft/issues/503).
func (m *Machine) tickTransfer(out *Output) {
	l := &m.leading
	if l.transfer.to != 0 && (m.now >= l.transfer.until || m.transferHasFailed()) {
		l.transfer = transfer{}
	}
	if (m.full || m.unfit) && l.transfer.to == 0 {
		m.transfer(0, out) // to one who has room, or is fit, if there is one
	}
	if !m.diskHung() || m.disk.saved == m.log.last.Index || m.alone() {
		l.gray = false
		return
	}
	if l.transfer.to != 0 {
		return
	}
	if !l.gray {
		l.gray = true
		if m.transfer(m.fasterHeir(), out); l.transfer.to != 0 {
			return
		}
	}
	m.announce(0, out)
	m.follow(m.hard.Term, 0, out)
}

func (m *Machine) transferDeadline() time.Duration {
	l := &m.leading
	switch {
	case l.transfer.to != 0:
		return l.transfer.until
	case m.disk.out && m.disk.saved < m.log.last.Index && !m.alone():
		return m.hungAt()
	}
	return never
}

// timeoutNow is the leader's wish that this server succeed it. It is bound to its term.
func (m *Machine) timeoutNow(msg *Message, out *Output) {
	if msg.Term != m.hard.Term || msg.From != m.termLeader || m.role != Follower && m.role != PreCandidate {
		return
	}
	if m.unfit || m.disk.installing() || m.tooSlowToSucceed() || !m.Members().Votes(m.cfg.ID) {
		return
	}
	m.follow(m.hard.Term, 0, out)
	m.campaign(true)
}

// successors is the leader's word that it is leaving, and who is next.
func (m *Machine) successors(msg *Message) {
	if msg.Term != m.hard.Term || msg.From != m.termLeader || m.role != Follower || len(msg.Order) > len(m.Members().Servers) {
		return
	}
	turn := slices.Index(msg.Order, m.cfg.ID)
	if turn < 0 {
		return
	}
	m.election.contact = false
	m.election.hinted = m.now + m.cfg.Base
	m.election.at = min(m.election.at, m.now+time.Duration(turn)*m.cfg.Stagger)
}
