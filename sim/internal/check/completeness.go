package check

import (
	"fmt"

	"parley/core/raft"
	"parley/sim/internal/view"
)

const ofCompleteness = "completeness"

// completenessChecker verifies Raft's leader completeness property. It has no hooks, because the "raft" checker calls
// it for each new leader.
func completenessChecker() Checker {
	return Checker{
		Name:   ofCompleteness,
		Demand: "a new leader has every committed entry (Raft's leader completeness)",
	}
}

// checkLeaderCompleteness verifies that a new leader has all entries that were committed in earlier terms. A server can
// win an old term very late, so it need not have entries that were committed in later terms.
func (k *Checks) checkLeaderCompleteness(s *view.Server, st *raft.Status) {
	k.Looked(ofCompleteness)
	for i := max(1, st.Compact.Index); int(i) <= len(k.Log) && k.commitTerms[i-1] < st.Role.Term; i++ {
		if m, ok := s.Machine.Raft().Mark(i); !ok || m.Chain != k.Log[i-1].Chain {
			k.fail(ofCompleteness, "n%d became the leader of term %d without the committed entry %d (term %d)%s%s",
				s.ID, st.Role.Term, i, k.Log[i-1].Term, k.describeConflict(s, i), k.describeVotersAhead(s, st))
			return
		}
	}
}

// describeVotersAhead lists the servers that voted for the winner although their logs were more recent, which shows
// that the election ignored their logs.
func (k *Checks) describeVotersAhead(s *view.Server, st *raft.Status) string {
	had := st.Last
	// Skip the entries that the winner has written since the election.
	for had.Term == st.Role.Term && had.Index > st.Compact.Index {
		had, _ = s.Machine.Raft().Mark(had.Index - 1)
	}
	text := ""
	for _, o := range k.w.Servers() {
		last := o.Status.Raft.Last
		ahead := last.Term > had.Term || (last.Term == had.Term && last.Index > had.Index)
		if o != s && ahead && k.order.votes[ballot{o.ID, st.Role.Term}] == s.ID {
			text += fmt.Sprintf("\nn%d voted for n%d, whose log ended at entry %d (term %d), although its own log ends at entry %d (term %d)",
				o.ID, s.ID, had.Index, had.Term, last.Index, last.Term)
		}
	}
	return text
}
