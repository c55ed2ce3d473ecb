package raft

import "slices"

// Membership changes use joint consensus (Raft dissertation §4.3).
//
// Servers cannot switch configurations at the same instant. If the voters changed in one step, a majority of the old
// voters and a disjoint majority of the new voters could each elect a leader in the same term.
//
// A change of voters therefore takes two entries. The first is the joint configuration, in which elections, commits and
// reads need a majority of both the old and the new voters. Once that entry is committed, the current leader appends
// the final configuration, regardless of which leader began the change. A change that leaves the voters alone, such as
// adding a learner, takes one entry. A server uses a configuration as soon as the entry is in its log, and reverts to
// the previous configuration if the entry is truncated.
//
// This is safe because every quorum of one configuration intersects every quorum of the next, and because only one
// change is in progress at a time. A leader appends a configuration only after the previous configuration and an entry
// of its own term are committed (see mayChangeMembers). The second condition ensures that an uncommitted configuration from an
// earlier leader can no longer take effect.
//
// Unlike in the dissertation, a leader never appends the configuration that removes it. It transfers leadership to one
// of the new voters while the configuration is still joint, and that voter appends the final entry. Departing servers
// are not sent the final entry. As a result, the leader is always a voter, and a departing server is never the only one
// with the newest log. Server IDs are never reused, so a server can drop all messages from an ID that a committed
// configuration has removed.
//
// A server's own configuration may be out of date, so it grants votes and acknowledges entries even if that
// configuration does not list it or the sender as a voter. Only the candidate or leader decides which responses count.

// Members returns the active configuration, which is the last one in the log, whether or not it is committed.
func (m *Machine) Members() *Members { return m.configs[len(m.configs)-1] }

// MembersAt returns the configuration that was active at a log index. The result is exact for every index that this
// Machine has delivered, installed from a snapshot or started from.
func (m *Machine) MembersAt(index Index) *Members {
	i := len(m.configs) - 1
	for i > 0 && m.configs[i].Index > index {
		i--
	}
	return m.configs[i]
}

// CommittedMembers returns the newest configuration that is known to be committed. A configuration that is followed by
// another one is always committed.
func (m *Machine) CommittedMembers() *Members {
	if n := len(m.configs); n > 1 && m.configs[n-1].Index > m.hard.Commit {
		return m.configs[n-2]
	}
	return m.Members()
}

func (m *Machine) alone() bool { return m.Members().IsSoleVoter(m.cfg.ID) }

// appendEntry appends e to the log and activates its configuration, if it has one. The caller must have checked that
// the configuration can be decoded.
func (m *Machine) appendEntry(e *Entry) {
	m.log.append(*e)
	if e.Kind == Configuration && e.Index > m.Members().Index {
		c, _ := MembersOf(e)
		m.setConfigs(append(slices.Clip(m.configs), c))
	}
}

// cutConfigs discards the configurations at or after the index from, which reverts to the configuration before it.
func (m *Machine) cutConfigs(from Index) {
	for m.Members().Index >= from {
		m.setConfigs(m.configs[:len(m.configs)-1])
	}
}

// installConfig activates the configuration of a snapshot, unless the log already contains that one or a newer one.
func (m *Machine) installConfig(c *Members) {
	if c != nil && c.Index > m.Members().Index {
		m.setConfigs(append(slices.Clip(m.configs), c))
	}
}

// setConfigs replaces the list of configurations and activates the last one. A leader keeps the replication progress of
// the servers that remain members.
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

// change appends the first entry of a membership change, or returns the reason for rejecting the change.
func (m *Machine) change(to *Members) Placed {
	from := m.Members()
	switch {
	case m.role != Leader:
		return Placed{Refused: NotLeader}
	case m.leading.transfer.to != 0:
		return Placed{Refused: Transferring}
	case !m.mayChangeMembers() || from.Joint():
		return Placed{Refused: Busy}
	case !m.roomy():
		return Placed{Refused: NoRoom}
	}
	next := from.nextConfigTowards(to)
	switch {
	case next.Check() != nil || next.Next < from.Next || slices.ContainsFunc(next.IDs(), from.Removed):
		return Placed{Refused: BadChange}
	case next.Joint() && !majority(next.Voters, m.IsResponsive):
		return Placed{Refused: NoMajority}
	}
	m.appendConfig(next)
	return Placed{First: m.log.last.Index, Term: m.hard.Term}
}

// mayChangeMembers reports whether this leader may append a configuration. Its current configuration and an entry of its own
// term must both be committed, so that no configuration unknown to it can still take effect
// (https://groups.google.com/g/raft-dev/c/t4xj6dJTP6E).
func (m *Machine) mayChangeMembers() bool {
	return m.hard.Commit >= m.leading.first && m.hard.Commit >= m.Members().Index
}

// IsResponsive reports whether a member has recently responded to this leader, is replicating its log, and has disk space
// for more entries.
func (m *Machine) IsResponsive(id ID) bool {
	if id == m.cfg.ID {
		return true
	}
	p := m.peer(id)
	followsLog := p != nil && m.alive(p) && p.state == stream && p.match >= m.leading.first
	return followsLog && !p.full
}

// nextConfigTowards returns the next configuration on the way from the current one to the target. The result is a joint
// configuration if the voters differ.
func (c *Members) nextConfigTowards(to *Members) *Members {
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

// finalConfig returns the configuration that follows this joint configuration. It drops the departing voters, and keeps
// the new voters and the learners.
func (c *Members) finalConfig() *Members {
	next := c.Clone()
	next.Old = nil
	next.Servers = slices.DeleteFunc(next.Servers, func(s Server) bool { return c.Votes(s.ID) && !next.Votes(s.ID) })
	return next
}

func (m *Machine) appendConfig(c *Members) {
	c.Index = m.log.last.Index + 1
	m.put(Configuration, c.Encode())
}

// leaveJoint completes a membership change, regardless of which leader began it. A leader whose state is not trusted
// (unfit) waits, because the departing servers may have the only correct state.
func (m *Machine) leaveJoint(out *Output) {
	c := m.Members()
	l := &m.leading
	mustWait := l.transfer.to != 0 || m.unfit || m.full
	switch {
	case !c.Joint() || !m.mayChangeMembers() || mustWait:
	case slices.Contains(c.Voters, m.cfg.ID):
		m.appendConfig(c.finalConfig())
		m.advanceCommit() // the final configuration may need fewer acknowledgements
	case m.now >= l.leaveAt:
		if heir := m.heir(c.Voters); heir != 0 {
			// Wait between attempts, so that proposals are accepted for a while if the transfer fails.
			l.leaveAt = m.now + 4*m.cfg.Base
			m.transfer(heir, out)
		}
	}
}
