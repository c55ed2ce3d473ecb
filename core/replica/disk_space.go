package replica

import (
	"parley/core/chat"
	"parley/core/raft"
	"parley/core/row"
)

// The space reserve lets a cluster with a single voter recover from a full disk.
//
// Erasing data frees space, but erasure goes through the log, and a replica with a full disk accepts no entries
// (space.go). A larger cluster can transfer leadership to a server that has space, but a single voter would be stuck.
// It therefore behaves as if space were merely low: it rejects messages, but accepts commands
// that erase data or cannot wait.
//
// Those entries use the remaining free space first, and then the ballast, which is a file that the shell keeps to
// reserve space. The replica asks for ballast only when a command needs it. Otherwise, another program that is filling
// the disk would consume the released space long before an operator arrives. Commands from ordinary users can release
// only the first part of the ballast, and background commands cannot release any.
//
// The replica stops accepting entries when the space falls below a fraction of Config.HardSpace, which leaves room for
// votes and for the rows of entries that it has already accepted. All of these decisions are made before a command
// enters the log, so the result of Apply never depends on free space.

// The replica stops accepting entries when less than Config.HardSpace divided by reserveFloorDivisor is left. That
// space is for votes and for the rows of entries that have already been accepted.
const reserveFloorDivisor = 4

// needsReserve reports whether this replica's disk is full and it is the only voter.
func (m *Machine) needsReserve() bool {
	if !m.room.full {
		return false
	}
	c := m.raft.Members()
	return len(c.Voters) == 1 && !c.Joint() && c.Votes(m.cfg.Raft.ID)
}

// usesReserve reports whether the replica is accepting entries although its disk is full.
func (m *Machine) usesReserve() bool {
	return m.needsReserve() && m.room.free+m.room.released >= m.cfg.HardSpace/reserveFloorDivisor
}

// askForBallast asks the I/O layer to free part of the file that reserves disk space (the ballast), if there is little
// space left for the command. If the command is rejected in the meantime, its sender retries it.
func (m *Machine) askForBallast(cmd chat.Command, out *Output) {
	r := &m.room
	if !m.needsReserve() || r.ballast == 0 || r.asked {
		return
	}
	if _, isBotError := cmd.(chat.NoteRefusal); isBotError {
		// Don't release reserved space to record a bot's error. The server submits this command as an operator, but any
		// bot can trigger it.
		return
	}
	if r.free+r.released < m.cfg.HardSpace && r.hasBallastFor(chat.InfoOf(cmd)) {
		r.asked = true
		out.Notes = append(out.Notes, Note{Kind: BallastWanted})
	}
}

// hasBallastFor reports whether a command may release reserved disk space (ballast). Ordinary users' commands may
// release only the first part. Each browser tab sends a no-op command when it connects, so a few reloads would
// otherwise leave nothing for the operator or for a restart.
func (r *room) hasBallastFor(cmd chat.Info) bool {
	return !cmd.Background && (cmd.From != chat.FromAccounts || r.released == 0)
}

// isReserveExhausted reports whether the disk is full and the reserved space has been used up, so that no entry can be
// accepted until space is freed outside Parley.
func (m *Machine) isReserveExhausted() bool {
	return m.needsReserve() && !m.usesReserve() && m.room.ballast == 0
}

// Continuous backup copies applied entries to a local spool, and resumes from the log after a crash. The replica
// therefore delays compaction for entries that are not in the spool yet, as it does for a peer that is catching up and
// within the same limit, Config.LogGrowth. It never delays a purge. If entries are lost, the shell takes a full backup.

// RetainLog asks the replica to keep the entries after a log index, or withdraws that request if the index is 0.
type RetainLog struct{ After raft.Index }

func (RetainLog) isInput() {}

// retainedAfter returns the last entry that RetainLog allows to be compacted. Once one of the requested entries is
// gone, the others are useless.
func (m *Machine) retainedAfter() raft.Index {
	if m.retained == 0 || m.retained < m.log.compact {
		return m.applied
	}
	return m.retained
}

// Progress is the part of Status that is cheap enough to read after every Step. ok is false while the replica has no
// usable log or rows.
func (m *Machine) Progress() (applied, durable raft.Index, digest row.Digest, ok bool) {
	if m.mending != nil || m.unfit() {
		return 0, 0, row.Digest{}, false
	}
	return m.applied, m.store.durable, m.store.digest, true
}
