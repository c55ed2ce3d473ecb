package world

import (
	"slices"
	"time"

	"parley/core/chat"
	"parley/sim/internal/chatfuzz"
	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// This file implements the epilogue in which package chatfuzz uses a few features heavily. Like the jobs epilogue, it
// founds a new cluster, so that it has every feature regardless of the plan.

// Swarm is a pseudo-fault that ends the run with about Arg commands of this epilogue.
const Swarm plan.FaultKind = "swarm"

// SwarmCommands returns the number of commands that the swarm epilogue will send.
func (w *World) SwarmCommands() int {
	i := slices.IndexFunc(w.pinned, func(f plan.Fault) bool { return f.Kind == Swarm })
	if i < 0 {
		return 0
	}
	return int(min(w.pinned[i].Arg, 100_000))
}

// RunSwarm founds a new cluster, runs the swarm, and checks that all the work that it caused gets done. The cluster has
// the given size limits. complete adds the methods that choose requests.
func (w *World) RunSwarm(sizes chat.Sizes, complete func(*JobCluster) chatfuzz.JobCluster) {
	before := w.Plan
	defer func() {
		w.Plan = before
		w.crowd = nil
	}()
	options := chatfuzz.SwarmOptions{Commands: w.SwarmCommands(), FirstTopic: w.Plan.Seed}
	w.shutDown()
	w.announce(tape.Founded)
	w.absentAfter = 0
	w.crowd = &fuzzCluster{w: w, r: w.Roll("swarm", 0), comparesState: true}
	w.foundCluster(planOfSwarm(&before, sizes, len(w.Servers), w.crowd.r))
	chatfuzz.RunSwarm(swarmCluster{signInCluster{w.crowd}}, complete(&JobCluster{fuzzCluster: w.crowd}), w.model(), w.crowd.r.UpTo,
		options)
	if level := w.model().Level(); level < chat.NewestLevel && w.failure == nil {
		w.fail("liveness", "the swarm's cluster has stayed at feature level %d, although a newer one was requested", level)
	}
	w.crowd.slowReads = false
	w.settleErasure()
	w.settleFiles()
	w.settleNotifications()
	if w.waitUntilCaughtUp() {
		w.Checks.Settled()
		w.Checks.FuzzCorruptInput(w.Roll("corrupt input", 0).UpTo)
		w.Checks.FuzzShellPolicies(w.Roll("shell policies", 0).UpTo)
		w.Checks.FuzzRevocations(w.Roll("revocations", 0).UpTo)
		w.compareDirectReads()
	}
}

// compareDirectReads checks what the leader's shell would read from its state and its store.
func (w *World) compareDirectReads() {
	if s := w.leader(); s != nil {
		w.runUntil(time.Second, func() bool { return s.Disk.Applied == s.Status.Applied })
		upTo := w.Roll("direct reads", 0).UpTo
		w.Checks.CompareLookups(&s.Server, upTo)
		w.Checks.CompareStoredRows(&s.Server, upTo)
		w.Checks.FuzzCorruptStorage(&s.Server, upTo)
	}
}

// swarmCluster implements chatfuzz.SwarmCluster.
type swarmCluster struct{ signInCluster }

func (c swarmCluster) VisitFuture(by time.Duration) {
	w := c.w
	if !c.mayMove("visit future") {
		return
	}
	c.slowReads = false
	for _, ahead := range []time.Duration{by, 0} {
		w.announce("all clocks are %v ahead", ahead)
		for _, s := range w.Servers {
			s.wall.ahead = ahead
		}
		w.restartAll() // the current leader would sleep for seconds before noticing the new date
		w.waitUntilCaughtUp()
		w.awaitItems(0, settleLimit, "the clocks have jumped")
		w.run(w.now + time.Second)
	}
}

// planOfSwarm returns the plan for the swarm's cluster. It usually has one server, which makes commands cheap.
func planOfSwarm(old *plan.Plan, sizes chat.Sizes, machines int, r *plan.Roll) plan.Plan {
	p := planOfJobs(old, r)
	p.Spares = 0
	p.Faults = nil
	p.Voters = 1
	if machines >= 3 && r.UpTo(6) == 0 {
		p.Voters = 3
	}
	p.Knobs.KeepEntries = 64
	p.Knobs.Effects = plan.Span(20 * time.Millisecond)
	p.Knobs.Sizes = sizes
	return p
}
