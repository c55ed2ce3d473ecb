package raft

// A full disk, from all sides.
//
// A server without room takes no entries, and says so in its answers: the leader then sends it none,
// but heartbeats go on, and neither takes the other's logs for different. It still votes: a vote
// writes over what is there. It lets others stand first, and if it leads hands over to one who has
// room. If nobody has, it goes on leading: reads need no room.
//
// What opens a term is taken all the same. It is small, comes once in a term, and without it no
// leader could serve reads. So are the entries that the leader has inherited,
// because its no-op cannot commit without them. The leader limits how many of those it sends.

// fullPatience is how many election timeouts a server without room lets those with room stand first.
const fullPatience = 4

// resendTailAfter is how many election timeouts a leader waits before it sends a full peer inherited entries again.
const resendTailAfter = 5

// maxBacklog is how many bytes of committed entries a new leader may send to a full peer. The entries and their rows
// must fit into the space that remains when a disk counts as full, which is normally 16 MiB.
const maxBacklog = 2 << 20

// isInherited reports whether e is an entry of an earlier term.
func (m *Machine) isInherited(e *Entry) bool { return e.Term < m.hard.Term }

// sendsInherited reports whether the full peer p is due inherited entries. A peer that filled up before the others also
// lacks committed entries, and gets those only if the no-op cannot commit otherwise.
func (m *Machine) sendsInherited(p *peer) bool {
	if m.now < p.tailAt || m.hard.Commit >= m.leading.first {
		return false
	}
	backlog := m.log.bytes(p.next-1, m.hard.Commit)
	return backlog == 0 || (backlog <= maxBacklog && !m.hasQuorumWithRoom())
}

// roomChanged takes the word of whoever watches the disk.
func (m *Machine) roomChanged(full bool) {
	m.full = full
	m.following.starved = m.following.starved && full
}

// bearable is the part of entries that is taken without room: what is here already, no-ops and inherited entries.
func (m *Machine) bearable(entries []Entry) []Entry {
	n := 0
	for n < len(entries) && (entries[n].Kind == Noop || entries[n].Index <= m.log.last.Index || m.isInherited(&entries[n])) {
		n++
	}
	return entries[:n]
}

// takes is the part of entries that p would take.
func (m *Machine) takes(p *peer, entries []Entry) []Entry {
	if !p.full {
		return entries
	}
	inheritedToo := m.sendsInherited(p)
	n := 0
	for n < len(entries) && (entries[n].Kind == Noop || (inheritedToo && m.isInherited(&entries[n]))) {
		n++
	}
	return entries[:n]
}

// roomy says whether a quorum could save a new entry. It is only about room: who is silent, and not
// known to be full, counts as long as nobody is.
func (m *Machine) roomy() bool {
	full := false
	for i := range m.leading.peers {
		full = full || m.leading.peers[i].full
	}
	return !m.full && (!full || m.hasQuorumWithRoom())
}

// hasQuorumWithRoom reports whether this leader and the live peers that are not full form a quorum.
func (m *Machine) hasQuorumWithRoom() bool {
	return m.Members().Quorum(func(id ID) bool {
		p := m.peer(id)
		return id == m.cfg.ID || !p.full && m.alive(p)
	})
}

// Starved says that this server has no room for what its leader has committed: what is known here
// grows old.
func (m *Machine) Starved() bool { return m.following.starved }

// mayBeFull reports whether p is full, or has yet to tell this leader. Full servers would otherwise pass the leadership around
// for as long as a round trip takes longer than a heartbeat.
func (m *Machine) mayBeFull(p *peer) bool { return p.full || (p.match == 0) }
