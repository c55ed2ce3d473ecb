package check

import (
	"parley/core/raft"
	"parley/sim/internal/view"
)

// The "durable-ack" checker verifies that whatever a message promises is on the sender's disk before the message is
// sent, and that committed entries are on the disks of a majority, not just in memory.

const ofDurableAck = "durable-ack"

func durableAckChecker() Checker {
	return Checker{
		Name:   ofDurableAck,
		Demand: "a vote or acknowledgement is on disk before it is sent, and a committed entry is on a majority of disks",
		Begin: func(k *Checks) Hooks {
			return Hooks{Stepped: func(step view.Step) { forEachSentMessage(step.Server, k.checkSentIsDurable) }}
		},
	}
}

// recordFirstCommit adds a newly committed entry to the log, and verifies that a quorum has it on disk.
func (k *Checks) recordFirstCommit(s *view.Server, i raft.Index, m raft.Mark) {
	k.Looked(ofDurableAck)
	e := k.allEntries.find(i, m.Chain)
	if e == nil || int(i) != len(k.Log)+1 {
		k.fail(ofDurableAck,
			"n%d committed entry %d, but no server has started to save it, or it is not the next entry (%d are committed)",
			s.ID, i, len(k.Log))
		return
	}
	// A step that appends a configuration may have counted the quorum with the previous configuration. It must have
	// done so for entries up to the previous configuration's own entry.
	disks := k.serversWhere(func(o *view.Server) bool { return k.w.HoldsEntry(o, i, m.Chain) })
	c := s.InForce()
	if before := k.order.seen[s.ID-1].members; before != nil &&
		(i <= before.Index || (i < c.Index && disks.Decides(before))) {
		c = before
	}
	if on, n := disks.missingMajority(c); n > 0 {
		k.fail(ofDurableAck,
			"n%d committed entry %d (term %d) while it was on %d of %d disks, expected a majority\nsaved on %v; the configuration is %v",
			s.ID, i, m.Term, on, n, disks.IDs(), c)
	}
	if e.Kind == raft.Configuration {
		k.recordCommittedConfig(e)
	}
	k.Log = append(k.Log, *e)
	k.commitTerms = append(k.commitTerms, s.Status.Raft.Role.Term)
	k.CommittedAt = append(k.CommittedAt, k.w.Now())
	k.commit(e)
}

// checkSentIsDurable verifies that the term, vote or entries that a message promises are on the sender's disk.
func (k *Checks) checkSentIsDurable(s *view.Server, m *raft.Message) {
	hard := s.Disk.Durable().Hard
	switch m.Kind {
	case raft.PreVote, raft.PreVoteReply: // a pre-vote only proposes a term, and promises nothing
		return
	case raft.AppendReply:
		k.checkAckIsDurable(s, m)
	case raft.Vote:
		k.checkVote(s, m.Term, s.ID)
	case raft.VoteReply:
		if !m.Reject {
			k.checkVote(s, m.Term, m.To)
		}
	}
	k.Looked(ofDurableAck)
	if hard.Term < m.Term {
		k.fail(ofDurableAck, "n%d sent a message in term %d (%v) before saving that term: its disk has term %d",
			s.ID, m.Term, m.Kind, hard.Term)
	}
}

// checkAckIsDurable verifies that the entry which a follower acknowledges is on its disk, and not only in its memory.
func (k *Checks) checkAckIsDurable(s *view.Server, m *raft.Message) {
	d := s.Disk.Durable()
	if m.Reject || m.Index <= d.Compact.Index {
		return
	}
	k.Looked(ofDurableAck)
	mark, ok := s.Machine.Raft().Mark(m.Index)
	if _, on := d.Entry(m.Index); !on || (ok && !k.w.HoldsEntry(s, m.Index, mark.Chain)) {
		k.fail(ofDurableAck,
			"n%d acknowledged entry %d in term %d before saving that entry: its log on disk ends at %d",
			s.ID, m.Index, m.Term, d.Last())
	}
}

func describeVote(vote raft.ID) string {
	if vote == 0 {
		return "no vote"
	}
	return "a vote for " + vote.String()
}

// checkVote verifies that a vote is on the voter's disk when it is sent, and that the voter votes only once per term.
func (k *Checks) checkVote(s *view.Server, t raft.Term, to raft.ID) {
	k.Looked(ofDurableAck)
	hard := s.Disk.Durable().Hard
	if hard.Term < t || (hard.Term == t && hard.Vote != to) {
		k.fail(ofDurableAck, "n%d voted for n%d in term %d before saving the vote: its disk has %s in term %d",
			s.ID, to, t, describeVote(hard.Vote), hard.Term)
	}
	if first, ok := k.order.votes[ballot{s.ID, t}]; ok && first != to && !k.order.forgotten[ballot{s.ID, t}] {
		k.fail(ofOrder, "n%d voted for both n%d and n%d in term %d", s.ID, first, to, t)
	}
	k.order.votes[ballot{s.ID, t}] = to
	delete(k.order.forgotten, ballot{s.ID, t})
}
