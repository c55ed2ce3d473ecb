package replica

import (
	"time"

	"parley/core/raft"
)

// Overtime extends request timeouts while the cluster is slow but working.
//
// If a commit or a read index takes longer than a fixed timeout, every request fails just before it would have
// succeeded, and the retries add more load. A long fixed timeout would instead keep callers waiting at an isolated
// server when they should try another one.
//
// The replica therefore extends a timeout only while there is evidence of progress. Reads wait as long as recent read
// indexes suggest, counted from the request's arrival or from the last contact with a majority if that was earlier. A
// forwarded command gets one extension, which ends when the replica has applied the entries that it had when the usual
// timeout expired, or when it appears to be isolated.
//
// Waiting longer does not weaken any guarantee. A read still needs its read index, and a command that times out is
// reported as Unknown. The one read that starts a lease does not get a longer lease (see readUntil).

// maxTimeoutExtension limits how much longer a request may wait in a slow cluster. It is long enough for a commit that
// is queued behind several five-second disk writes.
const maxTimeoutExtension = 30 * time.Second

// timeoutExtension extends the wait for a command that was forwarded to the leader. When the usual timeout expires, the
// command is probably in the log, so the replica waits until it has applied the entries that it has at that moment.
type timeoutExtension struct {
	// waitForIndex is the last log index when the usual timeout expired, or 0 until then.
	waitForIndex raft.Index
}

// deadline returns the request's new deadline. It extends the current one at most once.
func (o *timeoutExtension) deadline(m *Machine, until time.Duration) time.Duration {
	if o.waitForIndex == 0 && m.now >= until {
		o.waitForIndex = m.raft.Status().Last.Index
		until += maxTimeoutExtension
	}
	isCutOff := m.role.Leader == 0 && m.now >= m.contact+m.raft.ReadTimeout()
	if o.waitForIndex != 0 && (m.applied >= o.waitForIndex || isCutOff) {
		return m.now
	}
	return until
}

// forwardTimeout returns the timeout of a forwarded command, before any extension. The command takes the same network
// path as a read index, so the timeout is at least as long as that of a read.
func (m *Machine) forwardTimeout() time.Duration { return max(operationTimeout, m.raft.ReadTimeout()) }

// readUntil returns when a request for a read index times out. The push notifier uses its read index to start a leader
// lease, which must not be extended, so that request waits only until the lease would expire.
func (m *Machine) readUntil(p *pendingRead) time.Duration {
	if p.forNotifier {
		return p.until + m.cfg.HoldCalls
	}
	if m.raft.ReadTimeout() <= m.cfg.HoldCalls {
		return p.until
	}
	arrived := p.until - m.cfg.HoldCalls
	return max(p.until, min(arrived, m.contact)+m.raft.ReadTimeout())
}
