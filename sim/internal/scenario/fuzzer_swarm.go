package scenario

import (
	"slices"
	"time"

	"parley/core/chat"
	"parley/sim/internal/chatfuzz"
	"parley/sim/internal/coverage"
	"parley/sim/internal/tape"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// This file implements the swarm, an epilogue in which package chatfuzz picks a few features and uses them heavily.
// Like the epilogue in jobs.go, it founds a new cluster, so that every feature is available regardless of the plan.

// Swarm is a pseudo-fault that ends the run with about Arg commands of this epilogue.
const Swarm plan.FaultKind = "swarm"

// SwarmCommands returns the number of commands that the swarm epilogue will send.
func SwarmCommands(w *world.World) int {
	i := slices.IndexFunc(w.Pinned(), func(f plan.Fault) bool { return f.Kind == Swarm })
	if i < 0 {
		return 0
	}
	return int(min(w.Pinned()[i].Arg, 100_000))
}

// RunSwarm founds a new cluster, runs the swarm, and checks that all the work that it caused gets done. The cluster has
// the given size limits. complete adds the methods that choose requests.
func RunSwarm(w *world.World, sizes chat.Sizes, complete func(*JobCluster) chatfuzz.JobCluster) {
	before := w.Plan
	defer func() { w.Plan = before }()
	options := chatfuzz.SwarmOptions{Commands: SwarmCommands(w), FirstTopic: w.Plan.Seed}
	w.ShutDown()
	w.RecordScenarioStep(tape.Founded)
	w.Overrides.AbsentAfter = 0
	fuzzer := beginFuzzing(w, "swarm")
	defer fuzzer.end()
	fuzzer.comparesState = true
	w.FoundCluster(swarmPlan(&before, sizes, len(w.Servers), fuzzer.r))
	sim := &swarmCluster{signInCluster{fuzzer}, before.FollowUps, w.Stats.Marks[coverage.RareState]}
	chatfuzz.RunSwarm(sim, complete(&JobCluster{fuzzCluster: fuzzer}), w.Model(), fuzzer.r.UpTo, options)
	if level := w.Model().Level(); level < chat.NewestLevel && !w.Failed() {
		w.Fail("liveness", "the swarm's cluster has stayed at feature level %d, although a newer one was requested", level)
	}
	w.Overrides.SlowReads = false
	w.AwaitErasure()
	w.Files.AwaitFilePlacement()
	w.AwaitNotificationsAndEmails()
	if w.WaitUntilCaughtUp() {
		w.Checks.Settled()
		w.Checks.FuzzCorruptInput(w.Roll("corrupt input", 0).UpTo)
		w.Checks.FuzzShellPolicies(w.Roll("shell policies", 0).UpTo)
		w.Checks.FuzzRevocations(w.Roll("revocations", 0).UpTo)
		compareDirectReads(w)
	}
}

// compareDirectReads checks the reads that a real server makes directly from its state and its store, without a call to
// the replica.
func compareDirectReads(w *world.World) {
	if s := w.Leader(); s != nil {
		w.RunUntil(time.Second, func() bool { return s.Disk.Applied == s.Status.Applied })
		upTo := w.Roll("direct reads", 0).UpTo
		w.Checks.CompareLookups(&s.Server, upTo)
		w.Checks.CompareStoredRows(&s.Server, upTo)
		w.Checks.FuzzCorruptStorage(&s.Server, upTo)
	}
}

// swarmCluster implements chatfuzz.SwarmCluster.
type swarmCluster struct {
	signInCluster
	hasFollowUps bool
	rareStates   int // how many the run had entered at the last call of TakeRareState
}

func (c *swarmCluster) TakeRareState() bool {
	before := c.rareStates
	c.rareStates = c.w.Stats.Marks[coverage.RareState]
	return c.hasFollowUps && c.rareStates > before
}

func (c *swarmCluster) VisitFuture(by time.Duration) {
	w := c.w
	if !c.mayMove("visit future") {
		return
	}
	c.w.Overrides.SlowReads = false
	for _, ahead := range []time.Duration{by, 0} {
		w.RecordScenarioStep("all clocks are %v ahead", ahead)
		for _, s := range w.Servers {
			s.SetWallOffset(ahead)
		}
		w.RestartAll() // the current leader would sleep for seconds before noticing the new date
		w.WaitUntilCaughtUp()
		w.AwaitScheduledItems(0, world.ScheduledItemLimit, "the clocks have jumped")
		w.Run(w.Now() + time.Second)
	}
}

// swarmPlan returns the plan for the swarm's cluster. It usually has one server, which makes commands cheap.
func swarmPlan(old *plan.Plan, sizes chat.Sizes, machines int, r *plan.Roll) plan.Plan {
	p := jobsPlan(old, r)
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
