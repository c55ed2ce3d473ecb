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

// losses is the state of the failure detector. Clones share the slices of IDs.
type losses struct {
	downMembers []raft.ID // the members that appear to be down, sorted
	// expiresAt is when a follower discards the list, unless the leader has sent it again.
	expiresAt time.Duration
	// noSpare is true if some members are down and the rest form a quorum only with this replica. It is the value that
	// was last passed to Raft.
	noSpare bool

	lastMessages  []lastMessage
	lastLeader    raft.ID       // the last leader that this replica followed
	lastAnnounced []raft.ID     // the list that this leader last sent to its followers
	announceAt    time.Duration // when this leader sends the list again
}

type lastMessage struct {
	member raft.ID
	at     time.Duration
}

// These periods are multiples of the election timeout.
const (
	downAfterTimeouts      = 2
	announceDownTimeouts   = 5
	downListExpiryTimeouts = 3 * announceDownTimeouts
	// During an election, or if the quorum depends on this replica, clients' event feeds stay open for this many
	// election timeouts after the last contact with a majority.
	holdFeedsTimeouts = 12
)

// DownMembers returns the members that appear to be down. It returns nil while this replica has no leader or is itself out of
// contact with a majority. The caller must not modify the result.
func (m *Machine) DownMembers(now time.Duration) []raft.ID {
	if m.role.Leader == 0 || now-m.contact >= downAfterTimeouts*m.cfg.Raft.Base {
		return nil
	}
	return m.losses.downMembers
}

// down returns the members that appear to be down. The caller must not modify the result.
func (l *losses) down() []raft.ID { return l.downMembers }

// hasNoSpare reports whether the members that are up form a quorum only with this replica.
func (l *losses) hasNoSpare() bool { return l.noSpare }

func (l *losses) isDown(id raft.ID) bool { return slices.Contains(l.downMembers, id) }

// lastMessageAt returns a pointer to the time of a member's last message. The time is initialised to now for a new
// member.
func (l *losses) lastMessageAt(id raft.ID, now time.Duration) *time.Duration {
	i := slices.IndexFunc(l.lastMessages, func(h lastMessage) bool { return h.member == id })
	if i < 0 {
		i = len(l.lastMessages)
		l.lastMessages = append(l.lastMessages, lastMessage{id, now})
	}
	return &l.lastMessages[i].at
}

// markLost adds a member to the list of members that appear to be down.
func (l *losses) markLost(m *Machine, id raft.ID) {
	if !l.isDown(id) {
		l.setDownMembers(m, append(slices.Clip(l.downMembers), id))
	}
}

// setDownMembers replaces the list of lost members and renews its expiry. It ignores this replica's own ID and
// non-members.
func (l *losses) setDownMembers(m *Machine, ids []raft.ID) {
	l.downMembers = nil
	l.expiresAt = m.now + downListExpiryTimeouts*m.cfg.Raft.Base
	for _, s := range m.raft.Members().Servers {
		if s.ID != m.cfg.Raft.ID && slices.Contains(ids, s.ID) {
			l.downMembers = append(l.downMembers, s.ID)
		}
	}
}

// noteAlive records that a Raft message has arrived from a member.
func (l *losses) noteAlive(m *Machine, from raft.ID) {
	*l.lastMessageAt(from, m.now) = m.now
	if l.isDown(from) {
		l.setDownMembers(m, slices.DeleteFunc(slices.Clone(l.downMembers), func(id raft.ID) bool { return id == from }))
	}
	switch {
	case m.leads():
		l.detectDownMembers(m)
	case from == m.role.Leader:
		l.lastLeader = from
		if m.now >= l.expiresAt {
			l.downMembers = nil
		}
	}
}

// detectDownMembers runs on the leader. It marks a member as lost if a quorum has been heard from since that member's
// timeout expired, so an isolated leader blames nobody.
func (l *losses) detectDownMembers(m *Machine) {
	self := m.cfg.Raft.ID
	members := m.raft.Members()
	for i := range members.Servers {
		id := members.Servers[i].ID
		if id == self || l.isDown(id) {
			continue
		}
		due := *l.lastMessageAt(id, m.now) + downAfterTimeouts*m.cfg.Raft.Base
		heardSince := func(other raft.ID) bool { return other == self || *l.lastMessageAt(other, m.now) >= due }
		if m.now >= due && members.Quorum(heardSince) {
			l.markLost(m, id)
		}
	}
}

// elected is called when this replica becomes the leader. It resets the last-heard times of all members except the
// previous leader, because the others had no reason to contact this replica.
func (l *losses) elected() {
	l.lastMessages = slices.DeleteFunc(l.lastMessages, func(h lastMessage) bool { return h.member != l.lastLeader })
	l.lastLeader = 0
	l.lastAnnounced = nil
}

// lostTold adopts the list of lost members that the leader has sent.
func (l *losses) lostTold(m *Machine, from raft.ID, lost []raft.ID) {
	if from == m.role.Leader {
		l.setDownMembers(m, lost)
	}
}

// announceDownMembers tells Raft whether the quorum depends on this replica. On the leader, it also sends the followers
// the list of members that appear to be down, periodically and whenever it changes. It needs no deadline, because a
// leader's heartbeats trigger a Step often enough.
func (l *losses) announceDownMembers(m *Machine, now time.Duration, out *Output) {
	if noSpare := l.isNeededForQuorum(m); noSpare != l.noSpare {
		l.noSpare = noSpare
		m.stepRaft(now, raft.NoSpare{On: noSpare}, out)
	}
	repeat := len(l.downMembers) > 0 && now >= l.announceAt
	if !m.leads() || (!repeat && slices.Equal(l.downMembers, l.lastAnnounced)) {
		return
	}
	// Drop any members that have been removed from the cluster.
	l.setDownMembers(m, l.downMembers)
	l.lastAnnounced = l.downMembers
	l.announceAt = now + announceDownTimeouts*m.cfg.Raft.Base
	for _, s := range m.raft.Members().Servers {
		if s.ID != m.cfg.Raft.ID && !l.isDown(s.ID) {
			out.Sends = append(out.Sends, PeerMessage{From: m.cfg.Raft.ID, To: s.ID, Presence: &Presence{Lost: l.downMembers}})
		}
	}
}

// isNeededForQuorum reports whether some members appear to be down and the rest form a quorum only with this replica.
// It returns false if they don't form a quorum even then, because this replica is probably the isolated one.
func (l *losses) isNeededForQuorum(m *Machine) bool {
	return len(l.downMembers) > 0 && !l.hasQuorumWithoutSelf(m) && m.raft.Members().Quorum(func(id raft.ID) bool { return !l.isDown(id) })
}

// hasQuorumWithoutSelf reports whether the other members that are not lost form a quorum.
func (l *losses) hasQuorumWithoutSelf(m *Machine) bool {
	return m.raft.Members().Quorum(func(id raft.ID) bool { return id != m.cfg.Raft.ID && !l.isDown(id) })
}

// feedsEndAt returns when a replica without a leader should close its feeds, so that its clients move to another
// server.
func (l *losses) feedsEndAt(m *Machine) time.Duration {
	at := m.feeds.leaderlessSince + m.cfg.Raft.Base
	if l.noSpare || l.isElectionInProgress(m) {
		return max(at, m.contact+holdFeedsTimeouts*m.cfg.Raft.Base)
	}
	return at
}

// isElectionInProgress reports whether a quorum has been heard from since shortly before the leader was lost. If so,
// this replica is not isolated, and a vote may simply be waiting for a slow disk.
func (l *losses) isElectionInProgress(m *Machine) bool {
	since := m.feeds.leaderlessSince - m.cfg.Raft.Base/2
	return m.raft.Members().Quorum(func(id raft.ID) bool {
		heardSince := func(h lastMessage) bool { return h.member == id && h.at > since }
		return id == m.cfg.Raft.ID || (!l.isDown(id) && slices.ContainsFunc(l.lastMessages, heardSince))
	})
}

func (l *losses) clone() losses {
	c := *l
	c.lastMessages = slices.Clone(l.lastMessages)
	return c
}

// summary describes the state for Machine.Hash. It is empty until a peer has been heard from or marked as down.
func (l *losses) summary() string {
	if len(l.lastMessages)+len(l.downMembers) == 0 {
		return ""
	}
	return fmt.Sprint(*l)
}
