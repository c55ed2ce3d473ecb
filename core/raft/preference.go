package raft

import "time"

// With Config.Prefer the lowest voter that runs takes over when nobody leads. Staggered deadlines do that only if all lose the
// leader at one moment and have the same log. So whoever wins an election hands over to a lower voter that answers right away.
// It is an ordinary transfer: no safety rests on it.

// preference is what a server remembers for that.
type preference struct {
	last  ID            // the leader that it heard last
	until time.Duration // as a leader: it hands over until then; 0: it stays
	again time.Duration // not before then: a lower voter that cannot win must not disturb again and again
}

// In election timeouts:
const (
	preferWithin = 2
	preferEvery  = 50
	justDeposed  = 2 * mostPatience
)

// heard notes who leads. If that is a lower voter, handing over works.
func (p *preference) heard(leader, self ID) {
	p.last = leader
	if leader < self {
		p.again = 0
	}
}

// beginPreference is for a candidate that has won. One that was chosen by its predecessor stays.
func (m *Machine) beginPreference() {
	p := &m.preference
	p.until = 0
	if !m.cfg.Prefer || m.election.transfer || m.now < p.again {
		return
	}
	p.until = m.now + preferWithin*m.cfg.Base
	if m.votedBy(p.last) || m.now-m.election.heard >= justDeposed*m.cfg.Base {
		p.last = 0
	}
}

// prefer hands over to the lowest voter, but not back to the leader that has just failed. At first it waits for the very lowest.
func (m *Machine) prefer(out *Output) {
	p := &m.preference
	if m.now >= p.until || m.leading.transfer.to != 0 {
		return
	}
	for _, id := range m.Members().Voters {
		switch {
		case id >= m.cfg.ID:
			return
		case id == p.last:
		case m.Answers(id):
			p.again = m.now + preferEvery*m.cfg.Base
			m.transfer(id, out)
			return
		case m.now < p.until-m.cfg.Base:
			return
		}
	}
}
