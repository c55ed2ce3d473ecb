package scenario

import (
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/cluster"
	"parley/sim/internal/coverage"
	"parley/sim/internal/fault"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// DeposedLeaders returns the feature that cuts off a leader with commands in flight.
func DeposedLeaders() world.Feature {
	return world.Feature{
		Name: "deposed leaders",
		Faults: []world.FaultType{
			{Spec: plan.FaultSpec{Kind: plan.Depose, Chance: 250_000, Shortest: 500 * time.Millisecond,
				Aim: fault.AimAtMark(coverage.CommandProposed, 20)}, Inject: func(w *world.World, f plan.Fault) {
				w.CutLinks(f, func(_, to raft.ID) bool { return to == w.ServerOf(f).ID })
			}},
		},
		Epilogue: &world.Epilogue{
			Due: func(w *world.World) bool { return w.Stats.Faults[plan.Depose] > 0 },
			Run: deposeLeader,
		},
	}
}

// deposeLeader cuts off a leader that has some commands that its successor will commit, and others that no peer
// received. The old leader learns their outcomes from a snapshot or, in one run of three, from a log that stays shorter
// than its own. The "answers" and "latency" checkers verify its responses.
func deposeLeader(w *world.World) {
	if !w.CanFailOver() {
		return
	}
	saved := w.Plan
	defer func() { w.Plan = saved }()
	compacts := w.Roll("depose", 0).UpTo(3) > 0
	w.Plan.Knobs = defaultKnobsFrom(&saved.Knobs)
	if compacts {
		w.Plan.Knobs.KeepEntries = 1
	}
	w.RestartAll()
	if !w.WaitUntilCaughtUp() {
		return
	}
	old := w.Leader()
	d := w.Checks.Ledger.SignedInDevices(0)[0]
	w.RecordScenarioStep("n%d is cut off from its peers, with commands under way", old.ID)
	for i := range uint64(6) {
		for _, s := range w.Servers {
			w.Exiles.SetCut(s.ID, old.ID, true)
			w.Exiles.SetCut(old.ID, s.ID, i > 0)
		}
		next := uint64(len(d.Outcomes)) + 1
		old.CallNow(replica.Call{Device: d.ID, Token: d.Token, DSeq: next + i, Through: next - 1, Command: chat.Void{}})
		w.Run(w.Now() + cluster.HealedFar)
	}
	w.RunUntil(5*time.Second, func() bool { return w.HasNewLeader(old) })
	if lead, end := w.Leader(), old.Status.Raft.Last.Index; compacts && lead != nil {
		w.Load(lead, func() bool { return lead.Status.Raft.Last.Index <= end })
		w.RunUntil(5*time.Second, func() bool { return lead.Status.Raft.Compact.Index > end })
	}
	w.Pardon()
	if !w.RunUntil(time.Minute, func() bool { return len(w.Checks.Calls[old.ID]) == 0 || !old.Up }) &&
		len(w.Checks.Calls[old.ID]) > 0 {
		w.Fail("answers", "n%d reconnected to its peers a minute ago, but has not responded to %v",
			old.ID, w.Checks.Calls[old.ID][0])
	}
}
