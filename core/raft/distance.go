package raft

import "time"

// With Config.Adaptive, a leader that is very far from its quorum hands over. Such a server can win an election because
// it has the longest log, or its links can slow down later. Adaptive timeouts would keep it in office, and every write
// would take seconds.
//
// A slow commit doesn't show whether the disks or the links are slow. While a commit is overdue, the leader therefore
// times read rounds (read.go), which followers echo without waiting for their disks. It hands over after several slow
// rounds in a row.
//
// The leader cannot tell whether the others are closer to each other, so the handover is needless if all links are that
// slow. To keep leadership from circulating, a leader that was chosen by a transfer stays unless it has
// measured a normal round trip.

// distance is a leader's measurement of the round trip to its quorum.
type distance struct {
	round      uint64        // the read round that is being timed; 0: none
	since      time.Duration // when the last timed round was opened
	slowRounds int           // consecutive rounds that took over longestRoundTrip, since the last handover attempt
	slowTrip   time.Duration // how long the last round took, if it was slow; otherwise 0
	mayLeave   bool
}

// slowRoundsToLeave keeps a brief stall from causing a handover.
const slowRoundsToLeave = 3

// initialDistance is for a candidate that has just won. After a slow election, one slow round is enough evidence,
// because the servers that voted have already saved the term.
func (m *Machine) initialDistance() distance {
	if !m.cfg.Adaptive || m.now-m.delays.votedAt < longestGrowth {
		return distance{mayLeave: true}
	}
	return distance{mayLeave: !m.election.transfer, slowRounds: slowRoundsToLeave - 1}
}

// timeDistance finishes the timed round if a quorum has echoed it, and opens the next one when needed.
func (m *Machine) timeDistance() {
	l := &m.leading
	d := &l.distance
	if d.round != 0 && m.echoed() >= d.round {
		d.finish(m.now - d.since)
	}
	isOverdue := l.timing.entry != 0 && m.now-l.timing.since > longestRoundTrip
	isIdle := d.round == 0 && m.now-d.since > longestRoundTrip && l.transfer.to == 0
	seemsRemote := d.slowRounds > 0 || d.slowTrip != 0
	if m.cfg.Adaptive && isIdle && (isOverdue || seemsRemote) {
		l.round++
		d.round = l.round
		d.since = m.now
	}
}

func (d *distance) finish(took time.Duration) {
	d.round = 0
	if took > longestRoundTrip {
		d.slowRounds = min(d.slowRounds+1, slowRoundsToLeave)
		d.slowTrip = took
		return
	}
	d.slowRounds = 0
	d.slowTrip = 0
	d.mayLeave = d.mayLeave || took < longestGrowth
}

// handOverIfRemote offers leadership to another voter once the measurements show that this leader is remote.
func (m *Machine) handOverIfRemote(out *Output) {
	m.timeDistance()
	l := &m.leading
	isRemote := l.distance.slowRounds == slowRoundsToLeave
	if isRemote && l.distance.mayLeave && m.hard.Commit >= l.first && l.transfer.to == 0 {
		l.distance.slowRounds = 0 // if the transfer fails, writes continue until the next attempt
		m.transfer(0, out)
	}
}

func (d *distance) hash(h *hasher) {
	h.add(d.round, uint64(d.slowRounds))
	h.times(d.since, d.slowTrip)
	h.bools(d.mayLeave)
}
