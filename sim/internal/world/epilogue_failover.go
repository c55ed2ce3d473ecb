package world

import (
	"time"

	"parley/core/replica"
	"parley/sim/internal/coverage"
	"parley/sim/internal/result"
	"parley/sim/internal/timing"
	"parley/sim/plan"
)

// This file measures failover time. The liveness deadlines allow for the worst case, so they would miss a cluster that
// is consistently three times too slow. Some runs therefore end with failovers under standard conditions. A single slow
// failover proves nothing, but a batch of runs compares many of them with the expected times.

// TimedFailovers returns the feature that measures failover time.
func TimedFailovers() Feature {
	return Feature{Name: "timed failovers", Epilogue: &Epilogue{
		Due: func(w *World) bool { return w.Plan.Failovers },
		Run: (*World).timeFailovers,
	}}
}

// stagger is the interval between the campaigns of two followers. It matches raft.Config.Stagger.
const stagger = 25 * time.Millisecond

// timeFailovers removes the leader in four different ways, and times each failover.
func (w *World) timeFailovers() {
	if !w.canFailOver() {
		return
	}
	saved := w.Plan
	defer func() { w.Plan = saved }()
	w.Plan.Network = plan.ReliableNetwork()
	w.Plan.Knobs = plainReplicaKnobs(&saved.Knobs)
	w.Plan.Network.Streams = true
	w.restartAll() // discard the latencies that replicas have observed

	// An election takes at most 13 packets and saves of a millisecond each, plus 5 ms for a disconnect hint. The
	// first-ranked follower campaigns within one stagger, and the second within another.
	const election = 20 * time.Millisecond
	w.timeFailover("crash", 2*stagger+election, (*Server).crash)
	w.timeFailover("hand-over", election, func(s *Server) { s.take(replica.Resign{}) })
	w.timeFailover("silence", timing.ElectionBase+2*stagger+election, func(s *Server) { s.Paused = true })
	w.timeFailover("hung disk", timing.ElectionBase+timing.Heartbeat+election, func(s *Server) {
		s.Stalled++
		w.load(s, func() bool { return s.Stalled > 0 })
	})
	w.checkPreferredLeader()
}

// checkPreferredLeader checks that the lowest voter becomes leader in two cases: when all servers start at about the
// same time, and when the leader crashes under load while one follower lags slightly.
func (w *World) checkPreferredLeader() {
	if !w.waitUntilCaughtUp() {
		return
	}
	r := w.Roll("take over", 0)
	w.announce("all replicas start within a timeout")
	w.shutDown()
	for _, s := range w.members() {
		w.After(r.Between(0, timing.ElectionBase), "birth", uint64(s.ID), s.start)
	}
	w.requireLowestLeads()
	if !w.waitUntilCaughtUp() {
		return
	}
	old := w.leader()
	voters := w.voting(w.Servers)
	w.announce("n%d dies while it writes", old.ID)
	w.exiles.cut[old.ID][voters[r.UpTo(len(voters))].ID] = true
	w.load(old, func() bool { return true })
	w.run(w.now + 2*loadEvery)
	w.pardon()
	old.crash()
	w.requireLowestLeads()
	old.start()
}

// requireLowestLeads waits for a stable leader. If the plan sets Prefer, it must be the running voter with the lowest
// ID.
func (w *World) requireLowestLeads() {
	w.Checks.Looked("liveness")
	if !w.runUntil(time.Minute, func() bool { s := w.leader(); return s != nil && w.now > s.won+timing.PreferWithin }) {
		w.fail("liveness", "there is no stable leader after a minute without faults")
		return
	}
	lead := w.leader()
	lowest := w.best(func(s *Server) uint64 { return bit(w.Checks.Members().Votes(s.ID)) })
	switch {
	case lead == lowest:
		w.Mark(coverage.LowestLeads, lead.Name)
	case w.Plan.Prefer:
		w.fail("liveness", "the voter with the lowest ID should have taken over, but n%d leads although n%d is running",
			lead.ID, lowest.ID)
	default:
		w.Mark(coverage.HigherLeads, lead.Name)
	}
}

func (w *World) timeFailover(cause string, usual time.Duration, strike func(*Server)) {
	if !w.waitUntilCaughtUp() {
		return
	}
	old := w.leader()
	began := w.now
	w.announce("a failover is timed: %s of n%d", cause, old.ID)
	strike(old)
	if !w.runUntil(time.Minute, func() bool { return w.hasNewLeader(old) }) {
		w.fail("liveness", "there is no new leader a minute after the leader's %s", cause)
		return
	}
	w.stats.Failovers = append(w.stats.Failovers, result.Failover{Cause: cause, Took: w.now - began, Usual: usual})
	old.crash()
	old.clearDiskFaults()
	w.run(w.now + stagger) // wait until all peers have noticed the crash
	old.start()
}
