package check

import (
	"parley/core/raft"
	"parley/sim/internal/view"
)

// This file contains the "liveness" checker's rules for single steps. Its deadlines determine how long a simulation run
// continues, so they are enforced in package world.

const ofLiveness = "liveness"

func livenessChecker() Checker {
	return Checker{
		Name:   ofLiveness,
		Demand: "once the faults have healed, the cluster makes progress within its deadlines",
		Begin: func(k *Checks) Hooks {
			return Hooks{Output: k.checkVoteRequest, Stepped: func(step view.Step) { k.checkTransfer(step.Server, step.In) }}
		},
	}
}

// checkVoteRequest checks how a replica handles a request for its vote or pre-vote.
func (k *Checks) checkVoteRequest(step view.Step) {
	switch m := raftMessage(step); {
	case m == nil:
	case m.Kind == raft.Vote:
		k.checkTimerNotReset(step.Server, m, step.Before)
	case m.Kind == raft.PreVote:
		k.checkPreVoteGranted(step.Server, m, step.Before)
	}
}

// checkTimerNotReset verifies that a server doesn't postpone its own election when it denies a vote. Otherwise a
// candidate that cannot win could keep others from campaigning (https://github.com/tikv/raft-rs/issues/14).
func (k *Checks) checkTimerNotReset(s *view.Server, m *raft.Message, was *raft.Status) {
	now := &s.Status.Raft
	if was.Role.Kind == raft.Leader || (now.Vote == m.From && now.Role.Term == m.Term) {
		return
	}
	k.Looked(ofLiveness)
	if now.Stands > was.Stands {
		k.fail(ofLiveness, "n%d denied n%d its vote in term %d, but still postponed its own election by %v",
			s.ID, m.From, m.Term, now.Stands-was.Stands)
	}
}

// checkPreVoteGranted verifies that a pre-candidate doesn't reject another server's pre-vote as if it had a leader.
// Otherwise two servers could block each other forever (https://github.com/tikv/raft-rs/issues/84).
func (k *Checks) checkPreVoteGranted(s *view.Server, m *raft.Message, was *raft.Status) {
	diverges := m.Chain != was.Last.Chain && m.Index == was.Last.Index
	behind := m.LogTerm < was.Last.Term || (m.LogTerm == was.Last.Term && (m.Index < was.Last.Index || diverges))
	if was.Role.Kind != raft.PreCandidate || m.Term <= was.Role.Term || behind {
		return
	}
	k.Looked(ofLiveness)
	for i := range s.Out.Sends {
		if r := s.Out.Sends[i].Raft; r != nil && r.Kind == raft.PreVoteReply && r.To == m.From && r.Reject {
			k.fail(ofLiveness,
				"n%d has no leader, but rejected the vote request of n%d as if it had one\nthe candidate's log is recent enough: n%[2]d ends at entry %[3]d (term %[4]d), and n%[1]d at entry %[5]d (term %[6]d)",
				s.ID, m.From, m.Index, m.LogTerm, was.Last.Index, was.Last.Term)
		}
	}
}
