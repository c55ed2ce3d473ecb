package raft

import (
	"slices"
	"time"
)

// Adaptive timeouts keep a cluster available when its disks or links stay slow.
//
// Raft makes progress only if saving and delivering a message takes much less time than the election timeout. With
// fixed timeouts, a disk that needs seconds per sync makes every election expire before its votes are durable, and a
// slow link makes every leader step down before its quorum can respond. Raising the timeout for everyone would slow
// down failover in healthy clusters.
//
// We therefore distinguish two kinds of timeouts. The timeout after which a follower suspects its leader (patience.go)
// determines the failover time. It stays short, because a false suspicion usually ends with a rejected pre-vote;
// leader_link.go describes the exception. The timeouts in this file abort work in progress, so they grow with the
// delays that the server has measured:
//
//   - An election round starts only when the server's vote is durable. Until the round ends, the server neither
//     campaigns nor grants pre-votes. A candidate keeps accepting late votes until a quorum grants it pre-votes for the
//     next term, and each election without a winner doubles the next round. A candidate that gives way to another
//     also waits three recent round trips.
//   - A leader waits for its quorum three times as long as the longest recent wait, including waits that expired.
//     While it commits on slow disks, it waits at least as long as a save takes, up to the longest timeout in
//     patience.go. A short stall of one voter counts as a wait (timeStall).
//   - A leader with a slow save hands over only when another voter has already saved later entries and is much faster,
//     or when the save exceeds longestSaveWait. If all disks are slow, a new leader would not help.
//   - A leadership transfer waits twice as long as the successor needs to save entries, but is aborted early if the
//     successor stops responding or declines.
//   - ReadTimeout tells callers how long to wait for a read index.
//
// Every timeout has an upper bound, and measurements expire, so the timeouts return to normal after a slow period. Long
// silences are excluded from the latency of saves and reads, because they indicate an outage.
//
// None of this affects safety. Elections, commits and reads depend on terms, durable votes and quorums, and this
// package has no leader lease. A wrong estimate can only cause an unnecessary election or delay a necessary one.

// Upper bounds of the adaptive timeouts, in multiples of the election timeout Config.Base.
const (
	longestCampaign   = 40
	longestQuorumWait = 32
	longestReadWait   = 64
	// longestSaveWait is how long a leader waits for its own save if no other voter has saved the entries either.
	longestSaveWait = 75
)

// peakDecayTime is how long a slow period affects timeouts after it has ended.
const peakDecayTime = 50 * time.Second

// peakDelay is the longest recent measurement of a delay. Its value decays linearly to zero within peakDecayTime.
type peakDelay struct{ duration, at time.Duration }

func (p peakDelay) value(now time.Duration) time.Duration {
	return p.duration / (peakDecayTime / time.Second) * (max(0, peakDecayTime-(now-p.at)) / time.Second)
}

func (p *peakDelay) record(now, took time.Duration) {
	if took > p.value(now) {
		*p = peakDelay{took, now}
	}
}

// stopwatch measures the latency of one request at a time.
type stopwatch struct {
	peakDelay
	request   uint64 // the log index or read ID being timed; 0 if the stopwatch is stopped
	startedAt time.Duration
	latest    time.Duration // the last measurement
	// isLowerBound is true if a period in which the peer was unreachable has been subtracted from the running
	// measurement.
	isLowerBound bool
}

// estimate returns the latency to expect. A single fast request ends a slow period. The factor of two allows for a save
// that has to wait for the previous save.
func (s *stopwatch) estimate(now time.Duration) time.Duration { return min(s.value(now), 2*s.latest) }

func (s *stopwatch) start(now time.Duration, request uint64) {
	if s.request == 0 {
		s.request = request
		s.startedAt = now
	}
}

func (s *stopwatch) finish(now time.Duration) {
	took := now - s.startedAt
	if !s.isLowerBound || took > s.latest {
		s.latest = took
	}
	s.record(now, took)
	s.cancel()
}

func (s *stopwatch) cancel() { *s = stopwatch{peakDelay: s.peakDelay, latest: s.latest} }

func (s *stopwatch) hash(h *hasher) {
	h.add(s.request)
	h.times(s.duration, s.at, s.startedAt, s.latest)
	h.bools(s.isLowerBound)
}

// delays holds the latencies that a server has measured for its adaptive timeouts.
type delays struct {
	votedAt time.Duration // when this server last sent its vote or requested votes
	// roundEnd is the earliest time at which this server abandons the election in which it last voted.
	roundEnd time.Duration
	// rounds tracks how long recent failed elections lasted, and how long responses to vote requests took.
	rounds pace
	quorum peakDelay // the longest recent wait for a quorum, including waits that expired
	reads  stopwatch
	gaps   heartbeatGaps
	lag    commitLag
}

// voteSent starts the timeout of the current election once this server's vote is durable and has been sent, so the time
// spent saving the vote doesn't count.
func (m *Machine) voteSent() {
	if !m.isAwaitingElectionResult() {
		return
	}
	round := m.shortestRound()
	// The voters still have to save their votes, and their disks may be as slow as this server's.
	if m.role == Candidate {
		round = max(round, min(2*m.lately(&m.disk.pace), longestCampaign*m.cfg.Base))
	}
	m.delays.votedAt = m.now
	m.delays.roundEnd = m.now + round
	m.election.at = m.delays.roundEnd + m.random.below(m.shortestRound())
}

// isAwaitingElectionResult reports whether this server has voted in an election whose result it does not know.
func (m *Machine) isAwaitingElectionResult() bool {
	return m.hard.Vote != 0 && m.termLeader == 0
}

// isVoting reports whether it is too early to abandon the election in which this server has voted.
func (m *Machine) isVoting() bool {
	return m.isAwaitingElectionResult() && (!m.voteSaved() || m.now < m.delays.roundEnd)
}

// withholdsPreVote reports whether this server must withhold its pre-vote from a server for now. When elections keep
// failing, the previous candidate has to wait until its voters have had a chance to campaign.
func (m *Machine) withholdsPreVote(from ID) bool {
	keepsFailing := m.isAwaitingElectionResult() && from == m.hard.Vote && m.lately(&m.delays.rounds) >= m.cfg.Base
	return m.isVoting() || (keepsFailing && m.now < m.delays.roundEnd+2*m.shortestRound())
}

// backOff doubles the time allowed for the next election if the term that is ending had no winner.
func (m *Machine) backOff() {
	if m.isAwaitingElectionResult() {
		m.note(&m.delays.rounds, m.shortestRound())
		m.election.gaveWay = false
	}
}

// timeVote measures the latency of a response to this candidate's vote request. A new leader has no other measurement
// of the round-trip time.
func (m *Machine) timeVote(msg *Message) {
	if m.role == Candidate && msg.Term == m.hard.Term && m.election.votes != 0 {
		took := min(m.now-m.delays.votedAt, mostPatience*m.cfg.Base)
		m.note(&m.delays.rounds, took)
		m.delays.quorum.record(m.now, took)
	}
}

// timeQuorum measures a leader's wait for its quorum when that wait has ended or expired. Measuring it earlier would
// let a minority's responses keep extending the timeout. A wait that outlasts the timeout counts as the timeout.
func (m *Machine) timeQuorum(lastHeard time.Duration) {
	silence := m.now - lastHeard
	m.delays.quorum.record(m.now, min(silence, m.quorumPatience()))
	m.ignoreOutage(silence)
}

// timeStall counts a short silence of one voter as a wait of one election timeout for the quorum. On lossy links, such
// retransmissions eventually coincide, and the first time would otherwise depose the leader.
func (m *Machine) timeStall(p *peer) {
	silence := m.now - p.heard
	if silence >= m.cfg.Base && silence < mostPatience*m.cfg.Base && m.Members().Votes(p.id) {
		m.delays.quorum.record(m.now, m.cfg.Base)
	}
}

// timeFirstResponse notes whether a new leader has waited very long for the servers that elected it. They have already
// saved the term, so that wait measures only the network. Another server may complete the quorum a moment earlier.
func (m *Machine) timeFirstResponse(p *peer) {
	if m.election.transfer {
		return
	}
	l := &m.leading
	wonAt := l.clockAt
	if m.now-wonAt > longestRoundTrip && m.quorumHeard() == wonAt {
		l.waited = true
	}
	// A first response that arrives later than this indicates the end of an outage, not a long round trip.
	isRecent := m.now-wonAt < longestQuorumWait*m.cfg.Base
	if l.waited && isRecent && m.votedBy(p.id) && p.heard == wonAt {
		l.remote = true
	}
}

// handOverIfRemote offers leadership to another voter if this leader is very far from its quorum. Such a server can win
// because it has the longest log, and adaptive timeouts would then keep it in office.
//
// Heavy packet loss, or links that are all this slow, can cause a needless handover. A leader that was chosen by a
// transfer stays, so leadership doesn't keep moving. We don't repeat the measurement later in the term, because
// retransmissions and full links cause equally slow round trips within the supported range.
func (m *Machine) handOverIfRemote(out *Output) {
	if l := &m.leading; l.remote && m.hard.Commit >= l.first && l.transfer.to == 0 {
		l.remote = false
		l.waited = false
		m.transfer(0, out)
	}
}

// grownQuorumWait returns a lower bound for the leader's quorum timeout (quorumPatience), based on recent waits.
func (m *Machine) grownQuorumWait() time.Duration {
	return min(3*m.delays.quorum.value(m.now), longestQuorumWait*m.cfg.Base)
}

// slowDiskQuorumWait returns a lower bound for the leader's quorum timeout, based on disk latency. An election takes
// several saves, so on slow disks it costs much more than waiting for a retransmission. The bound expires a few seconds
// after the last write.
func (m *Machine) slowDiskQuorumWait() time.Duration {
	return min(m.lately(&m.disk.pace), m.lately(&m.commits), mostPatience*m.cfg.Base)
}

// timeAppend starts to measure how long a peer takes to save and acknowledge entries.
func (m *Machine) timeAppend(p *peer, entries []Entry) {
	if len(entries) > 0 {
		p.latency.start(m.now, uint64(entries[0].Index))
	}
}

// timeAck ends the measurement that timeAppend started. A slow peer still responds to heartbeats, so a long silence
// means that the peer was unreachable, and is excluded from its latency.
func (m *Machine) timeAck(p *peer, msg *Message) {
	silence := m.now - p.heard
	if p.match == 0 && silence < longestQuorumWait*m.cfg.Base { // a peer cannot respond until it has saved the new term
		silence = 0
	}
	if p.latency.request != 0 && silence >= mostPatience*m.cfg.Base {
		p.latency.startedAt = min(p.latency.startedAt+silence, m.now)
		p.latency.isLowerBound = true
	}
	switch {
	case p.latency.request == 0:
	case msg.Reject || msg.Full || silence >= max(mostPatience*m.cfg.Base, m.grownQuorumWait()):
		p.latency.cancel()
	case uint64(msg.Index) >= p.latency.request:
		p.latency.finish(m.now)
	}
}

// transferWait returns how long the target of a leadership transfer has to catch up. The target then has the same time
// again to start its campaign.
func (m *Machine) transferWait(to ID) time.Duration {
	return min(max(m.cfg.Base, 2*m.peer(to).latency.estimate(m.now)), longestSaveWait*m.cfg.Base)
}

// watchCampaign lets the leader notice if a slow leadership transfer target declines to campaign after TimeoutNow. It
// starts a new heartbeat round (as for a read index), which the target echoes only if it declines. The leader can then
// abort the transfer early.
func (m *Machine) watchCampaign() {
	l := &m.leading
	l.transfer.since = m.now
	if l.transfer.until > m.now+m.cfg.Base {
		l.round++
		l.transfer.round = l.round
	}
}

func (t *transfer) noteResponse(msg *Message) {
	if msg.From == t.to && t.round != 0 {
		t.declined = msg.Round >= t.round
	}
}

// transferHasFailed reports whether the target of a leadership transfer is silent or has declined, so that waiting for
// its disk is pointless.
func (m *Machine) transferHasFailed() bool {
	t := &m.leading.transfer
	return m.now >= t.since+m.cfg.Base && (t.declined || !m.alive(m.peer(t.to)))
}

// reportCampaign responds to the old leader while its successor saves the vote for itself. The response is in the old
// term, which is still the durable one, and acknowledges neither entries nor reads.
func (m *Machine) reportCampaign(heartbeat *Message, out *Output) {
	if m.role == Candidate && m.election.transfer && heartbeat.Term == m.disk.hard.Term {
		m.send(out, Message{Kind: AppendReply, To: heartbeat.From, Term: heartbeat.Term, Full: m.full})
	}
}

// tooSlowToSucceed reports whether this server's disk is too slow for it to take over as leader. That is the case if
// the pending Save is overdue, even allowing for a disk that is always slow.
func (m *Machine) tooSlowToSucceed() bool {
	isUsual := m.now-m.disk.since < 2*m.lately(&m.disk.pace)
	return m.diskHung() && !isUsual
}

// isSlow reports whether a peer saves entries so slowly that another voter could take over as leader much sooner.
func (m *Machine) isSlow(p *peer) bool {
	latency := p.latency.estimate(m.now)
	return latency > m.cfg.Base/2 && slices.ContainsFunc(m.leading.peers, func(o peer) bool {
		isReady := m.Members().Votes(o.id) && m.IsResponsive(o.id) && o.match >= m.hard.Commit
		return isReady && 3*o.latency.estimate(m.now) < latency
	})
}

// slowerThanPeerAt returns the time at which the leader's pending disk write will have taken so long that the given
// peer would be a better leader.
func (m *Machine) slowerThanPeerAt(p *peer) time.Duration {
	if p.match <= m.disk.saved || p.full || !m.Members().Votes(p.id) {
		return never
	}
	return m.disk.since + 3*p.latency.estimate(m.now)
}

// firstOutpacedAt returns the earliest time at which a leader's pending Save may count as hung.
func (m *Machine) firstOutpacedAt() time.Duration {
	at := m.disk.since + longestSaveWait*m.cfg.Base
	for i := range m.leading.peers {
		at = min(at, m.slowerThanPeerAt(&m.leading.peers[i]))
	}
	return at
}

// fasterHeir chooses a leadership transfer target among the voters whose disks are much faster than this leader's. It
// returns 0 if there is none.
func (m *Machine) fasterHeir() ID {
	var faster []ID
	for i := range m.leading.peers {
		if p := &m.leading.peers[i]; m.now >= m.slowerThanPeerAt(p) {
			faster = append(faster, p.id)
		}
	}
	return m.heir(faster)
}

// timeReads ends the measurement of read index latency if the request being timed is among those that have just been
// decided.
func (m *Machine) timeReads(grants []Grant) {
	s := &m.delays.reads
	for _, g := range grants {
		switch {
		case s.request == 0 || g.ID != s.request:
		case g.OK:
			s.finish(m.now)
		default:
			s.cancel()
		}
	}
}

// ignoreOutage discards the measurement of a read if the silence that has just ended was a partition
// rather than latency.
func (m *Machine) ignoreOutage(silence time.Duration) {
	if silence >= mostPatience*m.cfg.Base && silence >= m.ReadTimeout() {
		m.delays.reads.cancel()
	}
}

// ReadTimeout returns how long a caller should wait for a read index, based on recent reads.
func (m *Machine) ReadTimeout() time.Duration {
	return min(3*m.delays.reads.estimate(m.now), longestReadWait*m.cfg.Base)
}

func (m *Machine) hashDelays(h *hasher) {
	d := &m.delays
	h.add(uint64(m.election.polls))
	h.times(d.votedAt, d.roundEnd, d.rounds.longest, d.rounds.before, d.rounds.since, d.quorum.duration, d.quorum.at)
	d.reads.hash(h)
	h.add(uint64(d.lag.term), uint64(d.lag.commit), uint64(d.lag.since))
	h.add(uint64(d.gaps.count))
	h.times(d.gaps.duration, d.gaps.at, d.gaps.steadyAt)
	h.bools(d.lag.wasLate, m.leading.transfer.declined, m.leading.remote, m.leading.waited)
	h.add(m.leading.transfer.round, uint64(m.leading.transfer.since))
	for i := range m.leading.peers {
		m.leading.peers[i].latency.hash(h)
		h.times(m.leading.peers[i].tailAt)
		m.leading.peers[i].flow.hash(h)
	}
}
