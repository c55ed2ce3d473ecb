package replica

import (
	"time"

	"parley/core/raft"
	"parley/core/row"
)

// This file decides when the copy of a store that was made before a repair can be deleted.
//
// A repair replaces local data with data from peers. The peers may be corrupt too, so the old store could be the only
// copy of some messages. A store therefore sets a copy of itself aside before it is repaired (see Store).
//
// The replica releases that copy when its log is complete, its rows are no longer condemned, and a digest comparison
// (digests.go) has shown that a majority of the voters hold the same rows as this replica. The comparison must be at or
// after the last index of the log that was set aside. Until then, the replica periodically asks the leader for one.
//
// At that point the copy contains nothing of value. Every committed entry of the old log is reflected in rows that a
// majority holds, and any entry that has been overwritten since was never committed.

// aside describes the copy of the store that was set aside before a repair.
type aside struct {
	kept          bool
	maxLogIndex   raft.Index    // an upper bound on the last index of the copy's log
	nextRequestAt time.Duration // when to ask the leader for the next digest comparison
}

// comparisonRequestInterval is the time between requests for a digest comparison. It is long because a server may be
// down for a long time, and each comparison adds an entry to the log.
const comparisonRequestInterval = 30 * time.Second

// setAside records that the store has kept a copy of itself, whose log ends at or before upTo.
func (a *aside) setAside(now time.Duration, upTo raft.Index) {
	*a = aside{kept: true, maxLogIndex: max(a.maxLogIndex, upTo), nextRequestAt: now}
}

// isKept reports whether the store still has a copy from before a repair.
func (a *aside) isKept() bool { return a.kept }

// isRepaired reports whether a repair of the store is complete, but the backup copy made before the repair has not been
// released yet.
func (a *aside) isRepaired(m *Machine) bool { return a.kept && !m.unfit() && m.scrubbing.rotten == 0 }

// awaitsComparison reports whether any data is being kept until the replicas have compared digests of their rows. That
// data is either the copy of the store made before a repair, or attachments that appear unused according to an
// unverified snapshot.
func (a *aside) awaitsComparison(m *Machine) bool {
	return a.isRepaired(m) || (m.comparing.copy && !m.unfit() && m.files.HasOrphans())
}

// releaseIfSafe lets the store delete the pre-repair copy once a digest comparison shows that this is safe. Until then,
// it periodically requests a comparison.
func (a *aside) releaseIfSafe(m *Machine, now time.Duration, out *Output) {
	if !a.awaitsComparison(m) {
		return
	}
	for i := range m.comparing.list {
		if d := &m.comparing.list[i]; a.isRepaired(m) && d.Index >= a.maxLogIndex && m.matchesMajority(d) {
			*a = aside{}
			m.store.release = true
			return
		}
	}
	switch {
	case now < a.nextRequestAt:
	case m.leads():
		m.comparing.asked = true
		a.nextRequestAt = now + comparisonRequestInterval
	case m.role.Leader != 0:
		out.Sends = append(out.Sends,
			PeerMessage{From: m.cfg.Raft.ID, To: m.role.Leader, Refill: &Refill{At: m.store.durable, Done: true}})
		a.nextRequestAt = now + comparisonRequestInterval
	}
}

func (a *aside) deadline(m *Machine) time.Duration {
	if !a.awaitsComparison(m) || m.role.Leader == 0 {
		return never
	}
	return a.nextRequestAt
}

// matchesMajority reports whether this replica's digest is known to be correct and a majority of the voters share it.
func (m *Machine) matchesMajority(all *Digests) bool {
	d, n := m.ofVoters(all)
	a := d.agree(n)
	return a.known && a.proven && all.voterHas(m.cfg.Raft.ID, a.right) && 2*d.countMatching(a.right) > n
}

func (d *Digests) countMatching(digest row.Digest) (n int) {
	for _, v := range d.Of {
		if v.Digest == digest {
			n++
		}
	}
	return n
}

func (d *Digests) voterHas(id raft.ID, digest row.Digest) bool {
	for _, v := range d.Of {
		if v.Voter == id {
			return v.Digest == digest
		}
	}
	return false
}
