package replica

import (
	"slices"
	"time"

	"parley/core/raft"
)

// Purging is the last stage of erasure (see core/chat/erase.go), and each replica performs it independently.
//
// After its rows are deleted, erased text remains in the log entry that carried it, and in the free space of the store
// and the search index. The replica removes these copies in rounds. A round covers all erasures that were applied
// before it began, and has three steps:
//
//  1. It waits for Config.PurgeAfter, so that a server that is briefly away can still catch up from the log.
//  2. It compacts the log up to the last of those erasures.
//  3. Once the compaction is durable, it asks the shell to remove the leftover bytes from the files.
//
// The log is compacted only as far as the rows are durable, so a purge never removes an entry that is needed after a
// crash. A round waits a limited time for a follower that is catching up. It waits indefinitely for a snapshot in
// transit, which is useless without the log that follows it; otherwise, frequent erasures could keep a large transfer
// from ever succeeding.
//
// Progress is not stored. Instead, the replica runs a round after every start and every snapshot installation if
// anything was ever erased, so a crash can delay a purge but cannot skip it.

// purging is this replica's progress in removing erased data from its log and files. It works in rounds, each of which
// covers all erasures that were applied before it began.
type purging struct {
	// purgedThrough is the log index of the last erasure whose data is gone from the local files.
	purgedThrough raft.Index
	// through is the log index of the last erasure that the current purge round covers. It is 0 between rounds.
	through raft.Index
	// inFlight is true while the I/O layer is removing erased bytes from the files in response to a Purge.
	inFlight bool
	// roundDueAt is the earliest time at which the current purge round may continue.
	roundDueAt time.Duration
	// waitForPeerUntil is when the purge stops waiting for a peer that is catching up from the log.
	waitForPeerUntil time.Duration
	// roundStartedAt is when the first erasure of the current purge round was applied.
	roundStartedAt time.Duration
	// nextRoundSince is when the first erasure of the next purge round was applied, or 0 if there is none yet.
	nextRoundSince time.Duration
	blockedReason  string // why the current round can't proceed

	// sweepIdleAt is the last time at which no erased rows were waiting to be deleted or blanked.
	sweepIdleAt time.Duration
}

// Purge asks the shell to remove, from the files of the store and the search index, all bytes that entries up to
// Through have deleted or overwritten. It must also remove any older staged snapshot. The rows and the log compaction
// are already durable up to Through. Only one Purge is in progress at a time.
type Purge struct{ Through raft.Index }

// Purged is the response to Purge.
type Purged struct {
	Through raft.Index
	Why     string // a human-readable reason for a failure, or empty on success
}

func (Purged) isInput() {}

// purgeRetryInterval is how often a blocked purge of erased data checks whether it can proceed.
const purgeRetryInterval = time.Second

func (p *purging) purge(m *Machine, out *Output) {
	last := raft.Index(m.chat.Erasure().LastIndex())
	if toDelete, walking := m.chat.Erasure().PendingSweeps(); (toDelete == 0 && !walking) || p.sweepIdleAt == 0 {
		p.sweepIdleAt = m.now
	}
	if last <= p.purgedThrough || m.unfit() {
		return
	}
	if p.nextRoundSince == 0 && last > p.through {
		p.nextRoundSince = max(m.now, 1)
	}
	if p.through == 0 && !p.inFlight {
		p.through = last
		p.roundStartedAt = p.nextRoundSince
		p.nextRoundSince = 0
		p.roundDueAt = m.now
		if last > m.log.compact {
			p.roundDueAt += m.cfg.PurgeAfter
		}
		p.waitForPeerUntil = p.roundDueAt + m.cfg.PurgeAfter/2
	}
	if p.inFlight || m.now < p.roundDueAt {
		return
	}
	if p.blockedReason = p.holdsUpPurge(m); p.blockedReason != "" {
		p.roundDueAt = m.now + min(purgeRetryInterval, m.cfg.PurgeAfter)
	} else if m.store.compacted >= p.through {
		m.courier.dropArrivingBefore(p.through)
		p.inFlight = true
		out.Purge = &Purge{Through: p.through}
	} else if to := min(p.through, m.store.durable, m.log.compact+raft.Index(m.cfg.Limits.CompactedEntries)); to > m.log.compact &&
		m.log.save != m.store.seq {
		m.cutLog(to, out)
	}
}

// holdsUpPurge returns why the purge of erased data must wait, or "" if it can proceed. A purge never compacts the log
// that follows a snapshot in transit, because with frequent erasures a large snapshot would always be obsolete on
// arrival.
func (p *purging) holdsUpPurge(m *Machine) string {
	c := &m.courier
	switch {
	case m.carried(m.now) < p.through, slices.ContainsFunc(c.spools, func(s spool) bool {
		return s.snap.Mark.Index < p.through
	}):
		p.waitForPeerUntil = m.now + m.cfg.PurgeAfter/2
		return "a snapshot from before the erasure is being sent to another server"
	case c.staging || c.complete != nil:
		return "a snapshot is arriving"
	case m.log.compact < p.through && m.raft.Behind() < p.through && m.now < p.waitForPeerUntil:
		return "another server is catching up"
	}
	return ""
}

func (p *purging) purged(m *Machine, in Purged) {
	switch {
	case !p.inFlight:
	case in.Through != p.through:
		// A snapshot was installed in the meantime, which restarted the purge.
		p.inFlight = false
	case in.Why != "":
		p.inFlight = false
		p.blockedReason = in.Why
		p.roundDueAt = m.now + m.cfg.PurgeAfter/8
	default:
		p.purgedThrough = p.through
		p.through = 0
		p.inFlight = false
	}
}

func (p *purging) purgeDeadline(m *Machine) time.Duration {
	if p.through != 0 && !p.inFlight && p.roundDueAt > m.now && !m.unfit() {
		return p.roundDueAt
	}
	// The purge needs no timer here, because it is idle or waiting for an input, such as the completion of a save.
	return never
}

// ErasureStatus describes a replica's progress in physically removing erased data.
type ErasureStatus struct {
	Last   raft.Index // the log index of the last erasure or sweep step, or 0
	Purged raft.Index // the last erasure whose data is gone from the local files
	// Waiting is the time since this process applied the oldest erasure that is not purged yet.
	Waiting time.Duration
	Why     string // a human-readable reason why the purge is blocked

	// ToDelete is the number of erased messages whose database rows have not been deleted yet.
	ToDelete uint64
	// Blanking is true while conversations are being scanned to remove the data of erased accounts, or the original
	// text of messages that were edited below feature level Teams.
	Blanking bool

	RetentionSec int64 // the cluster's retention period, or 0 if there is none
	Reports      int   // the number of open moderation reports

	// Sweeping is how long this process has continuously had erased rows waiting to be deleted or blanked.
	Sweeping time.Duration
	// Files is the number of attachments that no longer have a database row and that this replica has yet to delete.
	Files int
}

func (p *purging) status(m *Machine) ErasureStatus {
	s := ErasureStatus{Last: raft.Index(m.chat.Erasure().LastIndex()), Purged: p.purgedThrough, Why: p.blockedReason,
		RetentionSec: m.chat.Erasure().RetentionSec(), Reports: m.chat.Reports().CountOpen(0)}
	s.ToDelete, s.Blanking = m.chat.Erasure().PendingSweeps()
	if p.through != 0 {
		s.Waiting = max(m.now-p.roundStartedAt, 0)
	}
	if s.ToDelete > 0 || s.Blanking {
		s.Sweeping = m.now - p.sweepIdleAt
	}
	s.Files = m.files.OrphanCount(m.filesHost())
	// The contents of an erased attachment may still be on disk, so report nothing as purged.
	if waited, blocked := m.files.IsRemovalBlocked(m.filesHost()); blocked {
		s.Purged = 0
		s.Waiting = max(s.Waiting, waited)
		s.Why = "it deletes no files until a majority of the servers has confirmed its rows"
	}
	return s
}
