package watch

import (
	"parley/core/feed"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
)

// This file handles feeds after a restore or rollback.
//
// A cluster that has lost part of its log assigns the numbers of the lost events to new events. A reader that resumed
// at its old cursor would silently skip those new events, so a cursor is valid only in the history that it came from.
//
// A restored cluster has a new epoch and rejects a feed from another epoch. With Config.FollowRestore, the feed moves
// to the new epoch if that supersedes its own. It discards its cursor and acknowledgements and restarts at the cursor
// that the new cluster has stored for the device. Late acknowledgements for the old epoch are dropped, because they
// would acknowledge events that the reader has never seen. Servers of a superseded epoch are skipped.
//
// A cluster whose disks were all rolled back keeps its epoch, but rejects anchors that are not in its log
// (core/replica/rollback.go). Each feed has its own anchor, because the reader stores its cursor separately from the
// outbox and either may be newer. If the anchor is rejected, a feed that already has a cursor ends, which tells the
// reader that its stored events may no longer match. A feed without a cursor has nothing to invalidate and can try
// again.

// Pos returns the highest log position that the device has seen.
func (m *Machine) Pos() replica.Pos { return m.pos }

// HistorySwitches returns how often the device has followed a restore or rollback of the cluster, counting only the switches
// that its outbox has saved.
func (m *Machine) HistorySwitches() uint64 { return m.historySwitches }

// LastAnchor returns the most recent log position and checksum (anchor) that any event feed has received. It is used for a
// reader that resumes with a cursor but no anchor.
func (m *Machine) LastAnchor() session.Anchor { return m.lastFeedAnchor }

// AfterRollback returns the log position and checksum (anchor) that event feeds should remember once the device has
// followed a rollback. An anchor without a checksum could be mistaken for one from the new history, so it is replaced
// by one that matches no log.
func AfterRollback(lastFed session.Anchor) session.Anchor {
	if lastFed.Check == 0 {
		return session.Anchor{Index: 1 << 62}
	}
	return lastFed
}

// Outdated reports whether the device's epoch has superseded the given one.
func (m *Machine) Outdated(epoch uint64) bool {
	return epoch != 0 && m.pos.Epoch != 0 && epoch != m.pos.Epoch && !m.cfg.Session().Supersedes(epoch, m.pos.Epoch)
}

func replicaPos(p session.Pos) replica.Pos {
	return replica.Pos{Epoch: p.Epoch, Index: raft.Index(p.Index)}
}

// advancePos raises the highest log position that the device has seen. With Config.FollowRestore, the device moves to a
// new epoch only when its outbox does.
func (m *Machine) advancePos(p replica.Pos) {
	switch {
	case p.Epoch == m.pos.Epoch:
		m.pos.Index = max(m.pos.Index, p.Index)
	case p.Epoch > m.pos.Epoch && (m.pos.Epoch == 0 || !m.cfg.FollowRestore):
		m.pos = p
		m.lastFeedAnchor = session.Anchor{}
	}
}

// handleOutboxSaved moves the device and its event feeds to the cluster's new history if the saved outbox has followed
// a restore or rollback.
func (m *Machine) handleOutboxSaved(in Saved, out *Output) {
	out.SwitchedHistory = in.Crossings > m.historySwitches || (m.cfg.FollowRestore && m.pos.Epoch != 0 && in.Pos.Epoch > m.pos.Epoch)
	switch {
	case !out.SwitchedHistory:
		return
	case in.Pos.Epoch == m.pos.Epoch:
		m.lastFeedAnchor = AfterRollback(m.lastFeedAnchor)
	default:
		m.lastFeedAnchor = session.Anchor{}
	}
	m.pos = replicaPos(in.Pos)
	m.historySwitches = in.Crossings
	for _, f := range m.feeds {
		if f.pos.Epoch != 0 && m.cfg.Session().Supersedes(m.pos.Epoch, f.pos.Epoch) {
			m.restartInEpoch(f, m.pos, out)
		}
	}
}

// handleOtherEpoch handles a server at pos that has rejected the feed because of its epoch. The feed follows the
// server's epoch if that supersedes its own, and otherwise skips the server.
func (m *Machine) handleOtherEpoch(f *feedState, pos replica.Pos, out *Output) {
	if !m.cfg.Session().Supersedes(pos.Epoch, f.pos.Epoch) {
		out.PassOver = true
		m.tryNextServer(f, "older epoch", out)
		return
	}
	out.Read = true
	m.restartInEpoch(f, pos, out)
}

// restartInEpoch discards a feed's cursor and acknowledgements, and restarts the feed in the epoch of pos.
func (m *Machine) restartInEpoch(f *feedState, pos replica.Pos, out *Output) {
	f.pos = pos
	f.followedRestore = true
	f.wasGranted = false
	f.from.Cursor = true
	f.reader = feed.Reader{}
	f.skips = feed.Skips{}
	f.ackedThrough = 0
	f.marks = nil
	m.setAnchor(f, session.Anchor{})
	m.tryNextServer(f, "restored", out)
}

// handleRollback handles a server's report that the feed's position or anchor is not in the cluster's log. A feed that
// has a cursor ends, because the numbers of its events have been reassigned to other events.
func (m *Machine) handleRollback(f *feedState, c *replica.Closing, out *Output) {
	pos := m.cfg.Session().FeedPos()
	// Any position beyond the session's came from feeds, and may have been rolled back.
	m.pos.Index = min(m.pos.Index, raft.Index(pos.Index))
	out.Read = true
	if m.cfg.FollowRestore && f.isAwaitingCursor() {
		f.pos = m.pos
		m.tryNextServer(f, "went back", out)
		return
	}
	m.end(f, c, out)
}

// anchorForAttach returns the log position and checksum that an event feed sends when it subscribes, so that the server
// can detect a rollback.
func (m *Machine) anchorForAttach(f *feedState) session.Anchor {
	pos, ofSession := m.cfg.Session().Shown()
	switch {
	case f.anchor.Index != 0:
		return f.anchor
	case f.pos.Epoch != m.pos.Epoch:
		return session.Anchor{}
	case f.reader.Cursor > 0 && m.lastFeedAnchor.Index != 0:
		return m.lastFeedAnchor
	case pos.Epoch != f.pos.Epoch:
		return session.Anchor{}
	}
	return ofSession
}

// advanceAnchor records a newer log position and checksum for the feed, taken from a granted subscription or an event.
func (m *Machine) advanceAnchor(f *feedState, pos replica.Pos, check uint64) {
	if uint64(pos.Index) > f.anchor.Index && (check != 0 || f.anchor.Check == 0) {
		m.setAnchor(f, session.Anchor{Index: uint64(pos.Index), Check: check})
	}
}

func (m *Machine) setAnchor(f *feedState, a session.Anchor) {
	f.anchor = a
	if f.pos.Epoch == m.pos.Epoch {
		m.lastFeedAnchor = a
	}
}
