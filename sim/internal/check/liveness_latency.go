package check

import (
	"time"

	"parley/core/raft"
	"parley/sim/internal/timing"
	"parley/sim/internal/view"
)

// ackLatency is the checkers' own measurement of how slow a leader's followers have been in its term. A leader with adaptive
// timeouts may wait longer only in proportion to it. Times are on the leader's clock.
type ackLatency struct {
	first      raft.Index
	appendedAt []time.Duration // by entry, from first on
	slowest    time.Duration
}

// appended notes the end of the leader's log.
func (a *ackLatency) appended(last raft.Index, now time.Duration) {
	for a.first+raft.Index(len(a.appendedAt)) <= last {
		a.appendedAt = append(a.appendedAt, now)
	}
}

// acknowledged notes that a follower has saved an entry. Entries of earlier terms count from the start of this term.
func (a *ackLatency) acknowledged(entry raft.Index, now time.Duration) {
	if i := int(max(entry, a.first) - a.first); i < len(a.appendedAt) {
		a.slowest = max(a.slowest, now-a.appendedAt[i])
	}
}

// slowestAck is the longest time that a leader with adaptive timeouts has waited for an acknowledgement. It is 0 for other servers.
func (k *Checks) slowestAck(s *view.Server) time.Duration {
	if !s.Adaptive || s.Leads() == 0 {
		return 0
	}
	return min(k.facts[s.ID].leading.latency.slowest, timing.LongestSaveWait)
}

// transferWait is how long a leader may wait for its successor to catch up, and then again for the successor's campaign.
func (k *Checks) transferWait(s *view.Server) time.Duration {
	return max(timing.ElectionBase, 2*k.slowestAck(s))
}

// isOvertaken reports whether another voter has acknowledged an entry that the leader has not saved.
func (k *Checks) isOvertaken(s *view.Server) bool {
	for id, a := range k.facts[s.ID].leading.answers {
		if a.saved > s.Status.Raft.Saved && s.InForce().Votes(raft.ID(id)) {
			return true
		}
	}
	return false
}
