package raft

// Mark tells what the log holds at i, for checkers: false if it is beyond the end or compacted away.
func (m *Machine) Mark(i Index) (Mark, bool) { return m.log.mark(i) }

// Entries gives some from lo on, of at most maxBytes unless the first alone is larger, if there are any. Gone:
// lo is compacted away.
func (m *Machine) Entries(lo Index, maxBytes int) (list []Entry, gone bool) {
	if lo <= m.log.compact.Index || lo > m.log.last.Index {
		return nil, lo <= m.log.compact.Index
	}
	return m.log.slice(lo, maxBytes), false
}

// Pending is how many entries this server has yet to commit as the leader; 0 on any other.
func (m *Machine) Pending() int {
	if m.role != Leader {
		return 0
	}
	return int(m.log.last.Index - m.hard.Commit)
}

// Settled says that nothing in the log waits to be committed.
func (m *Machine) Settled() bool { return m.hard.Commit == m.log.last.Index }

// Bytes is about how much memory the log takes.
func (m *Machine) Bytes() int { return int(m.log.bytes(m.log.compact.Index, m.log.last.Index)) }

// Sane says that an honest server may have come so far.
func (m Mark) Sane() bool { return m.Term < limit && m.Index < limit }
