package check

import (
	"fmt"
	"slices"
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/timing"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

// Writes wait during a leadership transfer, and each transfer causes an election. The "liveness" checker therefore
// requires a cause for every transfer, in all phases of a run, and a target that fits the cause. The "raft" checker
// verifies that only a server that received TimeoutNow skips the pre-vote, and that learners never campaign.

// leaderFacts is what a server has learned that matters when it is the leader. Times are on its own clock.
type leaderFacts struct {
	term             raft.Term // the term that the server leads or most recently led
	firstIndexOfTerm raft.Index
	electedAt        time.Duration
	// slowFirstQuorum is true if the leader waited over two seconds to hear from its first quorum. That allows it one
	// leadership transfer that nobody requested.
	slowFirstQuorum bool
	// lastResponses holds each peer's last response to an append in the leader's term.
	lastResponses [plan.MaxMachines + 1]appendResponse
	// learnerReadyAt is when each learner last reported that it is ready to vote, or 0 if its last report said that it
	// is not.
	learnerReadyAt      [plan.MaxMachines + 1]time.Duration
	transferTarget      raft.ID       // target of the transfer in progress after the last step
	transferBegunAt     time.Duration // when the current transfer began
	lastRequestedTarget raft.ID       // the last transfer target that an operator requested
	// requestedTransferAt is when the leadership transfer to lastRequestedTarget began.
	requestedTransferAt time.Duration
	// requestedAt is, for each target, when the leader last acted on an operator's request to transfer leadership to
	// it.
	requestedAt [plan.MaxMachines + 1]time.Duration
	// transferDeadline is the deadline of the leadership transfer. The first tick from this time on must abort it.
	transferDeadline time.Duration
	timeoutNowSent   bool // the target has been sent TimeoutNow

	// transferPhaseAt is when the current phase of the leadership transfer began, which is when transferDeadline was
	// set.
	transferPhaseAt time.Duration
	// acks measures how long each peer takes to acknowledge appends in the leader's term.
	acks       [plan.MaxMachines + 1]ackLatency
	quorumWait recentDelay // the longest recent wait for a quorum
	// quorumWaitSince is a lower bound for the time at which the server began its current wait for a quorum.
	quorumWaitSince time.Duration
	diskHang        diskHangFacts
	clocks          clockLatency
	reads           readLatency

	// lastRaftInputAt is the time of Raft's last input. Raft's clock advances only with its own inputs, so it may
	// decide which peers are responsive as of that time.
	lastRaftInputAt time.Duration
	// raftTimeout is Raft's adaptive timeout for silent peers, as of its last input.
	raftTimeout time.Duration

	timeoutNowTerm raft.Term // the term for which a leader has told this server to campaign
	// leader is the leader from which this server last received an append, and lastAppendAt is when that append
	// arrived.
	leader       raft.ID
	lastAppendAt time.Duration
}

type appendResponse struct {
	at         time.Duration
	savedIndex raft.Index
	isDiskFull bool
	probing    bool // the peer has rejected entries since its last ack, or its link has broken
}

// The delay before an operator's transfer is retried, and the time for which a leader counts as having just failed.
// Both are in election timeouts.
const (
	transferRetryTimeouts = 6
	recentFailureTimeouts = 16
)

// updateLeaderFacts records what an input tells a server about leaders, followers and learners.
func (k *Checks) updateLeaderFacts(step view.Step) {
	s := step.Server
	in := step.In
	l := &k.facts[s.ID].leader
	st := &s.Status.Raft
	k.measureQuorumWait(step)
	k.measureClockLatency(step)
	k.measureReadLatency(step)
	if t := s.LeaderTerm(); t != 0 && t != l.term {
		l.term = t
		l.firstIndexOfTerm = k.facts[s.ID].lastIndex + 1
		l.electedAt = k.w.LocalTime(s)
		l.slowFirstQuorum = false
		l.lastRequestedTarget = 0
		clear(l.acks[:])
		clear(l.lastResponses[:])
		clear(l.requestedAt[:])
		if l.electedAt-l.lastAppendAt >= recentFailureTimeouts*timing.ElectionBase ||
			k.order.votes[ballot{l.leader, t}] == s.ID {
			// Forget the previous leader, because it failed long ago or has since voted for this server.
			l.leader = 0
		}
	}
	if s.LeaderTerm() != 0 {
		defer k.recordAppendTimes(s) // record the step's output after its input
	}
	if down, ok := in.(replica.PeerDown); ok {
		l.lastResponses[down.Peer].probing = true
		l.acks[down.Peer].pending = nil
	}
	p, ok := in.(replica.Peer)
	if _, tick := in.(replica.Tick); tick || (ok && p.Message.Raft != nil) {
		l.lastRaftInputAt = k.w.LocalTime(s)
		l.raftTimeout = st.Patience
	}
	if !ok {
		return
	}
	switch m, now := p.Message.Raft, k.w.LocalTime(s); {
	case p.Message.Change != nil && p.Message.Change.Change.Kind == replica.Announce:
		if c := &p.Message.Change.Change; c.Ready {
			l.learnerReadyAt[p.Message.From] = now
		} else {
			l.learnerReadyAt[p.Message.From] = 0
		}
	case m == nil:
	case m.Kind == raft.TimeoutNow && m.Term == step.Before.Role.Term && m.Term+1 == st.Role.Term:
		l.timeoutNowTerm = st.Role.Term
	case m.Term != st.Role.Term:
	case m.Kind == raft.Append && m.From == st.Role.Leader:
		l.leader = m.From
		l.lastAppendAt = now
	case m.Kind == raft.AppendReply && s.LeaderTerm() != 0:
		a := &l.lastResponses[m.From]
		silence := now - max(a.at, l.electedAt)
		if a.savedIndex == 0 && silence < timing.LongestQuorumWait { // the peer had to save the new term first
			silence = 0
		}
		l.acks[m.From].recordResponse(m, now, silence)
		a.at = now
		a.isDiskFull = m.Full
		if !m.Reject {
			a.savedIndex = max(a.savedIndex, m.Index)
			a.probing = false
		} else if m.Index >= a.savedIndex { // otherwise a later ack has overtaken this rejection
			a.probing = true
		}
	}
}

// whyUnavailable explains why a leader cannot rely on a member now, or returns "" if it can.
func (k *Checks) whyUnavailable(s *view.Server, id raft.ID) string {
	l := &k.facts[s.ID].leader
	switch a := l.lastResponses[id]; {
	case id == s.ID:
	case a.savedIndex < l.firstIndexOfTerm:
		return "it has not acknowledged an entry in this term"
	case l.lastRaftInputAt-a.at >= max(l.raftTimeout, s.Status.Raft.Patience):
		return fmt.Sprintf("it has not responded for %v", k.w.LocalTime(s)-a.at)
	case a.isDiskFull:
		return "its disk is full"
	}
	return ""
}

// checkTransfer checks the leadership transfer that is in progress after a step, if any.
func (k *Checks) checkTransfer(s *view.Server, in replica.Input) {
	f := &k.facts[s.ID]
	to := s.Status.Raft.Transfer
	l := &f.leader
	asked, _, _ := changeRequested(s, in)
	if asked != nil && asked.Kind == replica.Lead && asked.IDs[0] != l.lastRequestedTarget {
		l.lastRequestedTarget = 0 // a leader remembers only the last request
	}
	begun := to != l.transferTarget
	l.transferTarget = to
	if to == 0 {
		return
	}
	k.Looked(ofLiveness)
	c := s.InForce()
	now := k.w.LocalTime(s)
	if asked != nil && asked.Kind == replica.Lead && k.isTransferringTo(s, asked.IDs[0]) {
		l.requestedAt[asked.IDs[0]] = now
	}
	leaves := c.Joint() && !slices.Contains(c.Voters, s.ID)
	_, drains := f.stepInput.(replica.Drain)
	unfit := f.diskLow || f.stateInvalid || (f.diskBusySince != 0 && now-f.diskBusySince >= timing.ElectionBase)
	mustGo := drains || f.resigning || unfit
	k.checkTransferEnds(s, in, begun || mustGo || leaves)
	if !begun {
		return
	}
	l.transferBegunAt = now
	why := ""
	switch {
	case !c.Votes(to):
		why = "the target is not a voter"
	case mustGo:
	case leaves && slices.Contains(c.Voters, to):
	case asked != nil && asked.Kind == replica.Lead && asked.IDs[0] == to:
		why = k.whyUnavailable(s, to)
		if l.lastRequestedTarget == to && now < l.requestedTransferAt+transferRetryTimeouts*timing.ElectionBase {
			why = fmt.Sprintf("its last attempt was only %v ago", now-l.requestedTransferAt)
		}
		l.lastRequestedTarget = to
		l.requestedTransferAt = now
	case k.w.Plan().Prefer && to < s.ID && now < l.electedAt+2*timing.ElectionBase && l.timeoutNowTerm != l.term:
		why = k.whyUnavailable(s, to)
		if to == l.leader {
			why = "the target has just failed as leader"
		}
	case l.slowFirstQuorum && l.timeoutNowTerm != l.term:
		l.slowFirstQuorum = false
	case leaves:
		why = "the target is also being removed"
	default:
		why = "nobody requested a transfer, and the leader is healthy and not newly elected"
	}
	if why != "" {
		k.fail(ofLiveness, "unnecessary leadership transfer: n%d blocked writes to transfer to n%d, but %s",
			s.ID, to, why)
	}
}

// isSameTransferOngoing reports whether the same transfer was in progress throughout a step. Within one tick, a resigning
// leader may abort a transfer, leave a joint configuration, and start a new transfer to the same target.
func (k *Checks) isSameTransferOngoing(s *view.Server, in replica.Input) bool {
	f := &k.facts[s.ID]
	_, tick := in.(replica.Tick)
	mayBeNew := tick && f.resigning && k.w.LocalTime(s)+maxClockRegression >= f.leader.transferBegunAt+timing.ElectionBase
	return f.leader.transferTarget != 0 && f.leader.transferTarget == s.Status.Raft.Transfer && !mayBeNew
}

// checkTransferEnds verifies that a transfer is aborted in time. The target has at least one election timeout to catch
// up, and another after it is sent TimeoutNow. A leader that must step down may abort and restart a transfer in one
// step.
func (k *Checks) checkTransferEnds(s *view.Server, in replica.Input, mayBeNew bool) {
	l := &k.facts[s.ID].leader
	now := k.w.LocalTime(s)
	if _, tick := in.(replica.Tick); tick && !mayBeNew && now >= l.transferDeadline+maxClockRegression {
		k.fail(ofLiveness,
			"leadership transfer never ends: n%d is blocking writes while it waits for n%d, and should have given up %v ago",
			s.ID, l.transferTarget, now-l.transferDeadline)
	}
	if mayBeNew {
		l.transferDeadline = now + k.transferTimeout(s)
		l.transferPhaseAt = now
		l.timeoutNowSent = false
	}
	if !l.timeoutNowSent && slices.ContainsFunc(s.Out.Sends, func(p replica.PeerMessage) bool {
		return p.Raft != nil && p.Raft.Kind == raft.TimeoutNow && p.To == l.transferTarget
	}) {
		l.transferDeadline = now + k.transferTimeout(s)
		l.transferPhaseAt = now
		// If the transfer may have restarted in this step, the TimeoutNow may belong to the previous one.
		l.timeoutNowSent = !mayBeNew
	}
	k.checkSilentTarget(s, in)
}

// checkMayCampaign verifies that a server which requests a vote or a pre-vote is allowed to do so.
func (k *Checks) checkMayCampaign(s *view.Server, m *raft.Message) {
	switch {
	case m.Transfer && k.facts[s.ID].leader.timeoutNowTerm != m.Term:
		k.fail(ofRaft, "n%d started an election for term %d without a pre-vote or a leader's TimeoutNow", s.ID, m.Term)
	case m.Kind == raft.PreVote && !s.InForce().Votes(s.ID):
		k.fail(ofRaft, "n%d requested pre-votes, although it is not a voter in %v", s.ID, s.InForce())
	}
}
