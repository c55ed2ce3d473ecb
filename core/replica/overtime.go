package replica

import (
	"time"

	"parley/core/raft"
)

// With raft.Config.Adaptive, a request outlasts its usual timeout if the cluster is working but slow. On a server that is cut off it
// times out as usual, so that its caller can try another server.

// longestOvertime covers a commit behind several saves of five seconds each.
const longestOvertime = 30 * time.Second

// overtime extends the wait for a command that was forwarded to the leader. When the usual timeout expires, the command is
// probably in the log, so the replica waits until it has applied the entries that it has at that moment.
type overtime struct {
	last raft.Index // of those entries; 0: the usual timeout has not expired
}

// deadline returns the request's new deadline. It extends the current one at most once.
func (o *overtime) deadline(m *Machine, until time.Duration) time.Duration {
	if m.cfg.Raft.Adaptive && o.last == 0 && m.now >= until {
		o.last = m.raft.Status().Last.Index
		until += longestOvertime
	}
	isCutOff := m.role.Leader == 0 && m.now >= m.contact+m.raft.ReadWait()
	if o.last != 0 && (m.applied >= o.last || isCutOff) {
		return m.now
	}
	return until
}

// forwardWait is the timeout of a forwarded command, before any overtime. The command takes the same path as a read index.
func (m *Machine) forwardWait() time.Duration { return max(operateWithin, m.raft.ReadWait()) }

// readUntil is when a read is given up. The notifier's read starts a lease, which must not grow, so that read
// waits until the lease would be over.
func (m *Machine) readUntil(p *pendingRead) time.Duration {
	if p.forNotifier && m.cfg.Raft.Adaptive {
		return p.until + m.cfg.HoldCalls
	}
	if m.raft.ReadWait() <= m.cfg.HoldCalls {
		return p.until
	}
	arrived := p.until - m.cfg.HoldCalls
	return max(p.until, min(arrived, m.contact)+m.raft.ReadWait())
}

// timeChange starts a read whose only purpose is to measure the path that a forwarded membership change takes.
func (m *Machine) timeChange(out *Output) {
	if m.cfg.Raft.Adaptive && !m.leads() {
		m.reads.lastID++
		m.stepRaft(m.now, raft.Read{ID: m.reads.lastID}, out)
	}
}

// changeUntil is when the oldest membership change is given up. The response takes up to twice as long as a read index.
func (m *Machine) changeUntil() time.Duration {
	return m.readUntil(&pendingRead{until: m.changes.asked[0].until})
}

// isProposed reports whether this leader's log has an unapplied operator command with the number seq. More copies would have no
// effect, and on slow disks they would reach maxOperatorEntries and block the next command.
func (m *Machine) isProposed(seq uint64) bool {
	return m.cfg.Raft.Adaptive && len(m.operatorEntries) > 0 && m.operatorSeq == seq
}
