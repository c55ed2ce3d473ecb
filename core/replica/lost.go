package replica

import (
	"fmt"
	"slices"
	"time"

	"parley/core/raft"
)

// Loss tracking is a failure detector that tells replicas and clients which members appear to be down.
//
// A client cannot distinguish a frozen server from a slow connection, and followers do not exchange heartbeats with
// each other. The leader is better placed: it considers a member lost when it keeps hearing from a quorum but not from
// that member. Comparing with the quorum means that an isolated leader blames nobody. The leader sends its list to the
// followers periodically, and servers pass it on to their clients. A replica also marks a member as lost when the
// connection to it closes, and clears the mark on any Raft message from that member.
//
// The list also shows when the cluster has no spare, which means that the remaining members form a quorum only with
// this replica. Stepping down or disconnecting clients would then help nobody, so the replica waits longer before it
// does either.
//
// The list is only a guess, since a lost member may be forming a quorum with other servers. It therefore influences
// timing and the choice of server, but never who counts towards a vote, commit or read.

// losses is what a replica believes of the other members, with Config.TrackLost. Clones share the lists of ids.
type losses struct {
	lost    []raft.ID     // sorted
	until   time.Duration // a follower believes that until then, unless it is told again
	noSpare bool          // see lacksSpare; raft knows it too

	heard  []lastHeard
	leader raft.ID       // the last one that this replica has followed
	told   []raft.ID     // to the followers, by this leader …
	tellAt time.Duration // … which repeats it then
}

type lastHeard struct {
	member raft.ID
	at     time.Duration
}

// In election timeouts:
const (
	lostAfter      = 2
	tellLostEvery  = 5
	believeLostFor = 3 * tellLostEvery
	holdFeedsFor   = 12 // without a spare or during an election, from the last contact with a majority
)

// Lost lists the members that the cluster goes on without. It is empty while this replica hears no majority itself.
// The caller must not change it.
func (m *Machine) Lost(now time.Duration) []raft.ID {
	if m.role.Leader == 0 || now-m.contact >= lostAfter*m.cfg.Raft.Base {
		return nil
	}
	return m.losses.lost
}

func (l *losses) has(id raft.ID) bool { return slices.Contains(l.lost, id) }

// heardAt is when a member has last sent something. A new member begins with now.
func (l *losses) heardAt(id raft.ID, now time.Duration) *time.Duration {
	i := slices.IndexFunc(l.heard, func(h lastHeard) bool { return h.member == id })
	if i < 0 {
		i = len(l.heard)
		l.heard = append(l.heard, lastHeard{id, now})
	}
	return &l.heard[i].at
}

// markLost adds a member to the lost ones.
func (m *Machine) markLost(id raft.ID) {
	if l := &m.losses; m.cfg.TrackLost && !l.has(id) {
		m.setLost(append(slices.Clip(l.lost), id))
	}
}

// setLost keeps those of ids that are other members.
func (m *Machine) setLost(ids []raft.ID) {
	l := &m.losses
	l.lost = nil
	l.until = m.now + believeLostFor*m.cfg.Raft.Base
	for _, s := range m.raft.Members().Servers {
		if s.ID != m.cfg.Raft.ID && slices.Contains(ids, s.ID) {
			l.lost = append(l.lost, s.ID)
		}
	}
}

// noteAlive counts a Raft message that has just arrived.
func (m *Machine) noteAlive(from raft.ID) {
	l := &m.losses
	if !m.cfg.TrackLost {
		return
	}
	*l.heardAt(from, m.now) = m.now
	if l.has(from) {
		m.setLost(slices.DeleteFunc(slices.Clone(l.lost), func(id raft.ID) bool { return id == from }))
	}
	switch {
	case m.leads():
		m.findLost()
	case from == m.role.Leader:
		l.leader = from
		if m.now >= l.until {
			l.lost = nil
		}
	}
}

// findLost compares each member's silence with that of a majority. So a leader that is cut off blames nobody.
func (m *Machine) findLost() {
	l := &m.losses
	self := m.cfg.Raft.ID
	members := m.raft.Members()
	for i := range members.Servers {
		id := members.Servers[i].ID
		if id == self || l.has(id) {
			continue
		}
		due := *l.heardAt(id, m.now) + lostAfter*m.cfg.Raft.Base
		heardSince := func(other raft.ID) bool { return other == self || *l.heardAt(other, m.now) >= due }
		if m.now >= due && members.Quorum(heardSince) {
			m.markLost(id)
		}
	}
}

// elected forgets the silence of all members but the last leader: they had no reason to talk to this one.
func (l *losses) elected() {
	l.heard = slices.DeleteFunc(l.heard, func(h lastHeard) bool { return h.member != l.leader })
	l.leader = 0
	l.told = nil
}

// lostTold takes the leader's list.
func (m *Machine) lostTold(from raft.ID, lost []raft.ID) {
	if m.cfg.TrackLost && from == m.role.Leader {
		m.setLost(lost)
	}
}

// tellLost tells raft and the followers what has changed. It needs no deadline, because a leader has its heartbeats.
func (m *Machine) tellLost(now time.Duration, out *Output) {
	l := &m.losses
	if noSpare := m.lacksSpare(); noSpare != l.noSpare {
		l.noSpare = noSpare
		m.stepRaft(now, raft.NoSpare{On: noSpare}, out)
	}
	repeat := len(l.lost) > 0 && now >= l.tellAt
	if !m.leads() || (!repeat && slices.Equal(l.lost, l.told)) {
		return
	}
	m.setLost(l.lost) // some may have been removed
	l.told = l.lost
	l.tellAt = now + tellLostEvery*m.cfg.Raft.Base
	for _, s := range m.raft.Members().Servers {
		if s.ID != m.cfg.Raft.ID && !l.has(s.ID) {
			out.Sends = append(out.Sends, PeerMessage{From: m.cfg.Raft.ID, To: s.ID, Presence: &Presence{Lost: l.lost}})
		}
	}
}

// lacksSpare says that members are lost, and that the rest are a majority only with this one.
// If they are none even so, then this one is probably cut off.
func (m *Machine) lacksSpare() bool {
	l := &m.losses
	return len(l.lost) > 0 && !m.othersSuffice() && m.raft.Members().Quorum(func(id raft.ID) bool { return !l.has(id) })
}

// othersSuffice says that there seems to be a majority without this replica.
func (m *Machine) othersSuffice() bool {
	return m.raft.Members().Quorum(func(id raft.ID) bool { return id != m.cfg.Raft.ID && !m.losses.has(id) })
}

// feedsEndAt is when a replica that knows no leader sends its readers elsewhere.
func (m *Machine) feedsEndAt() time.Duration {
	at := m.feeds.leaderlessSince + m.cfg.Raft.Base
	if m.losses.noSpare || m.electionUnderWay() {
		return max(at, m.contact+holdFeedsFor*m.cfg.Raft.Base)
	}
	return at
}

// electionUnderWay says that a majority was heard around the loss of the leader, or since. So this replica is not cut
// off, and a vote may just be waiting for a disk.
func (m *Machine) electionUnderWay() bool {
	l := &m.losses
	since := m.feeds.leaderlessSince - m.cfg.Raft.Base/2
	return m.cfg.TrackLost && m.raft.Members().Quorum(func(id raft.ID) bool {
		heardSince := func(h lastHeard) bool { return h.member == id && h.at > since }
		return id == m.cfg.Raft.ID || (!l.has(id) && slices.ContainsFunc(l.heard, heardSince))
	})
}

func (l *losses) summary() string {
	if len(l.heard)+len(l.lost) == 0 {
		return ""
	}
	return fmt.Sprint(*l)
}
