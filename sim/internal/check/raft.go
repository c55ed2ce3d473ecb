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
		Demand: "one leader a term; committed entries are written once; a leader counts only entries of its own term",
		Begin: func(k *Checks) Hooks {
			return Hooks{Output: k.heard, Stepped: k.logStepped}
		},
	}
}

type raftCheck struct {
	leaders map[raft.Term]raft.ID
	willing map[candidacy]Group // who would vote for it
}

type candidacy struct {
	who  raft.ID
	term raft.Term
}

func newRaftCheck() raftCheck {
	return raftCheck{leaders: map[raft.Term]raft.ID{}, willing: map[candidacy]Group{}}
}

// book is all entries that anybody ever began to save, by index. At one index there are few.
type book struct{ pages []page }

type page struct {
	first raft.Entry
	more  []raft.Entry
}

// find gives the entry at an index with a chain; nil: nobody began to save such a one.
func (b *book) find(i raft.Index, chain raft.Chain) *raft.Entry {
	if i == 0 || int(i) > len(b.pages) {
		return nil
	}
	p := &b.pages[i-1]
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

// add writes an entry down, and gives the other of its index and term, if there is one.
func (b *book) add(e *raft.Entry) *raft.Entry {
	for int(e.Index) > len(b.pages) {
		b.pages = append(b.pages, page{})
	}
	p := &b.pages[e.Index-1]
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

// matches: the chain of an entry stands for the whole log up to it. So two entries of one index and term
// with different chains are two logs that should be equal and are not.
func (k *Checks) matches(s *view.Server, e *raft.Entry) {
	k.Looked(ofRaft)
	if other := k.book.add(e); other != nil {
		k.fail(ofRaft, "logs do not match: n%d saves entry %d of term %d with chain %v, before it was %v",
			s.ID, e.Index, e.Term, e.Chain, other.Chain)
	}
}

// heard looks at what a replica makes of a leader's message.
func (k *Checks) heard(step view.Step) {
	if m := raftMessage(step); m != nil && (m.Kind == raft.Append || m.Kind == raft.TimeoutNow) {
		k.obeyed(step.Server, m, step.Was)
	}
}

// raftMessage is the message of raft that a step took, or nil.
func raftMessage(step view.Step) *raft.Message {
	if p, ok := step.In.(replica.Peer); ok && p.Message != nil {
		return p.Message.Raft
	}
	return nil
}

// logStepped looks at the role, the log and the votes of a replica after a step.
func (k *Checks) logStepped(step view.Step) {
	s := step.Server
	st := &step.Server.Status.Raft
	k.leadership(s, st)
	if save := s.Out.Save; save != nil {
		for i := range save.Append {
			k.matches(s, &save.Append[i])
		}
	}
	k.committed(s, st)
	eachSent(s, k.asked)
}

// eachSent goes through the messages of raft that a server's last step sends.
func eachSent(s *view.Server, look func(*view.Server, *raft.Message)) {
	for i := range s.Out.Sends {
		if m := s.Out.Sends[i].Raft; m != nil {
			look(s, m)
		}
	}
}

// obeyed: a leader's word counts in its own term. Whoever has come to a later one only tells it so.
func (k *Checks) obeyed(s *view.Server, m *raft.Message, was *raft.Status) {
	if m.Term >= was.Role.Term {
		return
	}
	k.Looked(ofRaft)
	now := &s.Status.Raft
	writes := was.Role.Kind == raft.Leader // its log grows in any step, by what had to wait until then
	role := was.Role
	if slices.ContainsFunc(s.Out.Notes, func(n replica.Note) bool { return n.Kind == replica.DiskStalled }) {
		role = raft.Role{Kind: raft.Follower, Term: role.Term} // any step may be the one that notices a stall
	}
	switch {
	case now.Role == role && (writes || (now.Last == was.Last && now.Commit == was.Commit)):
	case m.Kind == raft.TimeoutNow:
		k.fail(ofRaft, "n%d, in term %d, obeys n%d, whose order to stand is of term %d",
			s.ID, was.Role.Term, m.From, m.Term)
	default:
		k.fail(ofRaft, "n%d, in term %d, obeys n%d, whose entries are of term %d", s.ID, was.Role.Term, m.From, m.Term)
	}
}

// asked: nobody stands for election, and so ends the term of another, before a majority has said that it would
// vote for it (Raft dissertation §9.6), or its leader has told it to stand.
func (k *Checks) asked(s *view.Server, m *raft.Message) {
	if m.Kind == raft.PreVote || m.Kind == raft.Vote {
		k.mayStand(s, m)
	}
	switch {
	case m.Kind == raft.PreVoteReply && !m.Reject:
		k.raft.willing[candidacy{m.To, m.Term}] |= 1 << s.ID
	case m.Kind == raft.Vote && !m.Transfer:
		k.Looked(ofRaft)
		if willing, n := (k.raft.willing[candidacy{s.ID, m.Term}] | GroupOf(s.ID)).short(s.InForce()); n > 0 {
			k.fail(ofRaft, "n%d stands for election in term %d, though only %d of %d would vote for it",
				s.ID, m.Term, willing, n)
		}
	}
}

// leadership: one leader a term, elected, and it has every entry committed in an earlier one.
func (k *Checks) leadership(s *view.Server, st *raft.Status) {
	if st.Role.Kind != raft.Leader || k.order.seen[s.ID-1].led == st.Role.Term {
		return
	}
	k.Looked(ofRaft)
	switch first, ok := k.raft.leaders[st.Role.Term]; {
	case ok && first != s.ID:
		k.fail(ofRaft, "two leaders in term %d: n%d and n%d", st.Role.Term, first, s.ID)
		return
	case ok:
		return
	}
	k.raft.leaders[st.Role.Term] = s.ID
	k.Counts.Elections++
	k.elected(s, st)
	k.complete(s, st)
}

// elected: a majority has voted for it.
func (k *Checks) elected(s *view.Server, st *raft.Status) {
	k.Looked(ofRaft)
	voted := k.those(func(o *view.Server) bool {
		return k.order.votes[ballot{o.ID, st.Role.Term}] == s.ID || (o == s && SoleVoter(s.InForce(), s.ID))
	})
	if votes, n := voted.short(s.InForce()); n > 0 {
		k.fail(ofRaft, "n%d leads term %d by %d votes of %d", s.ID, st.Role.Term, votes, n)
	}
}

// committed: what is committed is written once, everywhere the same, and is on the disks of a
// majority when it first becomes so.
func (k *Checks) committed(s *view.Server, st *raft.Status) {
	was := &k.order.seen[s.ID-1]
	for i := max(was.looked, st.Compact.Index) + 1; i <= st.Commit && !k.found.Failed(); i++ {
		k.Looked(ofRaft)
		m, ok := s.Machine.Raft().Mark(i)
		switch {
		case !ok:
			k.fail(ofRaft, "n%d: commit %d, but entry %d is not there", s.ID, st.Commit, i)
		case int(i) <= len(k.Log):
			if k.Log[i-1].Chain != m.Chain {
				k.fail(ofRaft, "n%d commits another entry %d than was committed before", s.ID, i)
			}
		default:
			k.first(s, i, m)
		}
	}
	// Raft dissertation §3.6.2: a leader commits by counting only entries of its own term.
	commitsAsLeader := st.Commit > was.commit && was.led == st.Role.Term && st.Role.Kind == raft.Leader
	if m, ok := s.Machine.Raft().Mark(st.Commit); ok && commitsAsLeader && m.Term != st.Role.Term {
		k.fail(ofRaft, "n%d leads term %d and commits up to entry %d of term %d", s.ID, st.Role.Term, st.Commit, m.Term)
	}
}
