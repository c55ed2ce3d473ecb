package workload

import (
	"slices"
	"time"

	"parley/core/chat"
	"parley/sim/internal/chatfuzz"
	"parley/sim/internal/client"
	"parley/sim/internal/scenario"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// jobsFeature ends runs by sending commands and setting changes in the middle of background jobs; see package chatfuzz. It
// replaces the cluster, so no epilogue may follow it in a plan.
func jobsFeature() world.Feature {
	spec := plan.FaultSpec{Kind: scenario.JobInterference, Aim: func(*plan.Roll, *plan.Plan, *plan.Fault) {},
		ByHand: true, AddedByMutator: true}
	return world.Feature{
		Name:     "jobs",
		Mix:      addJobs,
		Marks:    scenario.JobMarks(),
		Faults:   []world.FaultType{{Spec: spec, Inject: func(*world.World, plan.Fault) {}}},
		Epilogue: &world.Epilogue{Due: func(w *world.World) bool { return len(scenario.JobsDue(w)) > 0 }, Run: runJobs},
	}
}

// addJobs adds several jobs to most of the larger plans with at least three machines, and one job to a few lite plans.
// Job kind 0 needs a new cluster, so it can only come first.
func addJobs(p *plan.Plan, r *plan.Roll) {
	chance := uint32(600_000)
	n := 4
	if p.Profile == plan.Lite {
		chance = 100_000
		n = 1
	}
	if p.Machines() < 3 || !r.Ppm(chance) {
		return
	}
	var kinds []int
	for len(kinds) < n {
		if kind := r.UpTo(chatfuzz.JobKindCount()); !slices.Contains(kinds, kind) && (kind > 0 || kinds == nil) {
			kinds = append(kinds, kind)
			p.Faults = append(p.Faults,
				plan.Fault{ID: 1<<28 + uint64(len(kinds)), Kind: scenario.JobInterference, Arg: uint64(kind)})
		}
	}
}

func runJobs(w *world.World) {
	var kinds []int
	for _, f := range scenario.JobsDue(w) {
		kinds = append(kinds, int(f.Arg%uint64(chatfuzz.JobKindCount())))
	}
	scenario.RunJobs(w, func(c *scenario.JobCluster) { chatfuzz.RunJobs(jobCluster{c, w}, w.Checks.Ledger.Model, kinds) })
}

// jobCluster completes chatfuzz.JobCluster by reusing this package's generators for uploads, imports and other requests.
type jobCluster struct {
	*scenario.JobCluster
	w *world.World
}

func (c jobCluster) Identifier() uint64 { return c.w.Identifier(c.Roll().Next()) }

func (c jobCluster) Subscription() chat.Subscribe { return pooledSubscription(c.w.Pool, c.Roll()) }

func (c jobCluster) Upload(by chat.DeviceID) {
	caller := c.Caller(by)
	u := drawUpload(caller, c.Roll(), plan.Op{}, 0)
	switch c.Roll().UpTo(4) {
	case 0:
		u = drawEmojiUpload(chatModel(caller), c.Roll())
	case 1:
		u.Name = chat.PreviewImageName
	}
	caller.Upload(c.Roll(), []client.Upload{u}, func([]chat.File) {})
}

// Import starts an importer. Two may run concurrently, even on the same export.
func (c jobCluster) Import(sameAgain bool) {
	const most = 6
	switch n, running := c.w.Pool.Imports(); {
	case n == most || (running && n%2 == 0):
	case n > 0 && sameAgain:
		c.w.Pool.Import(c.w.Pool.LastWorkspace())
	default:
		c.w.Pool.Import(drawWorkspace(c.w.Pool, c.Roll(), n))
	}
}

// OrderCertificate makes each server take its next certificate step.
func (c jobCluster) OrderCertificate() {
	for _, s := range c.w.Servers {
		if s.Up {
			s.Operate(c.Roll(), nextCertificateCommand(c.w.Pool, s, c.Roll(), 300*time.Millisecond))
		}
	}
}
