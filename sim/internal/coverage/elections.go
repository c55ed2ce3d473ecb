package coverage

import (
	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/timing"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

// Coverage points for elections and leadership transfer.
const (
	ElectionWon              plan.Mark = "election won"
	LeaderUnsaved            plan.Mark = "election won, first entry not yet saved"
	LeaderDeposed            plan.Mark = "leader deposed"
	LeaderCommitted          plan.Mark = "first commit of a leader"
	PreVoteAsked             plan.Mark = "pre-vote asked for"
	PreVoteGranted           plan.Mark = "pre-vote granted"
	PreVoteRefused           plan.Mark = "pre-vote refused"
	PreVoteRefusedLiveLeader plan.Mark = "pre-vote refused beside a live leader"
	VoteRefused              plan.Mark = "vote refused"
	VoteRefusedStale         plan.Mark = "vote refused for an older log"
	VoteRefusedTaken         plan.Mark = "vote refused, it was given to another"
	VoteIgnored              plan.Mark = "vote request ignored beside a live leader"
	VoteRepeated             plan.Mark = "vote told again"
	ElectionLost             plan.Mark = "election lost to another"
	ElectionSplit            plan.Mark = "election without a winner"
	CandidateOvertaken       plan.Mark = "candidate overtaken by a later term"
	QuorumLost               plan.Mark = "leader steps down for lack of a quorum"
	LeaderOvertaken          plan.Mark = "leader overtaken by a later term"
	TermLearned              plan.Mark = "later term learned by a follower"
	LeaderFound              plan.Mark = "leader found"
	LeaderAlone              plan.Mark = "leader of one voter"
	ContactEnded             plan.Mark = "leader lost from sight"
	TransferOpened           plan.Mark = "transfer begun"
	TimeoutNowAccepted       plan.Mark = "order to stand obeyed"
	TransferDone             plan.Mark = "transfer finished"
	TransferTimedOut         plan.Mark = "transfer given up"
	StaleTimeoutNow          plan.Mark = "order to stand of another term"
	SuccessionHeard          plan.Mark = "succession heard"
	DiskHungHandOver         plan.Mark = "leader with a hanging disk hands over"
	ResignAsked              plan.Mark = "leader asked to resign"
	ResignIdle               plan.Mark = "resigned replica owes nothing"
)

var electionMarks = []plan.Mark{
	ElectionWon, LeaderUnsaved, LeaderDeposed, LeaderCommitted, PreVoteAsked, PreVoteGranted,
	PreVoteRefused, PreVoteRefusedLiveLeader, VoteRefused, VoteRefusedStale, VoteRefusedTaken, VoteIgnored,
	VoteRepeated, ElectionLost, ElectionSplit, CandidateOvertaken, QuorumLost, LeaderOvertaken,
	TermLearned, LeaderFound, LeaderAlone, ContactEnded, TransferOpened, TimeoutNowAccepted,
	TransferDone, TransferTimedOut, StaleTimeoutNow, SuccessionHeard, DiskHungHandOver, ResignAsked,
	ResignIdle,
}

// watchElection records a step's coverage points for elections and leadership transfer.
func (w *Watcher) watchElection(s *view.Server, in replica.Input, was *raft.Status) {
	now := &s.Status.Raft
	term := now.Role.Term
	later := now.Role.Term > was.Role.Term
	if was.Role != now.Role {
		w.watchRole(s, was)
	}
	switch {
	case was.Transfer == 0 && now.Transfer != 0:
		w.mark(TransferOpened, s.Name)
		if !s.Status.Resigning && !s.Status.Full && s.Disk.InFlight != nil && w.now-s.SaveAt > timing.Heartbeat {
			w.mark(DiskHungHandOver, s.Name)
		}
	case was.Transfer != 0 && now.Transfer == 0 && later:
		w.mark(TransferDone, s.Name)
	case was.Transfer != 0 && now.Transfer == 0 && now.Role.Kind == raft.Leader:
		w.mark(TransferTimedOut, s.Name)
	}
	for i := range s.Out.Sends {
		if m := s.Out.Sends[i].Raft; m != nil {
			w.watchVotesSent(s, m)
		}
	}
	_, resign := in.(replica.Resign)
	_, drain := in.(replica.Drain)
	if (resign || drain) && was.Role.Kind == raft.Leader {
		w.mark(ResignAsked, s.Name)
	}
	if s.Out.Idle {
		w.mark(ResignIdle, s.Name)
	}
	m := raftMessageOf(in)
	if m == nil {
		return
	}
	switch {
	case m.Kind == raft.Vote && m.Term > was.Role.Term && m.Term > term:
		w.mark(VoteIgnored, s.Name)
	case m.Kind == raft.TimeoutNow && later:
		w.mark(TimeoutNowAccepted, s.Name)
	case m.Kind == raft.TimeoutNow && m.Term != was.Role.Term:
		w.mark(StaleTimeoutNow, s.Name)
	case m.Kind == raft.Successors:
		w.mark(SuccessionHeard, s.Name)
	}
	w.watchVoteReply(s, m, was)
}

// raftMessageOf returns the Raft message in an input, or nil.
func raftMessageOf(in replica.Input) *raft.Message {
	if p, ok := in.(replica.Peer); ok {
		return p.Message.Raft
	}
	return nil
}

func (w *Watcher) watchRole(s *view.Server, was *raft.Status) {
	from, to := was.Role, s.Status.Raft.Role
	later := to.Term > from.Term
	switch {
	case from.Kind == raft.Leader && later:
		w.mark(LeaderOvertaken, s.Name)
	case from.Kind == raft.Leader && to.Kind == raft.Follower:
		w.mark(QuorumLost, s.Name)
	case from.Kind == raft.Candidate && later && to.Kind == raft.Follower:
		w.mark(CandidateOvertaken, s.Name)
	case from.Kind == raft.Candidate && to.Kind == raft.Follower:
		w.mark(ElectionLost, s.Name)
	case from.Kind == raft.Candidate && to.Kind == raft.PreCandidate:
		w.mark(ElectionSplit, s.Name)
	case from.Kind == raft.Follower && to.Kind == raft.Follower && later:
		w.mark(TermLearned, s.Name)
	}
	switch {
	case to.Kind == raft.Leader && s.InForce().IsSoleVoter(s.ID):
		w.mark(LeaderAlone, s.Name)
	case to.Kind == raft.Follower && to.Leader != 0 && from.Leader == 0:
		w.mark(LeaderFound, s.Name)
	case from.Kind == raft.Follower && from.Leader != 0 && to.Leader == 0:
		w.mark(ContactEnded, s.Name)
	}
}

func (w *Watcher) watchVotesSent(s *view.Server, m *raft.Message) {
	switch {
	case m.Kind == raft.PreVote:
		w.mark(PreVoteAsked, s.Name)
	case m.Kind == raft.PreVoteReply && m.Reject:
		w.mark(PreVoteRefused, s.Name)
		if s.Status.Raft.Role.Leader != 0 {
			w.mark(PreVoteRefusedLiveLeader, s.Name)
		}
	case m.Kind == raft.PreVoteReply:
		w.mark(PreVoteGranted, s.Name)
	case m.Kind == raft.VoteReply && m.Reject:
		w.mark(VoteRefused, s.Name)
	}
}

// watchVoteReply marks why a vote was rejected, or that it was granted again.
func (w *Watcher) watchVoteReply(s *view.Server, asked *raft.Message, was *raft.Status) {
	if asked.Kind != raft.Vote || len(s.Out.Sends) == 0 {
		return
	}
	m := s.Out.Sends[0].Raft
	last := &was.Last
	if m == nil || m.Kind != raft.VoteReply {
		return
	}
	older := asked.LogTerm < last.Term || (asked.LogTerm == last.Term && asked.Index < last.Index)
	switch {
	case m.Reject && older:
		w.mark(VoteRefusedStale, s.Name)
	case m.Reject && asked.Term == was.Role.Term && was.Vote != 0:
		w.mark(VoteRefusedTaken, s.Name)
	case !m.Reject:
		// A new vote is sent only after it has been saved, so this one is a repeat.
		w.mark(VoteRepeated, s.Name)
	}
}
