package replica

import "parley/core/chat"

// Erasing frees space, but only through entries, and a full disk takes none. The only voter has nobody to hand over to. So with
// Config.UseReserve it goes on as if its disk were only short: messages are refused, and what erases or cannot wait is taken.
//
// The room for that is the rest of the disk, and then the shell's ballast. The replica asks for ballast only when a command needs
// it. Otherwise another program that is filling the disk would have taken that room long before an operator comes.

// reserveFloor divides Config.HardSpace. The result stays free for votes, and for the rows of entries that were taken.
const reserveFloor = 4

// needsReserve reports whether this replica's disk is full, and no other server could take entries in its place.
func (m *Machine) needsReserve() bool {
	if !m.cfg.UseReserve || !m.room.full {
		return false
	}
	c := m.raft.Members()
	return len(c.Voters) == 1 && !c.Joint() && c.Votes(m.cfg.Raft.ID)
}

// usesReserve reports whether entries are taken although the disk is full.
func (m *Machine) usesReserve() bool {
	return m.needsReserve() && m.room.free+m.room.released >= m.cfg.HardSpace/reserveFloor
}

// askForBallast has the shell release some ballast, if little room is left for cmd. Whoever gave cmd repeats it if it is refused.
func (m *Machine) askForBallast(cmd chat.Command, out *Output) {
	r := &m.room
	if !m.needsReserve() || r.ballast == 0 || r.asked {
		return
	}
	if _, isBotError := cmd.(chat.NoteRefusal); isBotError && m.cfg.GuardBallast {
		return // the server sends it as an operator, but any bot can cause it
	}
	if r.free+r.released < m.cfg.HardSpace && r.hasBallastFor(chat.InfoOf(cmd)) {
		r.asked = true
		out.Notes = append(out.Notes, Note{Kind: BallastWanted})
	}
}

// hasBallastFor gives the commands of mere members only the first part of the ballast. Each page sends a Void when it connects,
// so a few reloads would otherwise leave nothing for the operator, or for a start.
func (r *room) hasBallastFor(cmd chat.Info) bool {
	return !cmd.Background && (cmd.From != chat.FromAccounts || r.released == 0)
}

// reserveIsSpent reports whether no entry can be taken until somebody frees space outside Parley.
func (m *Machine) reserveIsSpent() bool {
	return m.needsReserve() && !m.usesReserve() && m.room.ballast == 0
}
