package sim

import (
	"fmt"

	"parley/core/raft"
	"parley/core/replica"
)

// The checkers of the log: "raft" (one leader a term, elected, and nobody stands whom a majority would not
// have; logs that have an entry of one term at one index are equal up to there; what is committed is written
// once) and "completeness" (a leader has all that is committed).

type raftCheck struct {
	leaders map[raft.Term]raft.ID
	willing map[candidacy]group // who would vote for it
}

type candidacy struct {
	who  raft.ID
	term raft.Term
}

func newRaftCheck() raftCheck {
	return raftCheck{leaders: map[raft.Term]raft.ID{}, willing: map[candidacy]group{}}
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
func (k *checks) matches(s *server, e *raft.Entry) {
	k.looked(ofRaft)
	if other := k.book.add(e); other != nil {
		k.fail(ofRaft, "logs do not match: n%d saves entry %d of term %d with chain %v, before it was %v", s.id, e.Index, e.Term, e.Chain, other.Chain)
	}
}

// heard looks at what a replica makes of a message of another term.
func (k *checks) heard(s *server, in replica.Input, was *raft.Status) {
	p, ok := in.(replica.Peer)
	if !ok || p.Message == nil || p.Message.Raft == nil {
		return
	}
	switch m := p.Message.Raft; m.Kind {
	case raft.Append, raft.TimeoutNow:
		k.obeyed(s, m, was)
	case raft.Vote:
		k.unmoved(s, m, was)
	case raft.PreVote:
		k.unhindered(s, m, was)
	}
}

// obeyed: a leader's word counts in its own term. Whoever has come to a later one only tells it so.
func (k *checks) obeyed(s *server, m *raft.Message, was *raft.Status) {
	if m.Term >= was.Role.Term {
		return
	}
	k.looked(ofRaft)
	now := &s.status.Raft
	writes := was.Role.Kind == raft.Leader // its log grows in any step, by what had to wait until then
	switch {
	case now.Role == was.Role && (writes || now.Last == was.Last && now.Commit == was.Commit):
	case m.Kind == raft.TimeoutNow:
		k.fail(ofRaft, "n%d, in term %d, obeys n%d, whose order to stand is of term %d", s.id, was.Role.Term, m.From, m.Term)
	default:
		k.fail(ofRaft, "n%d, in term %d, obeys n%d, whose entries are of term %d", s.id, was.Role.Term, m.From, m.Term)
	}
}

// unmoved: who cannot win keeps nobody from trying. A candidate that gets no vote does not put off the moment
// at which the voter stands itself (https://github.com/tikv/raft-rs/issues/14).
func (k *checks) unmoved(s *server, m *raft.Message, was *raft.Status) {
	now := &s.status.Raft
	if was.Role.Kind == raft.Leader || now.Vote == m.From && now.Role.Term == m.Term {
		return
	}
	k.looked(ofLiveness)
	if now.Stands > was.Stands {
		k.fail(ofLiveness, "n%d gives n%d no vote in term %d, and yet stands %v later itself", s.id, m.From, m.Term, now.Stands-was.Stands)
	}
}

// unhindered: who looks for a leader itself does not refuse another as if there were one, or two could hold each
// other back for good (https://github.com/tikv/raft-rs/issues/84).
func (k *checks) unhindered(s *server, m *raft.Message, was *raft.Status) {
	behind := m.LogTerm < was.Last.Term || m.LogTerm == was.Last.Term && (m.Index < was.Last.Index || m.Chain != was.Last.Chain && m.Index == was.Last.Index)
	if was.Role.Kind != raft.PreCandidate || m.Term <= was.Role.Term || behind {
		return
	}
	k.looked(ofLiveness)
	for i := range s.out.Sends {
		if r := s.out.Sends[i].Raft; r != nil && r.Kind == raft.PreVoteReply && r.To == m.From && r.Reject {
			k.fail(ofLiveness, "n%d looks for a leader, and refuses n%d as if it had one", s.id, m.From)
		}
	}
}

// asked: nobody stands for election, and so ends the term of another, before a majority has said that it would
// vote for it (Raft dissertation §9.6), or its leader has told it to stand.
func (k *checks) asked(s *server, m *raft.Message) {
	switch {
	case m.Kind == raft.PreVoteReply && !m.Reject:
		k.raft.willing[candidacy{m.To, m.Term}] |= 1 << s.id
	case m.Kind == raft.Vote && !m.Transfer:
		k.looked(ofRaft)
		if willing, n := (k.raft.willing[candidacy{s.id, m.Term}] | groupOf(s.id)).short(s.inForce()); n > 0 {
			k.fail(ofRaft, "n%d stands for election in term %d, though only %d of %d would vote for it", s.id, m.Term, willing, n)
		}
	}
}

// leadership: one leader a term, elected, and it has every entry committed in an earlier one.
func (k *checks) leadership(s *server, st *raft.Status) {
	if st.Role.Kind != raft.Leader || k.order.seen[s.id-1].led == st.Role.Term {
		return
	}
	k.looked(ofRaft)
	switch first, ok := k.raft.leaders[st.Role.Term]; {
	case ok && first != s.id:
		k.fail(ofRaft, "two leaders in term %d: n%d and n%d", st.Role.Term, first, s.id)
		return
	case ok:
		return
	}
	k.raft.leaders[st.Role.Term] = s.id
	k.w.stats.Elections++
	k.elected(s, st)
	k.complete(s, st)
}

// elected: a majority has voted for it.
func (k *checks) elected(s *server, st *raft.Status) {
	k.looked(ofRaft)
	voted := k.w.those(func(o *server) bool {
		return k.order.votes[ballot{o.id, st.Role.Term}] == s.id || o == s && s.inForce().Alone(s.id)
	})
	if votes, n := voted.short(s.inForce()); n > 0 {
		k.fail(ofRaft, "n%d leads term %d by %d votes of %d", s.id, st.Role.Term, votes, n)
	}
}

// complete: one may win an old term very late; what was committed in later ones it need not have.
func (k *checks) complete(s *server, st *raft.Status) {
	k.looked(ofCompleteness)
	for i := max(1, st.Compact.Index); int(i) <= len(k.ghost) && k.since[i-1] < st.Role.Term; i++ {
		if m, ok := s.machine.Raft().Mark(i); !ok || m.Chain != k.ghost[i-1].Chain {
			k.fail(ofCompleteness, "n%d leads term %d without the committed entry %d%s", s.id, st.Role.Term, i, k.overlooked(s, st))
			return
		}
	}
}

// overlooked says whose logs were ahead of the winner's when they voted for it: then the election ignored what was in them.
func (k *checks) overlooked(s *server, st *raft.Status) string {
	had := st.Last
	for had.Term == st.Role.Term && had.Index > st.Compact.Index { // written since it won
		had, _ = s.machine.Raft().Mark(had.Index - 1)
	}
	text := ""
	for _, o := range k.w.servers {
		last := o.status.Raft.Last
		ahead := last.Term > had.Term || last.Term == had.Term && last.Index > had.Index
		if o != s && ahead && k.order.votes[ballot{o.id, st.Role.Term}] == s.id {
			text += fmt.Sprintf("\nn%d voted for n%d, whose log ended at entry %d of term %d; its own goes up to entry %d of term %d",
				o.id, s.id, had.Index, had.Term, last.Index, last.Term)
		}
	}
	return text
}

// committed: what is committed is written once, everywhere the same, and is on the disks of a
// majority when it first becomes so.
func (k *checks) committed(s *server, st *raft.Status) {
	was := &k.order.seen[s.id-1]
	for i := max(was.looked, st.Compact.Index) + 1; i <= st.Commit && k.w.failure == nil; i++ {
		k.looked(ofRaft)
		m, ok := s.machine.Raft().Mark(i)
		switch {
		case !ok:
			k.fail(ofRaft, "n%d: commit %d, but entry %d is not there", s.id, st.Commit, i)
		case int(i) <= len(k.ghost):
			if k.ghost[i-1].Chain != m.Chain {
				k.fail(ofRaft, "n%d commits another entry %d than was committed before", s.id, i)
			}
		default:
			k.first(s, i, m)
		}
	}
	// Raft dissertation §3.6.2: a leader commits by counting only entries of its own term.
	if m, ok := s.machine.Raft().Mark(st.Commit); ok && st.Commit > was.commit && was.led == st.Role.Term &&
		st.Role.Kind == raft.Leader && m.Term != st.Role.Term {
		k.fail(ofRaft, "n%d leads term %d and commits up to entry %d of term %d", s.id, st.Role.Term, st.Commit, m.Term)
	}
}
