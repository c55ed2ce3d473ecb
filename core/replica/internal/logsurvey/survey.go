package logsurvey

import (
	"slices"
	"time"

	"parley/core/raft"
)

// Interval is the time between two calls of Round.
const Interval = 25 * time.Millisecond

// These limits are multiples of the wait for a silent peer.
const (
	// handshakeWaitFactor extends the wait for a peer that has accepted a connection, because both sides sync their
	// disks before they exchange messages.
	handshakeWaitFactor = 3
	// uncommittedTailWaitFactor sets the time that a peer with additional uncommitted entries gets to win an election.
	uncommittedTailWaitFactor = 6
)

// Report describes a server's log.
type Report struct {
	Term      raft.Term
	Last      raft.Mark // the last saved entry; a learner can't be elected, so it reports Committed here
	Committed raft.Mark
	Members   *raft.Members // the newest configuration in the log; nil for the founding one
	Refusing  []raft.ID     // the peers that refused the server's latest connection attempt
	// Pledge is the promise to ignore absent voters that the requesting server made before its restart, or nil.
	Pledge *Pledge
}

// Survey collects the terms and log positions that peers report to a server after it starts. They determine which
// candidates the server may support without risking a lost commit.
type Survey struct {
	self           raft.ID
	silentPeerWait time.Duration
	peers          []peer

	// The clock advances by rounds, and only after the first contact with any peer. The waits therefore don't expire
	// while this server is paused or its network is still down.
	clock           time.Duration
	connected       bool
	lastNewReportAt time.Duration // when the latest peer reported for the first time
}

type peer struct {
	id                 raft.ID
	unreachableAt      time.Duration // when the peer counts as unreachable, unless it responds
	refusesConnections bool          // the peer refuses connections from this server
	acceptedConnection bool          // the wait has already been extended for a handshake

	hasReported     bool
	term            raft.Term
	last, committed raft.Mark
	// configIndex is the log index of the peer's configuration, if that is newer than this server's.
	configIndex raft.Index
	// refusingPeers lists the servers that refuse this peer's connections, according to its latest report.
	refusingPeers []raft.ID
	// promise is the promise to ignore absent voters that this server made before its restart, as returned by the peer.
	// Its Absent list is empty if there is none.
	promise Pledge
}

// New starts a survey that waits the given time for a silent peer.
func New(self raft.ID, wait time.Duration) Survey { return Survey{self: self, silentPeerWait: wait} }

// Clone returns an independent copy.
func (s Survey) Clone() Survey {
	s.peers = slices.Clone(s.peers)
	return s
}

func (s *Survey) peer(id raft.ID) *peer {
	i := slices.IndexFunc(s.peers, func(p peer) bool { return p.id == id })
	if i < 0 {
		i = len(s.peers)
		s.peers = append(s.peers, peer{id: id, unreachableAt: s.clock + s.silentPeerWait})
	}
	return &s.peers[i]
}

// Include adds the members of a configuration to the survey.
func (s *Survey) Include(members *raft.Members) {
	for i := range members.Servers {
		if id := members.Servers[i].ID; id != s.self {
			s.peer(id)
		}
	}
}

// Exclude drops the servers that a committed configuration has removed.
func (s *Survey) Exclude(committed *raft.Members) {
	s.peers = slices.DeleteFunc(s.peers, func(p peer) bool { return committed.Removed(p.id) })
}

// RecordConnected records the first contact with a peer, which starts the survey's timeouts.
func (s *Survey) RecordConnected() { s.connected = true }

// RecordRefused records that a peer has refused a connection.
func (s *Survey) RecordRefused(id raft.ID) { s.peer(id).refusesConnections = true }

// isDown reports whether a peer refuses connections, and either a second server confirms that or none could.
func (s *Survey) isDown(p *peer) bool {
	couldConfirm := func(o peer) bool { return o.hasReported && !o.refusesConnections }
	confirms := func(o peer) bool { return slices.Contains(o.refusingPeers, p.id) }
	return p.refusesConnections && (slices.ContainsFunc(s.peers, confirms) || !slices.ContainsFunc(s.peers, couldConfirm))
}

// RecordAccepted records that a peer's process has accepted a connection. The wait is extended only once, so that a peer in a
// crash loop can't block elections.
func (s *Survey) RecordAccepted(id raft.ID) {
	p := s.peer(id)
	if !p.acceptedConnection && !p.hasReported {
		p.unreachableAt = s.clock + handshakeWaitFactor*s.silentPeerWait
	}
	p.refusesConnections = false
	p.acceptedConnection = true
}

// Record handles a peer's report. Only the log in the first report matters, because this server can't have forgotten
// anything that happened later. Further reports show which peers are still reachable.
func (s *Survey) Record(id raft.ID, r *Report, own *raft.Members) {
	s.connected = true
	p := s.peer(id)
	p.refusingPeers = r.Refusing
	p.unreachableAt = s.clock + s.silentPeerWait
	if p.hasReported {
		return
	}
	p.hasReported = true
	p.term = r.Term
	p.last = r.Last
	p.committed = r.Committed
	if r.Members != nil && r.Members.Index > own.Index {
		p.configIndex = r.Members.Index
		s.Include(r.Members)
	}
	s.lastNewReportAt = s.clock
	// Extend all waits, because whatever delayed this peer may also have delayed the others.
	for i := range s.peers {
		s.peers[i].unreachableAt = max(s.peers[i].unreachableAt, s.clock+s.silentPeerWait)
	}
}

// RecordPromise records a promise to ignore absent voters that this server made before its restart, and that a peer has
// returned with its report.
func (s *Survey) RecordPromise(id raft.ID, pledge *Pledge) {
	p := s.peer(id)
	p.promise = *pledge
	p.term = max(p.term, pledge.Term)
}

// Round advances the clock and returns the peers to ask, given the end of this server's log.
func (s *Survey) Round(own raft.Mark) (ask []raft.ID) {
	if s.connected {
		s.clock += Interval
	}
	needsConfirmation := slices.ContainsFunc(s.peers, func(p peer) bool { return p.refusesConnections && !p.isCoveredBy(own) })
	for i := range s.peers {
		if p := &s.peers[i]; !p.refusesConnections && (needsConfirmation || !p.isCoveredBy(own)) {
			ask = append(ask, p.id)
		}
	}
	return ask
}

// Term returns the highest reported term and a peer that reported it.
func (s *Survey) Term() (term raft.Term, from raft.ID) {
	for i := range s.peers {
		if p := &s.peers[i]; p.term > term {
			term = p.term
			from = p.id
		}
	}
	return term, from
}

// KnowsTerm reports whether enough peers have responded for Term to be trusted.
func (s *Survey) KnowsTerm(members *raft.Members) bool {
	return len(s.PeersBlockingVote(raft.Mark{Term: ^raft.Term(0)}, members)) == 0
}

// PeersBlockingVote returns the peers that may hold a commit that is missing from a candidate's log.
func (s *Survey) PeersBlockingVote(candidate raft.Mark, members *raft.Members) (ids []raft.ID) {
	mayHoldMore := func(id raft.ID) bool {
		return !slices.ContainsFunc(s.peers, func(p peer) bool { return p.id == id && p.isCoveredBy(candidate) })
	}
	outdated := slices.ContainsFunc(s.peers, func(p peer) bool { return p.configIndex > members.Index })
	if !outdated && !members.Quorum(mayHoldMore) {
		return nil
	}
	skipsSilent := !outdated && s.promisesCover(candidate, members)
	for i := range s.peers {
		if p := &s.peers[i]; (p.hasReported || !skipsSilent) && s.mayHoldMissingCommit(p, candidate) {
			ids = append(ids, p.id)
		}
	}
	return ids
}

// promisesCover reports whether this server's promises to ignore absent voters, made before its restart, prove that the
// silent peers hold no commit that the candidate is missing.
func (s *Survey) promisesCover(candidate raft.Mark, members *raft.Members) bool {
	var silent []raft.ID
	var holders []peer
	for _, id := range members.IDs() {
		i := slices.IndexFunc(s.peers, func(p peer) bool { return p.id == id && p.hasReported })
		switch {
		case id == s.self || !members.Votes(id):
		case i < 0:
			silent = append(silent, id)
		default:
			holders = append(holders, s.peers[i])
		}
	}
	for _, p := range holders {
		if len(p.promise.Absent) == 0 || !containsAll(p.promise.Absent, silent) {
			return false
		}
		if !p.isCoveredBy(candidate) || isOlder(candidate, p.promise.Last) {
			return false
		}
	}
	return len(holders) > 0
}

// PeersAhead returns the peers that have reported commits beyond the end of a log. It leaves out a learner if a voter has
// reported those entries too, because that voter can be elected even if it doesn't know that they are committed.
func (s *Survey) PeersAhead(last raft.Mark, members *raft.Members) (ids []raft.ID) {
	for i := range s.peers {
		p := &s.peers[i]
		isVoterWithEntries := func(o peer) bool { return members.Votes(o.id) && o.hasReported && !isOlder(o.last, p.committed) }
		if isOlder(last, p.committed) && (members.Votes(p.id) || !slices.ContainsFunc(s.peers, isVoterWithEntries)) {
			ids = append(ids, p.id)
		}
	}
	return ids
}

// ReachesQuorum reports whether this server and the peers that have responded could elect a leader.
func (s *Survey) ReachesQuorum(members *raft.Members) bool {
	return members.Quorum(func(id raft.ID) bool {
		hasResponded := func(p peer) bool { return p.id == id && p.hasReported && !p.refusesConnections }
		return id == s.self || slices.ContainsFunc(s.peers, hasResponded)
	})
}

func (s *Survey) mayHoldMissingCommit(p *peer, candidate raft.Mark) bool {
	switch {
	case isOlder(candidate, p.committed):
		return true
	case s.isDown(p) || s.clock >= p.unreachableAt:
		return false
	case !p.hasReported:
		return true
	}
	return isOlder(candidate, p.last) && s.clock < s.lastNewReportAt+uncommittedTailWaitFactor*s.silentPeerWait
}

// isCoveredBy reports whether a log that ends at mark is known to be as recent as the peer's.
func (p *peer) isCoveredBy(mark raft.Mark) bool { return p.hasReported && !isOlder(mark, p.last) }

// isOlder reports whether a log that ends at a is less up to date than one that ends at b, as in Raft's elections.
func isOlder(a, b raft.Mark) bool { return a.Term < b.Term || (a.Term == b.Term && a.Index < b.Index) }
