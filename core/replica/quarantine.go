package replica

import (
	"time"

	"parley/core/raft"
)

// A replica whose rows are wrong, or cannot be read, takes itself out: it answers no reads, feeds nobody and
// does not lead, unless nobody else has all that is committed in its log (core/raft/unfit.go). Its log, term and
// vote are intact, so it goes on storing and voting. It has its store remember that the rows are condemned, and
// asks the leader for a snapshot, which replaces them. Then the leader has all of them compare.
//
// What it has applied stands still, and nothing of its log goes until a snapshot comes: the entries may be all that is
// left of what they led to. If none does, because the leader has no room to make one, say, the log grows up to the size
// that others may also come to, and then it takes no more entries, as if its disk were full.
type quarantine struct {
	why   string // empty: there is none
	askAt time.Duration
	laden bool // the log is as long as it may get
}

// Joining is the quarantine of a new member until its first snapshot.
const Joining = "it is new and is copying the data from the other servers"

// askSnapshotEvery is how often a leader is asked that has not sent anything.
const askSnapshotEvery = time.Second

// unfit says that the state here is of no use.
func (m *Machine) unfit() bool { return m.quarantined.why != "" }

// quarantine begins when rows are found to be wrong, as of an index.
func (m *Machine) quarantine(now time.Duration, at raft.Index, why string, out *Output) {
	if m.alone() {
		m.stop("corrupt state at entry %d: %s; there is no other server to fetch it from", at, why)
		return
	}
	m.quarantined = quarantine{why: why, askAt: now}
	out.Notes = append(out.Notes, Note{Kind: Quarantined, Index: at, Name: why})
	s := &m.store
	s.cold, s.sealed, s.dirty, s.bytes, s.queued, s.condemn, s.release = nil, nil, false, 0, 0, true, false
	m.comparing.forget(m.cfg.Raft.ID)
	m.courier.spoil()
	m.feeds.closeAll(m, Resume, out)
	m.stepRaft(now, raft.Unfit{}, out)
	m.turnAway(out)
}

// bearLog looks at how long the log has become.
func (m *Machine) bearLog(now time.Duration, out *Output) {
	if q := &m.quarantined; m.unfit() && !q.laden && m.raft.Bytes() >= m.cfg.LogGrowth*m.cfg.KeepLog {
		q.laden = true
	}
	m.tellRoom(now, out)
}

// turnAway sends whoever waits for this state to be read elsewhere. Who waits for a command in the log is
// answered from the snapshot, or asks another replica meanwhile.
func (m *Machine) turnAway(out *Output) {
	pending, fetches := m.reads.pending, m.fetches.out
	m.reads.pending, m.fetches.out = nil, nil
	for i := range pending {
		m.giveUp(&pending[i], out)
	}
	for i := range fetches {
		f := &fetches[i]
		m.turns.loads(f.place, -f.loading)
		m.done(f)
		if f.call != nil {
			m.redirect(f.call, out)
		}
	}
	m.turns.turnAwayLines(m, out)
}

// text is for people.
func (q *quarantine) text() string {
	if q.laden {
		return q.why + "; its log has reached its limit, so it is waiting for a snapshot"
	}
	return q.why
}

// refill asks the leader for a snapshot.
func (m *Machine) refill(now time.Duration, out *Output) {
	q := &m.quarantined
	if !m.unfit() || m.role.Leader == 0 || m.leads() || now < q.askAt {
		return
	}
	q.askAt = now + askSnapshotEvery
	if m.courier.complete == nil && !m.room.full {
		refill := &Refill{At: m.applied}
		if q.why == Joining {
			refill.At = 1
		}
		out.Sends = append(out.Sends, PeerMessage{From: m.cfg.Raft.ID, To: m.role.Leader, Refill: refill})
	}
}

// refilled ends the quarantine.
func (m *Machine) refilled(now time.Duration, at raft.Index, out *Output) {
	if !m.unfit() || m.quarantined.why == Joining {
		m.quarantined = quarantine{}
		return
	}
	_, written := m.raft.Stored()
	m.aside.setAside(now, max(at, written))
	m.quarantined = quarantine{}
	out.Notes = append(out.Notes, Note{Kind: Refilled, Index: at})
}

func (m *Machine) refillDeadline() time.Duration {
	if !m.unfit() || m.role.Leader == 0 || m.leads() {
		return never
	}
	return m.quarantined.askAt
}

// refillAsked begins to send a snapshot to a replica that is of no use without. One older than what it has
// applied would not help: it asks again. Who waits for entries asks also those that do not lead.
func (m *Machine) refillAsked(from raft.ID, r *Refill) {
	if r.Done {
		m.comparing.asked = m.leads()
		return
	}
	if m.unfit() || m.store.durable < r.At {
		return
	}
	for i := range m.courier.spools {
		if s := &m.courier.spools[i]; s.snap.Mark.Index < r.At {
			s.refused = true
		}
	}
	m.courier.want([]raft.ID{from})
}
