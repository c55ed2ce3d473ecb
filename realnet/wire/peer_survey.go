package wire

import (
	"errors"

	"parley/core/raft"
	"parley/core/replica"
)

func encodeLogSurvey(s *replica.LogSurvey) *LogSurvey {
	w := &LogSurvey{Id: s.ID}
	if r := s.Report; r != nil {
		w.Term = uint64(r.Term)
		w.Members = r.Members.Encode()
		w.Last = encodeRaftMark(r.Last)
		w.Committed = encodeRaftMark(r.Committed)
		for _, id := range r.Refusing {
			w.Refusing = append(w.Refusing, uint64(id))
		}
	}
	return w
}

func decodeLogSurvey(w *LogSurvey) (*replica.LogSurvey, error) {
	s := &replica.LogSurvey{ID: w.GetId()}
	if w.GetLast() == nil {
		return s, nil
	}
	last, lastErr := decodeRaftMark(w.GetLast())
	committed, committedErr := decodeRaftMark(w.GetCommitted())
	members, membersErr := raft.DecodeMembers(w.GetMembers())
	s.Report = &replica.LogReport{Term: raft.Term(w.GetTerm()), Last: last, Committed: committed, Members: members}
	for _, id := range w.GetRefusing() {
		s.Report.Refusing = append(s.Report.Refusing, raft.ID(id))
	}
	return s, errors.Join(lastErr, committedErr, membersErr)
}

func encodeHistoryCheck(c *replica.HistoryCheck) *HistoryCheck {
	return &HistoryCheck{Entry: c.Entry, Sum: c.Sum, Response: c.Response, Missing: c.Missing}
}

func decodeHistoryCheck(w *HistoryCheck) *replica.HistoryCheck {
	return &replica.HistoryCheck{Entry: w.GetEntry(), Sum: w.GetSum(), Response: w.GetResponse(),
		Missing: w.GetMissing()}
}
