package check

import (
	"slices"

	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/view"
)

const ofRaft = "raft"

func raftChecker() Checker {
	return Checker{
		Name:   ofRaft,
		Demand: "each term has at most one leader, logs match, committed entries never change, and a leader commits only by counting entries of its own term",
		Begin: func(k *Checks) Hooks {
			return Hooks{Output: k.checkLeaderMessage, Stepped: k.checkRaftStep}
		},
	}
}

type raftCheck struct {
	leaders  map[raft.Term]raft.ID
	preVotes map[candidateInTerm]ServerSet // the servers that have granted each candidate a pre-vote
}

type candidateInTerm struct {
	candidate raft.ID
	term      raft.Term
}

func newRaftCheck() raftCheck {
	return raftCheck{leaders: map[raft.Term]raft.ID{}, preVotes: map[candidateInTerm]ServerSet{}}
}

// entriesByIndex holds every entry that any server has started to save. There are only a few entries per index.
type entriesByIndex struct{ slots []entriesAtIndex }

type entriesAtIndex struct {
	first raft.Entry
	more  []raft.Entry
}

// find returns the entry with the given index and chain checksum, or nil if no server has started to save it.
func (b *entriesByIndex) find(i raft.Index, chain raft.Chain) *raft.Entry {
	if i == 0 || int(i) > len(b.slots) {
		return nil
	}
	p := &b.slots[i-1]
	if p.first.Chain == chain {
		return &p.first
	}
	for j := range p.more {
		if p.more[j].Chain == chain {
			return &p.more[j]
		}
	}
	return nil
}

// add records an entry. If a different entry with the same index and term exists, it returns that entry instead.
func (b *entriesByIndex) add(e *raft.Entry) *raft.Entry {
	for int(e.Index) > len(b.slots) {
		b.slots = append(b.slots, entriesAtIndex{})
	}
	p := &b.slots[e.Index-1]
	if p.first.Index == 0 {
		p.first = *e
		return nil
	}
	for j := -1; j < len(p.more); j++ {
		known := &p.first
		if j >= 0 {
			known = &p.more[j]
		}
		switch {
		case known.Chain == e.Chain:
			return nil
		case known.Term == e.Term:
			return known
		}
	}
	p.more = append(p.more, *e)
	return nil
}

// checkLogMatching verifies Raft's log matching property. An entry's chain checksum covers the whole log up to it, so
// two entries with the same index and term must have the same chain.
func (k *Checks) checkLogMatching(s *view.Server, e *raft.Entry) {
	k.Looked(ofRaft)
	if other := k.allEntries.add(e); other != nil {
		k.fail(ofRaft,
			"logs do not match: n%d saved entry %d (term %d), but a different log with that index and term exists\nearlier: %s\non n%[1]d: %[5]s",
			s.ID, e.Index, e.Term, k.describeEntry(other), k.describeEntry(e))
	}
}

// checkLeaderMessage checks how a replica handles an append or a TimeoutNow.
func (k *Checks) checkLeaderMessage(step view.Step) {
	if m := raftMessage(step); m != nil && (m.Kind == raft.Append || m.Kind == raft.TimeoutNow) {
		k.checkStaleLeaderIgnored(step.Server, m, step.Before)
	}
}

// raftMessage returns the Raft message that was a step's input, or nil.
func raftMessage(step view.Step) *raft.Message {
	if p, ok := step.In.(replica.Peer); ok && p.Message != nil {
		return p.Message.Raft
	}
	return nil
}

// checkRaftStep checks a replica's role, log and votes after a step.
func (k *Checks) checkRaftStep(step view.Step) {
	s := step.Server
	st := &step.Server.Status.Raft
	k.checkNewLeader(s, st)
	if save := s.Out.Save; save != nil {
		for i := range save.Append {
			k.checkLogMatching(s, &save.Append[i])
		}
	}
	k.checkCommits(s, st)
	forEachSentMessage(s, k.checkPreVoteQuorum)
}

// forEachSentMessage calls look for each Raft message that a server's last step sends.
func forEachSentMessage(s *view.Server, look func(*view.Server, *raft.Message)) {
	for i := range s.Out.Sends {
		if m := s.Out.Sends[i].Raft; m != nil {
			look(s, m)
		}
	}
}

// checkStaleLeaderIgnored verifies that a message from the leader of an earlier term changes neither the replica's role
// nor its log.
func (k *Checks) checkStaleLeaderIgnored(s *view.Server, m *raft.Message, was *raft.Status) {
	if m.Term >= was.Role.Term {
		return
	}
	k.Looked(ofRaft)
	now := &s.Status.Raft
	writes := was.Role.Kind == raft.Leader // a leader may append queued proposals in any step
	role := was.Role
	if slices.ContainsFunc(s.Out.Notes, func(n replica.Note) bool { return n.Kind == replica.DiskStalled }) {
		role = raft.Role{Kind: raft.Follower, Term: role.Term} // any step may detect a disk stall
	}
	switch {
	case now.Role == role && (writes || (now.Last == was.Last && now.Commit == was.Commit)):
	case m.Kind == raft.TimeoutNow:
		k.fail(ofRaft, "n%d is in term %d, but acted on a stale TimeoutNow that n%d sent in term %d",
			s.ID, was.Role.Term, m.From, m.Term)
	default:
		k.fail(ofRaft, "n%d is in term %d, but acted on a stale append that n%d sent in term %d",
			s.ID, was.Role.Term, m.From, m.Term)
	}
}

// checkPreVoteQuorum verifies that a server starts an election, which ends the current term, only after a majority has
// granted it pre-votes (Raft dissertation §9.6) or its leader has sent TimeoutNow.
func (k *Checks) checkPreVoteQuorum(s *view.Server, m *raft.Message) {
	if m.Kind == raft.PreVote || m.Kind == raft.Vote {
		k.checkMayCampaign(s, m)
	}
	switch {
	case m.Kind == raft.PreVoteReply && !m.Reject:
		k.raft.preVotes[candidateInTerm{m.To, m.Term}] |= 1 << s.ID
	case m.Kind == raft.Vote && !m.Transfer:
		k.Looked(ofRaft)
		if willing, n := (k.raft.preVotes[candidateInTerm{s.ID, m.Term}] | GroupOf(s.ID)).missingMajority(s.InForce()); n > 0 {
			k.fail(ofRaft, "n%d started an election for term %d with only %d of %d pre-votes, expected a majority",
				s.ID, m.Term, willing, n)
		}
	}
}

// checkNewLeader verifies that there is at most one leader per term, that it was elected by a quorum, and that it has
// every entry committed in earlier terms.
func (k *Checks) checkNewLeader(s *view.Server, st *raft.Status) {
	if st.Role.Kind != raft.Leader || k.order.seen[s.ID-1].led == st.Role.Term {
		return
	}
	k.Looked(ofRaft)
	switch first, ok := k.raft.leaders[st.Role.Term]; {
	case ok && first != s.ID:
		k.fail(ofRaft, "two leaders in term %d: n%d and n%d\nvotes for n%[2]d: %[4]v; votes for n%[3]d: %[5]v",
			st.Role.Term, first, s.ID, k.votersFor(first, st.Role.Term).IDs(), k.votersFor(s.ID, st.Role.Term).IDs())
		return
	case ok:
		return
	}
	k.raft.leaders[st.Role.Term] = s.ID
	k.Counts.Elections++
	k.checkElectionQuorum(s, st)
	k.checkLeaderCompleteness(s, st)
}

// checkElectionQuorum verifies that a quorum has voted for a new leader.
func (k *Checks) checkElectionQuorum(s *view.Server, st *raft.Status) {
	k.Looked(ofRaft)
	voted := k.votersFor(s.ID, st.Role.Term)
	if SoleVoter(s.InForce(), s.ID) {
		voted |= GroupOf(s.ID)
	}
	if votes, n := voted.missingMajority(s.InForce()); n > 0 {
		k.fail(ofRaft, "n%d became the leader of term %d with only %d of %d votes, expected a majority\nvotes from %v",
			s.ID, st.Role.Term, votes, n, voted.IDs())
	}
}

// votersFor returns the servers whose vote in a term went to the candidate.
func (k *Checks) votersFor(candidate raft.ID, t raft.Term) ServerSet {
	return k.serversWhere(func(s *view.Server) bool { return k.order.votes[ballot{s.ID, t}] == candidate })
}

// checkCommits verifies that all replicas commit the same entries, and that an entry is on a majority of the disks when
// it is first committed.
func (k *Checks) checkCommits(s *view.Server, st *raft.Status) {
	was := &k.order.seen[s.ID-1]
	for i := max(was.looked, st.Compact.Index) + 1; i <= st.Commit && !k.reporter.Failed(); i++ {
		k.Looked(ofRaft)
		m, ok := s.Machine.Raft().Mark(i)
		switch {
		case !ok:
			k.fail(ofRaft, "n%d has commit %d, but entry %d is missing from its log", s.ID, st.Commit, i)
		case int(i) <= len(k.Log):
			if k.Log[i-1].Chain != m.Chain {
				k.fail(ofRaft, "n%d committed entry %d (term %d), but entry %d (term %d) was already committed%s",
					s.ID, i, m.Term, i, k.Log[i-1].Term, k.describeConflict(s, i))
			}
		default:
			k.recordFirstCommit(s, i, m)
		}
	}
	// A leader may commit by counting replicas only for entries of its own term (Raft dissertation §3.6.2).
	commitsAsLeader := st.Commit > was.commit && was.led == st.Role.Term && st.Role.Kind == raft.Leader
	if m, ok := s.Machine.Raft().Mark(st.Commit); ok && commitsAsLeader && m.Term != st.Role.Term {
		k.fail(ofRaft,
			"n%d, the leader of term %d, advanced its commit index to entry %d (term %d), but may only commit an entry of its own term by counting replicas",
			s.ID, st.Role.Term, st.Commit, m.Term)
	}
}
