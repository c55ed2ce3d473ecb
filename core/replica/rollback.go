package replica

import (
	"encoding/binary"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/session"
)

// This file detects that the whole cluster was rolled back.
//
// If every server is reverted to an older copy of its disk, the cluster is consistent and keeps its epoch, but it
// reuses the log positions, message numbers and event numbers of the lost entries. No server can notice this. A device
// that has seen the lost entries would skip new events and refer to the wrong messages.
//
// Devices therefore keep the evidence. Responses include a check, which is a short checksum of the log up to their
// position. A device sends its newest position and check, called its anchor, with each request. The replica compares
// the check with the entry's hash chain or, if the entry is compacted, with its log summary (core/chat/log_summary.go).
// It rejects a mismatch with E_OTHER_HISTORY, and the device recovers as described in core/session/epoch.go.
//
// A replica that is merely lagging must not report a rollback. It therefore treats a checksum as a mismatch only at a
// position that it has applied. An anchor beyond that position counts as lost only after the replica has applied a read
// index that was obtained after the request arrived, because that index covers everything the device can have seen.
//
// Detection is best effort: the checksums have 20 bits, and an anchor that is too old to verify is accepted. A device
// can also lie, so a rejection changes no state and only notifies the operator.

// logChecksum is the unpacked form of the checksum that a client keeps with its log position to detect a cluster-wide
// rollback. Its three fields pack into 52 bits, so JavaScript can represent the value exactly. The last two fields are
// used when the entry has been compacted.
type logChecksum struct {
	entry   uint64 // derived from the entry's hash chain, or 0 if unknown
	summary uint64 // the checksum of a log summary, or 0 if unknown
	// summaryOffset is the distance from the last entry of that log summary to the position that is being checked.
	summaryOffset uint64
}

const (
	sumBits          = 20
	sumMask          = 1<<sumBits - 1
	maxSummaryOffset = 1<<12 - 1
)

func (c logChecksum) pack() uint64 {
	return c.summaryOffset<<(2*sumBits) | c.summary<<sumBits | c.entry
}

func unpackLogChecksum(n uint64) logChecksum {
	return logChecksum{n & sumMask, n >> sumBits & sumMask, n >> (2 * sumBits)}
}

// shortChainChecksum shortens a log entry's hash chain value to a 20-bit checksum. It never returns 0, which means
// unknown.
func shortChainChecksum(chain raft.Chain) uint64 {
	return max(1, binary.BigEndian.Uint64(chain[:])&sumMask)
}

// checkAt returns the packed checksum of the log up to an applied entry, or 0 if there is none. It also returns 0 after
// a long period without messages, so that clients keep the position and checksum that they already have.
func (m *Machine) checkAt(i raft.Index) uint64 {
	if i == 0 || i > m.applied || m.unfit() {
		return 0
	}
	var c logChecksum
	if entry, sum := m.chat.LogSummary().At(uint64(i)); entry != 0 {
		c.summary = sum
		c.summaryOffset = uint64(i) - entry
	}
	if mark, ok := m.entryMarkAt(i); ok {
		c.entry = shortChainChecksum(mark.Chain)
	}
	if c.summaryOffset > maxSummaryOffset {
		return 0
	}
	return c.pack()
}

// entryMarkAt returns the index, term and hash of the log entry at an index, if they are known. Calls are served from
// an installed snapshot's state just before Raft discards its old log. That log may end with entries that were never
// committed, so entryMarkAt returns false during that window.
func (m *Machine) entryMarkAt(i raft.Index) (raft.Mark, bool) {
	if m.store.install != nil && !m.store.out {
		return raft.Mark{}, false
	}
	return m.raft.Mark(i)
}

// passed records the entry that is being applied in the chat's log summaries. date is the date of the client's call, or
// 0.
func (m *Machine) passed(e *raft.Entry, date int64) {
	m.chat.LogSummary().Record(chat.Stamp{Index: uint64(e.Index), Time: int64(e.Time), Date: date}, uint64(e.Term),
		shortChainChecksum(e.Chain))
}

// anchorVerdict is the result of comparing a client's last known log position and checksum (its anchor) with this
// replica's log.
type anchorVerdict uint8

const (
	anchorHolds anchorVerdict = iota // the anchor matches, or can't be disproved
	// anchorAhead means that the client has seen a log position beyond the applied index. This replica may just be
	// lagging, unless it has applied a later read index.
	anchorAhead
	anchorLost
)

// judge compares a client's last known log position and checksum (its anchor) with this replica's log and log
// summaries, to detect a rollback.
func (m *Machine) judge(a session.Anchor) anchorVerdict {
	index := raft.Index(a.Index)
	c := unpackLogChecksum(a.Check)
	if index == 0 || m.unfit() {
		return anchorHolds
	}
	mark, inLog := m.entryMarkAt(index)
	switch {
	case inLog && c.entry == shortChainChecksum(mark.Chain):
		return anchorHolds
	case index > m.applied:
		return anchorAhead
	case inLog && c.entry != 0:
		return anchorLost
	case m.summaryMayReach(a.Index-c.summaryOffset, c.summary):
		return anchorHolds
	}
	if c.summary != 0 && m.chat.LogSummary().Excludes(a.Index-c.summaryOffset, c.summary) {
		return anchorLost
	}
	return anchorHolds
}

// summaryMayReach reports whether this replica's log summary may only lag behind the one from which a checksum came. A
// query's response can have an older position than the state of its server, whose log summary has grown since.
func (m *Machine) summaryMayReach(index, sum uint64) bool {
	applied, isKnown := m.entryMarkAt(m.applied)
	return isKnown && m.chat.LogSummary().MayReach(index, sum, uint64(applied.Term))
}

// ahead reports whether a client has seen a log position beyond this replica's applied index. It returns false for a
// client that sends no log checksum (anchor).
func (m *Machine) ahead(a session.Anchor, pos Pos) bool {
	return a.Index != 0 && max(raft.Index(a.Index), pos.Index) > m.applied
}

// sawLostEntries reports whether a device has seen entries that the cluster no longer has. current means that this
// replica has applied a read index that was granted after the device's request arrived.
func (m *Machine) sawLostEntries(a session.Anchor, pos Pos, current bool) bool {
	return m.judge(a) == anchorLost || (current && m.ahead(a, pos))
}

// refuseLost rejects a call if its device has seen entries that were rolled back, and reports whether it did.
func (m *Machine) refuseLost(c *Call, current bool, out *Output) bool {
	if !m.sawLostEntries(c.Anchor, c.Pos, current) {
		return false
	}
	m.logRollback(c.Device, c.Token, out)
	m.refuse(c, string(WrongEpoch), out)
	return true
}

// declineLost rejects a feed if its device has seen entries that were rolled back, and reports whether it did.
func (m *Machine) declineLost(in Attach, current bool, out *Output) bool {
	if !m.sawLostEntries(in.Anchor, in.Pos, current) {
		return false
	}
	m.logRollback(in.Device, in.Token, out)
	out.Closings = append(out.Closings,
		Closing{Conn: in.Conn, Sub: in.Sub, Why: OtherHistory, Pos: m.pos(m.applied), WentBack: true})
	return true
}

// confirmAttach requests a read index if a client that wants to open an event feed has seen a later log position than
// this replica. That shows whether the client is ahead of the whole cluster, which means a rollback.
func (m *Machine) confirmAttach(now time.Duration, in Attach) {
	if m.ahead(in.Anchor, in.Pos) && len(m.reads.pending) < m.cfg.Limits.WaitingAttaches {
		m.askRead(now, pendingRead{attach: &in})
	}
}

// attachConfirmed is called once the read index for a waiting event feed has been applied. It rejects the feed if its
// client has still seen entries that this replica lacks.
func (m *Machine) attachConfirmed(in Attach, out *Output) {
	f := &m.feeds
	if i := slices.IndexFunc(f.waiting, func(w attaching) bool { return w.in == in }); i >= 0 &&
		m.declineLost(in, true, out) {
		f.waiting = slices.Delete(f.waiting, i, i+1)
	}
}

// logRollback logs whose device has seen a different history. It ignores unauthenticated devices.
func (m *Machine) logRollback(dev session.DeviceID, token session.Token, out *Output) {
	if m.sessions.Authenticate(dev, token) != session.Known {
		return
	}
	uid, _, _ := m.chat.DeviceState(chat.DeviceID(dev))
	name, _ := m.chat.Name(uid)
	out.Notes = append(out.Notes, Note{Kind: RollbackReported, Name: name, Index: m.applied})
}

// The history check keeps a snapshot from overwriting the only copy of committed data.
//
// If the other servers lost commits in a disk rollback while this replica was away, its rows may be the only remaining
// copy. Raft normally detects the conflict when it compares logs, but it cannot once the sender has compacted its log,
// and installing the sender's snapshot would replace all rows.
//
// Before it stages a snapshot, the replica therefore sends the position and checksum of its latest log summary (see
// core/chat/log_summary.go). The sender responds once it has applied that position. If the sender's history differs
// there, the replica stops and keeps its data for the operator. Applied entries are committed, so the histories cannot
// differ unless commits were lost, and the check never stops a replica in a healthy cluster.
//
// The check is skipped if the replica has no log summary, if it is being repaired, or if the sender's version cannot
// respond. It also passes if the sender has already dropped log summaries that old.

// HistoryCheck asks whether a peer's history includes an applied entry, or responds to that request.
type HistoryCheck struct {
	Entry    uint64
	Sum      uint64 // the checksum of the log summary for Entry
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
		request.Entry, request.Sum = m.chat.LogSummary().At(uint64(m.applied))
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
			check.Missing = m.chat.LogSummary().Excludes(check.Entry, check.Sum)
			out.Sends = append(out.Sends, PeerMessage{From: m.cfg.Raft.ID, To: from, History: &check})
		}
		return
	}
	a := m.courier.arriving
	entry, sum := m.chat.LogSummary().At(uint64(m.applied))
	switch {
	case a == nil || a.from != from || check.Entry != entry || check.Sum != sum:
	case check.Missing:
		m.stop("raft: entry %d is committed here, but missing from the snapshot of %v", entry, from)
	default:
		a.checked = true
		m.courier.stage(out)
	}
}
