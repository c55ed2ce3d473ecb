package world

import (
	"time"

	"parley/sim/internal/cluster"
	"parley/sim/internal/result"
	"parley/sim/internal/timing"
	"parley/sim/plan"
)

// How long the core may take to pay what it owes, in the second phase. Nothing here is tuned: each limit adds
// up what may happen one after the other, from the timeouts that replicas run with and from how far apart the
// plan has put them. The fleet tells how near its worlds have come to each.

// limits are those of one world.
type limits struct {
	leader   time.Duration // one leader, that all of the core follow, with an entry of its own committed
	commit   time.Duration // of something more in a leader's log
	catchUp  time.Duration // of something more by a replica
	handOver time.Duration // by a resigning leader
	answer   time.Duration // to a client, who may ask all others first
}

func (l *limits) of(kind result.Deadline) time.Duration {
	return [result.Deadlines]time.Duration{l.leader, l.commit, l.catchUp, l.handOver, l.answer}[kind]
}

// limits adds up. A clock may run timing.MaxDriftPpm wrong, so every timeout takes that much longer.
func (w *World) limits() limits {
	far := min(w.farthest(w.Plan.Network.PeerDelays()), cluster.HealedFar)
	save := time.Duration(w.Plan.Knobs.SaveMax) + timing.SaveReplyDelay
	exchange := far + save + far
	base := timing.ElectionBase + timing.ElectionBase*timing.MaxDriftPpm/1_000_000

	// A round: everybody asks once within two timeouts; then pre-votes, a vote for oneself saved, votes.
	round := 2*base + far + far + save + exchange
	// What a leader has in its log may first have to be found out to be missing, asked for, and sent.
	commit := timing.Heartbeat + 3*exchange
	l := limits{commit: commit + base, catchUp: timing.SnapshotRetry + timing.ResendChunks + base + 3*exchange}
	tired := time.Duration(0) // what was slow in the chaos is still waited for, and then nobody waits longer than usual
	if w.patience() > base {
		tired = (timing.SlowPeerMemory + 2*timing.LongestTimeout) * (1_000_000 + timing.MaxDriftPpm) / 1_000_000
	}
	// Without one who has yet to catch up there may be no majority for a first entry, or for a call.
	l.leader = cluster.Leftovers + time.Duration(w.Plan.Knobs.SlowSave) + tired + base + time.Duration(w.lostRounds(far+save)+1)*round + l.catchUp
	if w.Plan.Prefer {
		l.leader += 2*timing.PreferWithin + round
	}
	l.leader += w.grownWaits()
	// An heir has one timeout to become level. Then it wins within a round, or it is another one's turn.
	l.handOver = time.Duration(len(w.Core()))*base + tired + round
	clients := w.Plan.Network.PeerDelays()
	if w.Plan.Network.Clients != nil {
		clients = *w.Plan.Network.Clients
	}
	l.answer = time.Duration(len(w.Servers)-len(w.Core())+1)*(timing.HoldCalls+timing.ClientSilence+2*w.farthest(clients)) + l.catchUp
	return l
}

// grownWaits is how much longer a leader outside the core may stay in office, because the chaos has delayed its quorum.
func (w *World) grownWaits() (d time.Duration) {
	for _, s := range w.Servers {
		if w.Exiles.Holds(s.ID) {
			d = max(d, w.Checks.QuorumWait(&s.Server)-timing.ElectionBase)
		}
	}
	return d
}

// patience is the longest of the core, by the slowest clock.
func (w *World) patience() time.Duration {
	longest := timing.ElectionBase
	for _, s := range w.Core() {
		longest = max(longest, s.Status.Raft.Patience)
	}
	return longest * (1_000_000 + timing.MaxDriftPpm) / 1_000_000
}

// farthest is the longest that a packet takes, but for one in a million.
func (w *World) farthest(d plan.Delays) time.Duration {
	switch d.Shape {
	case plan.Exponential:
		return time.Duration(d.Min) + 14*time.Duration(d.Max-d.Min)/4 // e^-14
	case plan.TwoMode:
		return 12 * time.Duration(d.Max)
	}
	return time.Duration(d.Max)
}

// lostRounds is how many elections in a row may come to nothing, but for one time in ten million. One may if
// so many stand before they have heard of each other that nobody need get a majority of the core's votes; and
// they stand at any time within one timeout.
func (w *World) lostRounds(unheard time.Duration) int {
	votes, least := len(w.Voting(w.Core())), len(w.Checks.Members().Voters)/2 // who has no more than that has lost
	if least == 0 {
		return 0
	}
	const one = 1_000_000
	lost := int64(one)
	for i := range (votes+least-1)/least - 1 { // beside the first one: any of the others, each within the time
		lost = lost * int64(votes-1-i) / int64(i+1) * int64(unheard) / int64(timing.ElectionBase)
	}
	n := 0
	for chance := int64(10 * one); chance > 0 && lost > 0; chance = chance * min(lost, one*3/4) / one {
		n++
	}
	return n
}

// took notes how long a debt has been open.
func (w *World) took(kind result.Deadline, open, limit time.Duration) {
	if limit > 0 {
		h := &w.Stats.Heat[kind]
		*h = max(*h, int(100*open/limit))
	}
}
