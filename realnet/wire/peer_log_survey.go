package wire

import (
	"errors"
	"time"

	"parley/core/raft"
	"parley/core/replica"
)

func encodeLogSurvey(s *replica.LogSurvey) *LogSurvey {
	w := &LogSurvey{Id: s.ID, Notice: encodePledgeNotice(s.Notice)}
	if r := s.Report; r != nil {
		w.Term = uint64(r.Term)
		w.Members = r.Members.Encode()
		w.Last = encodeRaftMark(r.Last)
		w.Committed = encodeRaftMark(r.Committed)
		w.Refusing = convertIDs[uint64](r.Refusing)
		w.Pledge = encodePledge(r.Pledge)
	}
	return w
}

func decodeLogSurvey(w *LogSurvey) (*replica.LogSurvey, error) {
	s := &replica.LogSurvey{ID: w.GetId()}
	if w.GetLast() == nil {
		var err error
		s.Notice, err = decodePledgeNotice(w.GetNotice())
		return s, err
	}
	last, lastErr := decodeRaftMark(w.GetLast())
	committed, committedErr := decodeRaftMark(w.GetCommitted())
	members, membersErr := raft.DecodeMembers(w.GetMembers())
	pledge, pledgeErr := decodePledge(w.GetPledge())
	s.Report = &replica.LogReport{Term: raft.Term(w.GetTerm()), Last: last, Committed: committed, Members: members,
		Refusing: convertIDs[raft.ID](w.GetRefusing()), Pledge: pledge}
	return s, errors.Join(lastErr, committedErr, membersErr, pledgeErr)
}

func encodePledge(p *replica.Pledge) *Pledge {
	if p == nil {
		return nil
	}
	return &Pledge{Absent: convertIDs[uint64](p.Absent), Term: uint64(p.Term), Last: encodeRaftMark(p.Last),
		DateMs: p.DateMs}
}

func decodePledge(w *Pledge) (*replica.Pledge, error) {
	if w == nil {
		return nil, nil
	}
	last, err := decodeRaftMark(w.GetLast())
	return &replica.Pledge{Absent: convertIDs[raft.ID](w.GetAbsent()), Term: raft.Term(w.GetTerm()), Last: last,
		DateMs: w.GetDateMs()}, err
}

func encodePledgeNotice(n *replica.PledgeNotice) *PledgeNotice {
	if n == nil {
		return nil
	}
	return &PledgeNotice{ClockNs: int64(n.Clock), EchoRun: n.EchoRun, EchoNs: int64(n.Echo),
		Pledge: encodePledge(n.Pledge), Awaited: convertIDs[uint64](n.Awaited), Response: n.Response}
}

func decodePledgeNotice(w *PledgeNotice) (*replica.PledgeNotice, error) {
	if w == nil {
		return nil, nil
	}
	pledge, err := decodePledge(w.GetPledge())
	return &replica.PledgeNotice{Clock: time.Duration(w.GetClockNs()), EchoRun: w.GetEchoRun(),
		Echo: time.Duration(w.GetEchoNs()), Pledge: pledge, Awaited: convertIDs[raft.ID](w.GetAwaited()),
		Response: w.GetResponse()}, err
}

func convertIDs[To, From raft.ID | uint64](ids []From) (converted []To) {
	for _, id := range ids {
		converted = append(converted, To(id))
	}
	return converted
}

func encodeHistoryCheck(c *replica.HistoryCheck) *HistoryCheck {
	return &HistoryCheck{Entry: c.Entry, Sum: c.Sum, Response: c.Response, Missing: c.Missing}
}

func decodeHistoryCheck(w *HistoryCheck) *replica.HistoryCheck {
	return &replica.HistoryCheck{Entry: w.GetEntry(), Sum: w.GetSum(), Response: w.GetResponse(),
		Missing: w.GetMissing()}
}
