package raft

import "slices"

// Changes of members, by joint consensus (Raft dissertation §4.3), from all sides.
//
// A configuration is in force at a server as soon as it is in its log, and until it is cut. Other voters take two entries: the joint
// configuration, and the final one once that is committed. Only a leader that stays appends the final one, and those who go are
// not sent it. So nobody ever leads, or alone has the newest log, without being a voter.
//
// A server votes and acknowledges whatever its own configuration says of it or of the sender, as it may be behind. Who counts is
// up to the candidate and the leader.

// Members is the configuration in force: the last one in the log.
func (m *Machine) Members() *Members { return m.configs[len(m.configs)-1] }

// MembersAt is the configuration as of an entry. It is exact for all that this Machine has handed out, installed or begun with.
func (m *Machine) MembersAt(index Index) *Members {
	i := len(m.configs) - 1
	for i > 0 && m.configs[i].Index > index {
		i--
	}
	return m.configs[i]
}

// CommittedMembers is the newest configuration that is known to be committed. So is each that has a successor.
func (m *Machine) CommittedMembers() *Members {
	if n := len(m.configs); n > 1 && m.configs[n-1].Index > m.hard.Commit {
		return m.configs[n-2]
	}
	return m.Members()
}

func (m *Machine) alone() bool { return m.Members().Alone(m.cfg.ID) }

// appendEntry puts e behind the last entry. A configuration in it must be readable.
func (m *Machine) appendEntry(e *Entry) {
	m.log.append(*e)
	if e.Kind == Configuration && e.Index > m.Members().Index {
		c, _ := MembersOf(e)
		m.setConfigs(append(slices.Clip(m.configs), c))
	}
}

// cutConfigs goes back to the configuration before an entry.
func (m *Machine) cutConfigs(from Index) {
	for m.Members().Index >= from {
		m.setConfigs(m.configs[:len(m.configs)-1])
	}
}

// installConfig takes the configuration of a snapshot, unless the log has brought it already.
func (m *Machine) installConfig(c *Members) {
	if c != nil && c.Index > m.Members().Index {
		m.setConfigs(append(slices.Clip(m.configs), c))
	}
}

// setConfigs puts the last of them in force. A leader keeps what it knows of those who stay.
func (m *Machine) setConfigs(configs []*Members) {
	m.configs = configs
	m.heirs = 0
	c := m.Members()
	peers := make([]peer, 0, len(c.Servers))
	for _, s := range c.Servers {
		switch known := m.peer(s.ID); {
		case s.ID == m.cfg.ID:
		case known != nil:
			peers = append(peers, *known)
		case m.role == Leader:
			peers = append(peers, peer{id: s.ID, next: m.log.last.Index, heard: m.now, sent: m.now})
		default:
			peers = append(peers, peer{id: s.ID})
		}
	}
	m.leading.peers = peers
}

// change appends the first entry of a change, or says why not.
func (m *Machine) change(to *Members) Placed {
	from := m.Members()
	switch {
	case m.role != Leader:
		return Placed{Refused: NotLeader}
	case m.leading.transfer.to != 0:
		return Placed{Refused: Transferring}
	case !m.mayChange() || from.Joint():
		return Placed{Refused: Busy}
	case !m.roomy():
		return Placed{Refused: NoRoom}
	}
	next := from.towards(to)
	switch {
	case next.Check() != nil || next.Next < from.Next || slices.ContainsFunc(next.IDs(), from.Removed):
		return Placed{Refused: BadChange}
	case next.Joint() && !majority(next.Voters, m.Answers):
		return Placed{Refused: NoMajority}
	}
	m.putConfig(next)
	return Placed{First: m.log.last.Index, Term: m.hard.Term}
}

// mayChange says that no other configuration can come into force behind this leader's back: its own is committed, and so is an
// entry of its term (https://groups.google.com/g/raft-dev/c/t4xj6dJTP6E).
func (m *Machine) mayChange() bool {
	return m.hard.Commit >= m.leading.first && m.hard.Commit >= m.Members().Index
}

// Answers says that a member has just answered this leader, follows its log, and has room for more.
func (m *Machine) Answers(id ID) bool {
	if id == m.cfg.ID {
		return true
	}
	p := m.peer(id)
	followsLog := p != nil && m.alive(p) && p.state == stream && p.match >= m.leading.first
	return followsLog && !p.full
}

// towards is the configuration that follows c on the way to another.
func (c *Members) towards(to *Members) *Members {
	next := to.Clone()
	next.Old = nil
	if slices.Equal(c.Voters, to.Voters) {
		return next
	}
	next.Old = c.Voters
	for _, id := range c.Voters {
		if at, has := slices.BinarySearch(next.IDs(), id); !has {
			next.Servers = slices.Insert(next.Servers, at, c.Server(id))
		}
	}
	return next
}

// final is the configuration that follows a joint one.
func (c *Members) final() *Members {
	next := c.Clone()
	next.Old = nil
	next.Servers = slices.DeleteFunc(next.Servers, func(s Server) bool { return c.Votes(s.ID) && !next.Votes(s.ID) })
	return next
}

func (m *Machine) putConfig(c *Members) {
	c.Index = m.log.last.Index + 1
	m.put(Configuration, c.Encode())
}

// leaveJoint ends a change, whoever began it. An unfit leader does not: those who go may have the only good state.
func (m *Machine) leaveJoint(out *Output) {
	c := m.Members()
	l := &m.leading
	mustWait := l.transfer.to != 0 || m.unfit || m.full
	switch {
	case !c.Joint() || !m.mayChange() || mustWait:
	case slices.Contains(c.Voters, m.cfg.ID):
		m.putConfig(c.final())
		m.advanceCommit() // fewer may be needed now
	case m.now >= l.leaveAt:
		if heir := m.heir(c.Voters); heir != 0 {
			l.leaveAt = m.now + 4*m.cfg.Base // if it fails, proposals get their turn
			m.transfer(heir, out)
		}
	}
}
