package scenario

import (
	"time"

	"parley/core/replica"
	"parley/sim/internal/cluster"
	"parley/sim/internal/coverage"
	"parley/sim/internal/result"
	"parley/sim/internal/timing"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// This file measures failover time. The liveness deadlines allow for the worst case, so they would miss a cluster that
// is consistently three times too slow. Some runs therefore end with failovers under standard conditions. A single slow
// failover proves nothing, but a batch of runs compares many of them with the expected times.

// TimedFailovers returns the feature that measures failover time.
func TimedFailovers() world.Feature {
	return world.Feature{Name: "timed failovers", Epilogue: &world.Epilogue{
		Due: func(w *world.World) bool { return w.Plan.Failovers },
		Run: timeFailovers,
	}}
}

// stagger is the interval between the campaigns of two followers. It matches raft.Config.Stagger.
const stagger = 25 * time.Millisecond

// timeFailovers removes the leader in four different ways, and times each failover.
func timeFailovers(w *world.World) {
	if !w.CanFailOver() {
		return
	}
	saved := w.Plan
	defer func() { w.Plan = saved }()
	w.Plan.Network = plan.ReliableNetwork()
	w.Plan.Knobs = defaultKnobsFrom(&saved.Knobs)
	w.Plan.Network.Streams = true
	w.RestartAll() // discard the latencies that replicas have observed

	// An election takes at most 13 packets and saves of a millisecond each, plus 5 ms for a disconnect hint. The
	// first-ranked follower campaigns within one stagger, and the second within another.
	const election = 20 * time.Millisecond
	timeFailover(w, "crash", 2*stagger+election, (*cluster.Server).Crash)
	timeFailover(w, "hand-over", election, func(s *cluster.Server) { s.Take(replica.Resign{}) })
	timeFailover(w, "silence", timing.ElectionBase+2*stagger+election, func(s *cluster.Server) { s.Paused = true })
	timeFailover(w, "hung disk", timing.ElectionBase+timing.Heartbeat+election, func(s *cluster.Server) {
		s.Stalled++
		w.Load(s, func() bool { return s.Stalled > 0 })
	})
	checkPreferredLeader(w)
}

// checkPreferredLeader checks that the lowest voter becomes leader in two cases: when all servers start at about the
// same time, and when the leader crashes under load while one follower lags slightly.
func checkPreferredLeader(w *world.World) {
	if !w.WaitUntilCaughtUp() {
		return
	}
	r := w.Roll("take over", 0)
	w.RecordScenarioStep("all replicas start within a timeout")
	w.ShutDown()
	for _, s := range w.Members() {
		w.After(r.Between(0, timing.ElectionBase), "birth", uint64(s.ID), s.Start)
	}
	requireLowestLeads(w)
	if !w.WaitUntilCaughtUp() {
		return
	}
	old := w.Leader()
	voters := w.Voting(w.Servers)
	w.RecordScenarioStep("n%d dies while it writes", old.ID)
	w.Exiles.SetCut(old.ID, voters[r.UpTo(len(voters))].ID, true)
	w.Load(old, func() bool { return true })
	w.Run(w.Now() + 2*cluster.LoadEvery)
	w.Pardon()
	old.Crash()
	requireLowestLeads(w)
	old.Start()
}

// requireLowestLeads waits for a stable leader. If the plan sets Prefer, it must be the running voter with the lowest
// ID.
func requireLowestLeads(w *world.World) {
	w.Checks.Looked("liveness")
	if !w.RunUntil(time.Minute, func() bool { s := w.Leader(); return s != nil && w.Now() > s.ElectedAt()+timing.PreferWithin }) {
		w.Fail("liveness", "there is no stable leader after a minute without faults")
		return
	}
	lead := w.Leader()
	lowest := w.Best(func(s *cluster.Server) uint64 { return cluster.Bit(w.Checks.Members().Votes(s.ID)) })
	switch {
	case lead == lowest:
		w.Mark(coverage.LowestLeads, lead.Name)
	case w.Plan.Prefer:
		w.Fail("liveness", "the voter with the lowest ID should have taken over, but n%d leads although n%d is running",
			lead.ID, lowest.ID)
	default:
		w.Mark(coverage.HigherLeads, lead.Name)
	}
}

func timeFailover(w *world.World, cause string, usual time.Duration, strike func(*cluster.Server)) {
	if !w.WaitUntilCaughtUp() {
		return
	}
	old := w.Leader()
	began := w.Now()
	w.RecordScenarioStep("a failover is timed: %s of n%d", cause, old.ID)
	strike(old)
	if !w.RunUntil(time.Minute, func() bool { return w.HasNewLeader(old) }) {
		w.Fail("liveness", "there is no new leader a minute after the leader's %s", cause)
		return
	}
	w.Stats.Failovers = append(w.Stats.Failovers, result.Failover{Cause: cause, Took: w.Now() - began, Usual: usual})
	old.Crash()
	old.ClearDiskFaults()
	w.Run(w.Now() + stagger) // wait until all peers have noticed the crash
	old.Start()
}
