package raft

import "time"

// Leader preference makes failover predictable: with Config.Prefer, the running voter with the lowest ID takes over.
//
// Staggered election timeouts (election.go) achieve this only if all voters lose the leader at the same moment and have
// equally recent logs. Refusing votes to higher IDs is not an option, because the preferred voter may be unable to win.
//
// Instead, the election runs normally, and the winner transfers leadership to the lowest voter below it that responds
// and follows its log. The winner waits one election timeout for the lowest voter, accepts any lower voter during a
// second timeout, and then remains leader. A preferred voter that comes back later therefore does not disrupt the
// cluster.
//
// The handover is an ordinary leadership transfer (transfer.go), so it needs no safety argument of its own. Three rules
// keep leadership from bouncing between servers. A leader that was chosen by a transfer does not hand over. A leader
// that has just failed is skipped, unless it voted for the winner. And after a handover, a server does not try again
// for handoverBackoffTimeouts election timeouts, unless it has seen a lower voter lead in the meantime.

// preference is a server's state for handing leadership to the running voter with the lowest ID (Config.Prefer).
type preference struct {
	// last is the leader from which this server most recently received a message.
	last ID
	// until is the end of the period in which this leader hands over to a voter with a lower ID. It is 0 if the leader
	// stays.
	until time.Duration
	// again is the earliest time for another handover. It keeps a voter that has a lower ID but cannot win from
	// disrupting the cluster repeatedly.
	again time.Duration
}

// Time limits for leader preference, in multiples of the election timeout Config.Base.
const (
	handoverWindowTimeouts  = 2
	handoverBackoffTimeouts = 50
	skipFailedLeaderFor     = 2 * mostPatience
)

// heard records the current leader. If the leader has a lower ID than this server, handovers evidently work, so the
// backoff is reset.
func (p *preference) heard(leader, self ID) {
	p.last = leader
	if leader < self {
		p.again = 0
	}
}

// beginPreference starts the period in which a newly elected leader hands over to a voter with a lower ID. A leader
// that was chosen by a leadership transfer does not hand over.
func (m *Machine) beginPreference() {
	p := &m.preference
	p.until = 0
	if !m.cfg.Prefer || m.election.transfer || m.now < p.again {
		return
	}
	p.until = m.now + handoverWindowTimeouts*m.cfg.Base
	if m.votedBy(p.last) || m.now-m.election.heard >= skipFailedLeaderFor*m.cfg.Base {
		p.last = 0
	}
}

// prefer transfers leadership to the responsive voter with the lowest ID, except to the leader that has just failed.
// During the first election timeout, it waits for the lowest ID instead of settling for a higher one.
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
		case m.IsResponsive(id):
			p.again = m.now + handoverBackoffTimeouts*m.cfg.Base
			m.transfer(id, out)
			return
		case m.now < p.until-m.cfg.Base:
			return
		}
	}
}
