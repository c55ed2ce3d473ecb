package replica

import "parley/core/raft"

// Installing a snapshot replaces all rows. If the cluster lost commits in a disk rollback while this replica was away,
// those rows are the only copy, and Raft can't see the conflict because the sender has compacted its log. The replica
// therefore stages a snapshot only after the sender has confirmed that its history includes the replica's own. Otherwise
// the replica stops and keeps its data. Histories are compared by stretches: see core/chat/stretch.go.

// HistoryCheck asks whether a peer's history includes an applied entry, or responds to that request.
type HistoryCheck struct {
	Entry    uint64
	Sum      uint64 // the checksum of the entry's stretch
	Response bool
	Missing  bool // in a response: the history has a different entry there
}

// checkHistory asks the sender of the arriving snapshot for its confirmation, unless there is nothing to compare.
// Each chunk repeats the request until the response arrives.
func (a *arriving) checkHistory(m *Machine, out *Output) {
	if a.checked {
		return
	}
	var request HistoryCheck
	if m.cfg.SurveyWait != 0 && m.mending == nil && !m.unfit() && m.answersSurveys(a.from) {
		request.Entry, request.Sum = m.chat.StretchAt(uint64(m.applied))
	}
	if a.checked = request.Entry == 0; !a.checked {
		out.Sends = append(out.Sends, PeerMessage{From: m.cfg.Raft.ID, To: a.from, History: &request})
	}
}

// hearHistoryCheck takes a request or a response.
func (m *Machine) hearHistoryCheck(from raft.ID, check HistoryCheck, out *Output) {
	if m.unfit() {
		return
	}
	if !check.Response {
		if check.Entry <= uint64(m.applied) {
			check.Response = true
			check.Missing = m.chat.LacksStretch(check.Entry, check.Sum)
			out.Sends = append(out.Sends, PeerMessage{From: m.cfg.Raft.ID, To: from, History: &check})
		}
		return
	}
	a := m.courier.arriving
	entry, sum := m.chat.StretchAt(uint64(m.applied))
	switch {
	case a == nil || a.from != from || check.Entry != entry || check.Sum != sum:
	case check.Missing:
		m.stop("raft: entry %d is committed here, but missing from the snapshot of %v", entry, from)
	default:
		a.checked = true
		m.courier.stage(out)
	}
}
