package replica

import (
	"fmt"
	"time"

	"parley/core/raft"
	"parley/core/session"
)

// This file limits how long an isolated replica serves stale reads.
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
