package raft

import "time"

// A follower monitors the link to its leader for two failures that heartbeats alone do not
// handle.
//
// On a lossy link, TCP retransmissions repeatedly hold up heartbeats for longer than the longest timeout in
// patience.go. Pre-vote keeps the follower from deposing a healthy leader, but the follower still forgets the leader
// each time and disconnects its clients. The follower therefore counts these gaps. It treats a single gap as an outage,
// which leaves the failover time unchanged. From the second gap on, it waits up to three times the longest recent gap,
// until heartbeats have arrived on time for a while.
//
// A follower may keep hearing heartbeats although it receives no entries, if the link works in only one direction, or
// too few, if the link or its disk can't keep up. It would then appear healthy while its state falls behind. Stuck
// reports this case. The follower times one commit index at a time, and is stuck from when one has been missing for
// mostPatience election timeouts until one arrives sooner.
//
// Both mechanisms affect only liveness. The cost of a wrong guess is a slower failover or an unnecessary reconnection.

// heartbeatGaps records the gaps in a leader's heartbeats that exceed the longest follower timeout. One gap is an
// outage. Repeated gaps on a link that is never steady are TCP retransmissions, and suspecting the leader each time
// would disconnect this follower's clients.
type heartbeatGaps struct {
	peakDelay
	count int
	// steadyAt is when the link counts as steady again and the gaps are forgotten, unless another heartbeat is late
	// before then.
	steadyAt time.Duration
}

// timeHeartbeat measures the silence that preceded an append or heartbeat from the leader.
func (m *Machine) timeHeartbeat(from ID) {
	silence := m.now - m.election.heard
	m.ignoreOutage(silence)
	s := &m.delays.gaps
	if from != m.termLeader || silence < m.cfg.Base {
		return
	}
	if m.election.heard >= s.steadyAt {
		*s = heartbeatGaps{}
	}
	s.steadyAt = m.now + 2*paceWindow*m.cfg.Base
	if silence >= mostPatience*m.cfg.Base {
		s.count++
		s.record(m.now, min(silence, longestQuorumWait*m.cfg.Base))
	}
	// noteSilence ignores gaps this long, so record repeated gaps here.
	if s.count > 1 {
		m.note(&m.silence, min(silence, mostPatience*m.cfg.Base))
	}
}

// commitLag is a period in which a follower has not reached a commit index that its leader has announced.
type commitLag struct {
	// term is the term in which the lag began, or 0 if the follower has caught up.
	term   Term
	commit Index // the leader's, when the lag began
	since  time.Duration
	// wasLate is true if the previous commit index took too long to arrive.
	wasLate bool
}

// timeLag tracks how long this follower's commit index has been stuck behind the leader's. It is called after each
// append.
func (m *Machine) timeLag(msg *Message) {
	switch l := &m.delays.lag; {
	case msg.Term != m.hard.Term:
	case msg.Commit <= m.hard.Commit:
		*l = commitLag{}
	case l.term != m.hard.Term || l.commit <= m.hard.Commit:
		wasLate := l.term == m.hard.Term && m.now >= l.since+mostPatience*m.cfg.Base
		*l = commitLag{m.hard.Term, msg.Commit, m.now, wasLate}
	}
}

// Stuck reports whether this follower receives its leader's heartbeats but not the committed entries in time, for
// example because its responses are lost.
func (m *Machine) Stuck() bool {
	l := &m.delays.lag
	lasts := l.term != 0 && l.term == m.hard.Term && l.commit > m.hard.Commit
	return lasts && (l.wasLate || m.election.heard >= l.since+mostPatience*m.cfg.Base)
}

// leaderPatience returns how long a follower waits for a heartbeat before it suspects the leader.
func (m *Machine) leaderPatience() time.Duration {
	wait := m.patience(&m.silence)
	if s := &m.delays.gaps; s.count > 1 && m.now < s.steadyAt {
		return max(wait, min(3*s.value(m.now), longestQuorumWait*m.cfg.Base))
	}
	return wait
}
