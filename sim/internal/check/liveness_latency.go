package check

import (
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/timing"
	"parley/sim/internal/view"
)

// This file contains the checkers' own measurements of the delays that a run has imposed on a server. Adaptive timeouts
// may grow only in proportion to them. Times are on that server's clock.

// ScaleByMillionths multiplies d by a number of millionths. It divides first, because a server's clock can jump by days
// and the product would overflow.
func ScaleByMillionths(d, millionths time.Duration) time.Duration {
	return d/1_000_000*millionths + d%1_000_000*millionths/1_000_000
}

// recentDelay is the longest recent delay. It decays to zero within timing.SlowPeriodWindow.
type recentDelay struct{ duration, at time.Duration }

func (d recentDelay) value(now time.Duration) time.Duration {
	left := max(0, timing.SlowPeriodWindow-max(0, now-d.at))
	return d.duration / (timing.SlowPeriodWindow / time.Millisecond) * (left / time.Millisecond)
}

func (d *recentDelay) observe(now, took time.Duration) {
	if took > d.value(now) {
		*d = recentDelay{took, now}
	}
}

// ackLatency measures how long one follower takes to acknowledge appends, excluding its downtime.
type ackLatency struct {
	recentDelay
	pending []sentAppend
}

type sentAppend struct {
	first raft.Index
	at    time.Duration
}

// recordResponse records a follower's response, which arrived after the given silence.
func (a *ackLatency) recordResponse(m *raft.Message, now, silence time.Duration) {
	if m.Reject || m.Full {
		a.pending = nil
	}
	kept := a.pending[:0]
	for _, p := range a.pending {
		if silence >= timing.LongestTimeout+maxClockRegression {
			p.at = min(p.at+silence, now)
		}
		if p.first <= m.Index {
			a.observe(now, min(now-p.at, timing.LongestSaveWait))
		} else {
			kept = append(kept, p)
		}
	}
	a.pending = kept
}

// recordAppendTimes records the entries that a leader has just sent.
func (k *Checks) recordAppendTimes(s *view.Server) {
	acks := &k.facts[s.ID].leader.acks
	for i := range s.Out.Sends {
		if m := s.Out.Sends[i].Raft; m != nil && len(m.Entries) > 0 && int(m.To) < len(acks) {
			acks[m.To].pending = append(acks[m.To].pending, sentAppend{m.Entries[0].Index, k.w.LocalTime(s)})
		}
	}
}

// recentAckLatency returns a follower's longest recent acknowledgement latency. It returns 0 for a leader with fixed
// timeouts.
func (k *Checks) recentAckLatency(s *view.Server, follower raft.ID) time.Duration {
	return k.facts[s.ID].leader.acks[follower].value(k.w.LocalTime(s))
}

// transferTimeout returns how long a leader may wait for its transfer target to catch up, and then again for the
// target's campaign.
func (k *Checks) transferTimeout(s *view.Server) time.Duration {
	return max(timing.ElectionBase, 2*k.recentAckLatency(s, s.Status.Raft.Transfer))
}

// checkSilentTarget verifies that a leader stops waiting for a transfer target that no longer responds, however slow
// that target was.
func (k *Checks) checkSilentTarget(s *view.Server, in replica.Input) {
	l := &k.facts[s.ID].leader
	silence := k.w.LocalTime(s) - max(l.lastResponses[l.transferTarget].at, l.transferPhaseAt)
	if _, tick := in.(replica.Tick); tick && silence >= s.Status.Raft.Patience+maxClockRegression {
		k.fail(ofLiveness,
			"leadership transfer never ends: n%d is blocking writes while it waits for n%d, which has been silent for %v",
			s.ID, l.transferTarget, silence)
	}
}

// hasFasterVoter reports whether another voter has saved more entries than the leader, with a latency of at most a
// third of the time that the leader has waited.
func (k *Checks) hasFasterVoter(s *view.Server, waited time.Duration) bool {
	waited = ScaleByMillionths(waited, 1_000_000-timing.MaxDriftPpm)
	for i, a := range k.facts[s.ID].leader.lastResponses {
		if id := raft.ID(i); a.savedIndex > s.Status.Raft.Saved && !a.isDiskFull && s.InForce().Votes(id) &&
			waited >= 3*k.recentAckLatency(s, id) {
			return true
		}
	}
	return false
}

// measureQuorumWait measures how long a candidate or leader has been waiting for a quorum when a step begins.
func (k *Checks) measureQuorumWait(step view.Step) {
	s := step.Server
	l := &k.facts[s.ID].leader
	now := k.w.LocalTime(s)
	was := step.Before.Role
	// Waits for a quorum that are shorter than a heartbeat interval don't matter.
	if was.Kind == raft.Leader && now-l.quorumWaitSince > timing.Heartbeat {
		for _, a := range l.lastResponses {
			heardSince := func(id raft.ID) bool {
				return id == s.ID || (int(id) < len(l.lastResponses) && l.lastResponses[id].at >= a.at)
			}
			if a.at > l.quorumWaitSince && s.InForce().Quorum(heardSince) {
				l.quorumWaitSince = a.at
			}
		}
	}
	if was.Kind == raft.Leader && l.quorumWaitSince <= l.electedAt && now-l.electedAt > 2*time.Second {
		l.slowFirstQuorum = true
	}
	if was.Kind == raft.Leader || was.Kind == raft.Candidate {
		l.quorumWait.observe(now, min(now-l.quorumWaitSince, timing.LongestQuorumWait))
	}
	if was != s.Status.Raft.Role {
		l.quorumWaitSince = now
	}
}

// QuorumWait returns how long a server's adaptive quorum timeout may have become, allowing for the slowest clock.
func (k *Checks) QuorumWait(s *view.Server) time.Duration {
	if !s.Up {
		return 0
	}
	waited := k.facts[s.ID].leader.quorumWait.value(k.w.LocalTime(s))
	return min(ScaleByMillionths(3*waited, slowestClock), timing.LongestQuorumWait)
}

// clockLatency measures how long voters take to report their wall clocks to a leader.
type clockLatency struct {
	recentDelay
	round   uint64
	askedAt time.Duration
}

func (k *Checks) measureClockLatency(step view.Step) {
	s := step.Server
	c := &k.facts[s.ID].leader.clocks
	if p, ok := step.In.(replica.Peer); ok && p.Message.Clock != nil && p.Message.Clock.Round == c.round {
		c.observe(k.w.LocalTime(s), k.w.LocalTime(s)-c.askedAt)
	}
	for i := range s.Out.Sends {
		if m := s.Out.Sends[i].Clock; m != nil && !m.Answer {
			c.round = m.Round
			c.askedAt = k.w.LocalTime(s)
		}
	}
}

// clockReadingLifetime returns how long a leader may rely on clock readings: one second, or twice their latency if that
// is longer.
func (k *Checks) clockReadingLifetime(lead *view.Server) time.Duration {
	c := &k.facts[lead.ID].leader.clocks
	return max(clockReadingValidity, ScaleByMillionths(2*c.value(c.askedAt), slowestClock))
}

// readLatency holds the delays that a linearizable read on one server has to wait for.
type readLatency struct {
	roundTrip recentDelay // latency of the server's read index requests
	transit   recentDelay // transit time of its appends and their responses, in simulated time
	// leaderReadyWait is how long the server has recently waited to be able to serve reads: its term must be saved, the
	// leader must be known, and a leader must have committed an entry of its term.
	leaderReadyWait recentDelay
	// since is when the server's current wait to be able to serve reads began.
	since     time.Duration
	isWaiting bool
}

func (k *Checks) measureTransitTime(m *raft.Message, sent time.Duration) {
	switch now := k.w.Now(); m.Kind {
	case raft.Append:
		k.facts[m.From].leader.reads.transit.observe(now, now-sent)
	case raft.AppendReply:
		k.facts[m.To].leader.reads.transit.observe(now, now-sent)
	}
}

func (k *Checks) measureReadLatency(step view.Step) {
	s := step.Server
	l := &k.facts[s.ID].leader
	r := &l.reads
	now := k.w.LocalTime(s)
	if m := raftMessage(step); m != nil && m.Kind == raft.ReadIndexReply && !m.Reject {
		if asked, ok := k.leaderRequests[leaderRequest{s.ID, m.ReadID, false}]; ok {
			r.roundTrip.observe(now, k.w.Now()-asked.at)
		}
	}
	role := s.Status.Raft.Role
	if !r.isWaiting || role.Term != step.Before.Role.Term {
		r.since = now
	}
	r.leaderReadyWait.observe(now, now-r.since)
	awaitsCommit := role.Kind == raft.Leader && (l.term != role.Term || s.Status.Raft.Commit < l.firstIndexOfTerm)
	r.isWaiting = role.Leader == 0 || s.Disk.Hard.Term < role.Term || awaitsCommit
}

// recentReadLatency returns how long a recent read can have taken, including one heartbeat interval of waiting for the
// previous read.
func (k *Checks) recentReadLatency(s *view.Server) time.Duration {
	l := &k.facts[s.ID].leader
	now := k.w.LocalTime(s)
	asLeader := l.quorumWait.value(now) + 2*l.reads.transit.value(k.w.Now())
	return timing.Heartbeat + l.reads.leaderReadyWait.value(now) + max(l.reads.roundTrip.value(now), asLeader)
}
