package raft

// A leader that is resumed from a VM snapshot with its memory does not restart, so it skips the survey that protects a
// restarted server (package logsurvey). It still leads its old term, and could commit new entries with a lagging
// follower at indexes that it has already used.
//
// A term has one leader, whose log only grows. An acknowledgement beyond the end of that log therefore proves that the
// leader has forgotten entries. The leader steps down and asks that follower to campaign. Both actions are always safe,
// because the follower still needs a majority of the votes.
//
// This only helps if the proof arrives before the leader has committed anything else or lost its quorum.

// yieldIfForgotten steps down if a response proves that this leader has forgotten entries, and reports whether it did.
func (m *Machine) yieldIfForgotten(msg *Message, out *Output) bool {
	if m.role != Leader || msg.Term != m.hard.Term {
		return false
	}
	if msg.Reject || msg.Index <= m.log.last.Index || m.peer(msg.From) == nil {
		return false
	}
	m.send(out, Message{Kind: TimeoutNow, To: msg.From, Term: m.hard.Term})
	m.follow(m.hard.Term, 0, out)
	return true
}
