package sim

import (
	"time"

	"parley/core/replica"
)

// How soon a leader is found. The limits of liveness allow for the worst luck, and so let pass a cluster that always takes
// three times as long. So a world ends with failovers under conditions that are the same in all worlds. One that is slow
// proves nothing; a fleet compares many with what is usual.

// Failover is how long a cluster had no leader that commits.
type Failover struct {
	Cause string        // what happened to the leader
	Took  time.Duration // until its successor had committed an entry
	Usual time.Duration // more than 99 in 100 take no longer
}

// stagger is the time between the turns of two followers to stand: raft.Config.Stagger.
const stagger = 25 * time.Millisecond

// timeFailovers takes the leader away in four ways, one after the other.
func (w *world) timeFailovers() {
	plan := w.plan
	defer func() { w.plan = plan }()
	w.plan.Network, w.plan.Knobs = plainNetwork(), plan.Knobs.plainReplicas()
	w.plan.Network.Streams = true
	w.restartAll() // nobody remembers who was slow

	// An election takes at most 13 packets and saves of a millisecond, and a hint 5 ms. The first in rank stands within one
	// stagger, the second within another.
	const election = 20 * time.Millisecond
	w.timeFailover("crash", 2*stagger+election, (*server).crash)
	w.timeFailover("hand-over", election, func(s *server) { s.take(replica.Resign{}) })
	w.timeFailover("silence", electionBase+2*stagger+election, func(s *server) { s.paused = true })
	w.timeFailover("hung disk", electionBase+heartbeat+election, func(s *server) {
		s.stalled++
		w.load(s, func() bool { return s.stalled > 0 })
	})
	w.takeOver()
}

// The marks of takeOver. Without Plan.Prefer they show how often the lowest voter wins by itself.
const (
	LowestLeads Mark = "the lowest voter that runs has taken over"
	HigherLeads Mark = "another than the lowest voter has taken over"
)

// takeOver starts all servers at about the same time. Then the leader dies while it writes, and one follower is a little behind.
func (w *world) takeOver() {
	if !w.calm() {
		return
	}
	r := w.dice.roll(diceLife, hashText("take over"))
	w.announce("all replicas start within a timeout")
	w.shutDown()
	for _, s := range w.members() {
		w.after(r.between(0, electionBase), "birth", uint64(s.id), s.start)
	}
	if w.lowestLeads(); !w.calm() {
		return
	}
	old, voters := w.leader(), w.voting(w.servers)
	w.announce("n%d dies while it writes", old.id)
	w.exiles.cut[old.id][voters[r.upTo(len(voters))].id] = true
	w.load(old, func() bool { return true })
	w.run(w.now + 2*loadEvery)
	w.pardon()
	old.crash()
	w.lowestLeads()
	old.start()
}

// lowestLeads waits for a leader that stays, and demands that no lower voter runs.
func (w *world) lowestLeads() {
	w.checks.looked(ofLiveness)
	if !w.runUntil(time.Minute, func() bool { s := w.leader(); return s != nil && w.now > s.won+preferWithin }) {
		w.fail("liveness", "a minute without faults, and no leader stays")
		return
	}
	lead, lowest := w.leader(), w.best(func(s *server) uint64 { return bit(w.checks.members().Votes(s.id)) })
	switch {
	case lead == lowest:
		w.mark(LowestLeads, lead.name)
	case w.plan.Prefer:
		w.fail("liveness", "the lowest voter does not take over: n%d leads, and n%d runs", lead.id, lowest.id)
	default:
		w.mark(HigherLeads, lead.name)
	}
}

func (w *world) timeFailover(cause string, usual time.Duration, strike func(*server)) {
	if !w.calm() {
		return
	}
	old, began := w.leader(), w.now
	w.announce("a failover is timed: %s of n%d", cause, old.id)
	strike(old)
	if !w.runUntil(time.Minute, func() bool { return w.succeeded(old) }) {
		w.fail("liveness", "no successor a minute after the leader's %s", cause)
		return
	}
	w.stats.Failovers = append(w.stats.Failovers, Failover{cause, w.now - began, usual})
	old.crash()
	old.mendDisk()
	w.run(w.now + stagger) // until all have heard of that
	old.start()
}
