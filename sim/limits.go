package sim

import "time"

// How long the core may take to pay what it owes, in the second phase. Nothing here is tuned: each limit adds
// up what may happen one after the other, from the timeouts that replicas run with and from how far apart the
// plan has put them. The fleet tells how near its worlds have come to each.

// The timeouts of production. (core/raft and core/replica keep them to themselves, but for the first.)
const (
	electionBase     = 200 * time.Millisecond // raft.Config.Base
	heartbeat        = electionBase / 4
	longestPatience  = 8 * electionBase       // with who was slow lately …
	slowness         = 40 * electionBase      // … which is remembered so long
	snapshotPatience = 10 * electionBase      // until a leader asks for the same snapshot again
	resendChunks     = 500 * time.Millisecond // until the chunks of a snapshot are sent again
	holdCalls        = time.Second            // a replica keeps a call so long that it cannot serve
	silence          = 700 * time.Millisecond // … and a client believes one that says nothing to be gone
	stopLimit        = 5 * time.Second        // a server that resigns ends by then
)

// preferWithin is how long the winner of an election may still hand over to a lower voter, by the slowest clock.
const preferWithin = 2 * electionBase * (1_000_000 + 2*maxDriftPpm) / 1_000_000

// leftovers is how long what began before all healed may go on: a stream that carries more than a second of
// it is given up (links.reopen), and a slow disk needed up to 700 ms.
const leftovers = time.Second

// limits are those of one world.
type limits struct {
	leader   time.Duration // one leader, that all of the core follow, with an entry of its own committed
	commit   time.Duration // of something more in a leader's log
	catchUp  time.Duration // of something more by a replica
	handOver time.Duration // by a resigning leader
	answer   time.Duration // to a client, who may ask all others first
}

func (l *limits) of(kind debtKind) time.Duration {
	return [debtCount]time.Duration{l.leader, l.commit, l.catchUp, l.handOver, l.answer}[kind]
}

// limits adds up. A clock may run maxDriftPpm wrong, so every timeout takes that much longer.
func (w *world) limits() limits {
	far := min(w.farthest(w.plan.Network.delays()), healedFar)
	save := time.Duration(w.plan.Knobs.SaveMax) + maxEar
	exchange := far + save + far
	base := electionBase + electionBase*maxDriftPpm/1_000_000

	// A round: everybody asks once within two timeouts; then pre-votes, a vote for oneself saved, votes.
	round := 2*base + far + far + save + exchange
	// What a leader has in its log may first have to be found out to be missing, asked for, and sent.
	commit := heartbeat + 3*exchange
	l := limits{commit: commit + base, catchUp: snapshotPatience + resendChunks + base + 3*exchange}
	tired := time.Duration(0) // what was slow in the chaos is still waited for, and then nobody waits longer than usual
	if w.patience() > base {
		tired = (slowness + 2*longestPatience) * (1_000_000 + maxDriftPpm) / 1_000_000
	}
	// Without one who has yet to catch up there may be no majority for a first entry, or for a call.
	l.leader = leftovers + tired + base + time.Duration(w.lostRounds(far+save)+1)*round + l.catchUp
	if w.plan.Prefer {
		l.leader += 2*preferWithin + round
	}
	// An heir has one timeout to become level. Then it wins within a round, or it is another one's turn.
	l.handOver = time.Duration(len(w.core()))*base + tired + round
	clients := w.plan.Network.delays()
	if w.plan.Network.Clients != nil {
		clients = *w.plan.Network.Clients
	}
	l.answer = time.Duration(len(w.servers)-len(w.core())+1)*(holdCalls+silence+2*w.farthest(clients)) + l.catchUp
	return l
}

// patience is the longest of the core, by the slowest clock.
func (w *world) patience() time.Duration {
	longest := electionBase
	for _, s := range w.core() {
		longest = max(longest, s.status.Raft.Patience)
	}
	return longest * (1_000_000 + maxDriftPpm) / 1_000_000
}

// healedFar is the longest way between two replicas after all has healed.
const healedFar = electionBase / 10

// maxEar is how long the word of a disk takes to its replica.
const maxEar = 200 * time.Microsecond

// farthest is the longest that a packet takes, but for one in a million.
func (w *world) farthest(d Delays) time.Duration {
	switch d.Shape {
	case Exponential:
		return time.Duration(d.Min) + 14*time.Duration(d.Max-d.Min)/4 // e^-14
	case TwoMode:
		return 12 * time.Duration(d.Max)
	}
	return time.Duration(d.Max)
}

// lostRounds is how many elections in a row may come to nothing, but for one time in ten million. One may if
// so many stand before they have heard of each other that nobody need get a majority of the core's votes; and
// they stand at any time within one timeout.
func (w *world) lostRounds(unheard time.Duration) int {
	votes, least := len(w.voting(w.core())), len(w.checks.members().Voters)/2 // who has no more than that has lost
	if least == 0 {
		return 0
	}
	const one = 1_000_000
	lost := int64(one)
	for i := range (votes+least-1)/least - 1 { // beside the first one: any of the others, each within the time
		lost = lost * int64(votes-1-i) / int64(i+1) * int64(unheard) / int64(electionBase)
	}
	n := 0
	for chance := int64(10 * one); chance > 0 && lost > 0; chance = chance * min(lost, one*3/4) / one {
		n++
	}
	return n
}

// debtKind is one thing that the core owes.
type debtKind int

const (
	leaderDebt debtKind = iota
	commitDebt
	catchUpDebt
	handOverDebt
	answerDebt
	debtCount
)

var debtNames = [debtCount]string{"leader", "commit", "catch-up", "hand-over", "answers"}

// Heat says how near a run has come to each limit, in percent.
type Heat [debtCount]int

// Each calls do for every debt.
func (h *Heat) Each(do func(name string, percent int)) {
	for i, n := range h {
		do(debtNames[i], n)
	}
}

// took notes how long a debt has been open.
func (w *world) took(kind debtKind, open, limit time.Duration) {
	if limit > 0 {
		h := &w.stats.Heat[kind]
		*h = max(*h, int(100*open/limit))
	}
}
