package replica

import (
	"fmt"
	"time"

	"parley/core/raft"
	"parley/core/session"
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
func (m *Machine) forwardTimeout() time.Duration { return max(minForwardTimeout, m.raft.ReadTimeout()) }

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

// The following code limits how long an isolated replica serves stale reads.
//
// A stale read needs no quorum, which lets users read their messages during an outage. But an isolated replica never
// learns that an account was suspended or that the replica itself was replaced, so it could grant revoked access
// forever.
//
// The replica therefore records its last contact with a majority and rejects stale reads once that is longer ago than
// Config.StaleFor. Contact means a message from the current leader or, on the leader, a follower's response. The shell
// carries the elapsed time across restarts in Config.CutOff, so a restart does not reset the limit.
//
// A single message is weaker evidence than a quorum, but a leader without a quorum steps down within seconds, which is
// negligible compared with the default limit of ten days. Other reads do not depend on this limit, because they need a
// read index. Feeds close soon after the leader is lost (see feedsEndAt).

// DefaultStaleFor is how long stale reads are served without a majority. It covers an outage that starts just before a
// week's holiday.
const DefaultStaleFor = 10 * 24 * time.Hour

// noteContact updates the time of the last contact with a majority after Raft has processed msg. Merely knowing a
// leader is not enough, because a process that was paused still knows one. On the leader, a single response counts as a
// majority, because a leader without a majority steps down within seconds.
func (m *Machine) noteContact(now time.Duration, msg *raft.Message) {
	answered := m.leads() && msg.Kind == raft.AppendReply
	// A follower that has no disk space for entries becomes stale even though it hears from the leader.
	led := msg.From == m.role.Leader && !m.raft.Starved()
	if msg.Term == m.role.Term && (answered || led) {
		m.contact = now
	}
}

// TimeWithoutQuorum returns how long this replica has been out of contact with a majority, including Config.CutOff from before the
// restart.
func (m *Machine) TimeWithoutQuorum(now time.Duration) time.Duration {
	if m.mending == nil && m.alone() {
		return 0
	}
	return now - m.contact
}

// StaleReadRejection returns why this replica rejects stale reads, or "" if it serves them.
func (m *Machine) StaleReadRejection(now time.Duration) string {
	if m.cfg.StaleFor == 0 || m.TimeWithoutQuorum(now) <= m.cfg.StaleFor {
		return ""
	}
	return fmt.Sprintf("no contact with a majority of the servers for more than %s, so stale reads are refused. "+
		"Bring the other servers back, or start this one with a longer --stale-for", formatDays(m.cfg.StaleFor))
}

func formatDays(d time.Duration) string {
	if day := 24 * time.Hour; d > day && d%day == 0 {
		return fmt.Sprintf("%d days", d/day)
	}
	return d.String()
}

// readStale queues a query to be served from the local state, or rejects it if that state may be too old.
func (m *Machine) readStale(now time.Duration, c *Call, out *Output) {
	if why := m.StaleReadRejection(now); why != "" {
		m.reply(c, Reply{Class: session.NotApplied, Code: string(Unavailable), Pos: m.pos(m.applied),
			Why: m.cfg.Raft.ID.String() + ": " + why}, out)
		return
	}
	m.turns.await(c)
}
