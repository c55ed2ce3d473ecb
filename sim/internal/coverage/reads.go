package coverage

import (
	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

// Coverage points for reads.
const (
	ReadIndexAsked  plan.Mark = "read index asked for"
	ReadIndexGiven  plan.Mark = "read index granted to a follower"
	ReadIndexDenied plan.Mark = "read index denied to a follower"
	ReadRound       plan.Mark = "read waited for a round"
	ReadTooYoung    plan.Mark = "read asked of a leader too young"
	ReadLeaderless  plan.Mark = "read asked where no leader is known"
	ReadByLeader    plan.Mark = "read served by the leader"
	ReadByFollower  plan.Mark = "read served by a follower"
	ReadGivenUp     plan.Mark = "read given up"
	ReadFetches     plan.Mark = "read fetched from the disk"
)

var readMarks = []plan.Mark{
	ReadIndexAsked, ReadIndexGiven, ReadIndexDenied, ReadRound, ReadTooYoung, ReadLeaderless,
	ReadByLeader, ReadByFollower, ReadGivenUp, ReadFetches,
}

// watchReads records a step's coverage points for reads.
func (w *Watcher) watchReads(s *view.Server, in replica.Input) {
	for i := range s.Out.Sends {
		m := s.Out.Sends[i].Raft
		switch {
		case m == nil:
		case m.Kind == raft.ReadIndex:
			w.mark(ReadIndexAsked, s.Name)
		case m.Kind == raft.ReadIndexReply && m.Reject:
			w.mark(ReadIndexDenied, s.Name)
		case m.Kind == raft.ReadIndexReply:
			w.mark(ReadIndexGiven, s.Name)
		}
	}
	leads := s.Status.Raft.Role.Kind == raft.Leader
	for i := range s.Out.Replies {
		switch r := &s.Out.Replies[i]; {
		case r.Page == nil && r.Thread == nil && r.Identity == nil:
		case leads:
			w.mark(ReadByLeader, s.Name)
		default:
			w.mark(ReadByFollower, s.Name)
		}
	}
	if len(s.Out.Fetches) > 0 {
		w.mark(ReadFetches, s.Name)
	}
	switch in := in.(type) {
	case replica.Calls:
		if in.List[0].Query == nil || len(s.Out.Replies) > 0 {
			return
		}
		switch role := s.Status.Raft.Role; {
		case role.Leader == 0:
			w.mark(ReadLeaderless, s.Name)
		case leads && s.FirstCommit != role.Term:
			w.mark(ReadTooYoung, s.Name)
		case leads:
			w.mark(ReadRound, s.Name)
		}
	case replica.Tick:
		for i := range s.Out.Replies {
			if s.Out.Replies[i].Code == string(replica.Unavailable) {
				w.mark(ReadGivenUp, s.Name)
			}
		}
	}
}
