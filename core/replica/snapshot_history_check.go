package replica

import "parley/core/raft"

// The history check keeps a snapshot from overwriting the only copy of committed data.
//
// If the other servers lost commits in a disk rollback while this replica was away, its rows may be the only remaining
// copy. Raft normally detects the conflict when it compares logs, but it cannot once the sender has compacted its log,
// and installing the sender's snapshot would replace all rows.
//
// Before it stages a snapshot, the replica therefore sends the position and checksum of its latest stretch (see
// core/chat/log_summary.go). The sender responds once it has applied that position. If the sender's history differs
// there, the replica stops and keeps its data for the operator. Applied entries are committed, so the histories cannot
// differ unless commits were lost, and the check never stops a replica in a healthy cluster.
//
// The check is skipped if the replica has no stretch, if it is being repaired, or if the sender's version cannot
// respond. It also passes if the sender has already dropped stretches that old.

// HistoryCheck asks whether a peer's history includes an applied entry, or responds to that request.
type HistoryCheck struct {
	Entry    uint64
	Sum      uint64 // the checksum of the log summary (stretch) for Entry
	Response bool
	// Missing is set in a response if the peer's history has a different entry at that position.
	Missing bool
}

// checkHistory asks the sender of the incoming snapshot to confirm this replica's history, unless there is nothing to
// compare. The request is repeated with each chunk until the response arrives.
func (a *arriving) checkHistory(m *Machine, out *Output) {
	if a.checked {
		return
	}
	var request HistoryCheck
	if m.cfg.SurveyWait != 0 && m.mending == nil && !m.unfit() {
		request.Entry, request.Sum = m.chat.LogSummaryAt(uint64(m.applied))
	}
	if a.checked = request.Entry == 0; !a.checked {
		out.Sends = append(out.Sends, PeerMessage{From: m.cfg.Raft.ID, To: a.from, History: &request})
	}
}

// hearHistoryCheck handles a peer's HistoryCheck request or response.
func (m *Machine) hearHistoryCheck(from raft.ID, check HistoryCheck, out *Output) {
	if m.unfit() {
		return
	}
	if !check.Response {
		if check.Entry <= uint64(m.applied) {
			check.Response = true
			check.Missing = m.chat.LogSummaryExcludes(check.Entry, check.Sum)
			out.Sends = append(out.Sends, PeerMessage{From: m.cfg.Raft.ID, To: from, History: &check})
		}
		return
	}
	a := m.courier.arriving
	entry, sum := m.chat.LogSummaryAt(uint64(m.applied))
	switch {
	case a == nil || a.from != from || check.Entry != entry || check.Sum != sum:
	case check.Missing:
		m.stop("raft: entry %d is committed here, but missing from the snapshot of %v", entry, from)
	default:
		a.checked = true
		m.courier.stage(out)
	}
}
