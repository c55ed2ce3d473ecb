package world

import (
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/coverage"
	"parley/sim/plan"
)

// DeposedLeaders returns the feature that cuts off a leader with commands in flight.
func DeposedLeaders() Feature {
	return Feature{
		Name: "deposed leaders",
		Faults: []FaultType{
			{plan.FaultSpec{Kind: plan.Depose, Chance: 250_000, Shortest: 500 * time.Millisecond,
				Aim: at(coverage.CommandProposed, 20)}, func(w *World, f plan.Fault) {
				w.cutLinks(f, func(_, to raft.ID) bool { return to == w.serverOf(f).ID })
			}},
		},
		Epilogue: &Epilogue{
			Due: func(w *World) bool { return w.stats.Faults[plan.Depose] > 0 },
			Run: (*World).deposeLeader,
		},
	}
}

// deposeLeader cuts off a leader that has some commands that its successor will commit, and others that no peer received. The
// old leader learns their outcomes from a snapshot or, in one run of three, from a log that stays shorter than its own.
// The "answers" and "latency" checkers verify its responses.
func (w *World) deposeLeader() {
	if !w.canFailOver() {
		return
	}
	saved := w.Plan
	defer func() { w.Plan = saved }()
	compacts := w.Roll("depose", 0).UpTo(3) > 0
	w.Plan.Knobs = plainReplicaKnobs(&saved.Knobs)
	if compacts {
		w.Plan.Knobs.KeepEntries = 1
	}
	w.restartAll()
	if !w.waitUntilCaughtUp() {
		return
	}
	old := w.leader()
	d := w.Checks.Ledger.SignedInDevices(0)[0]
	w.announce("n%d is cut off from its peers, with commands under way", old.ID)
	for i := range uint64(6) {
		for _, s := range w.Servers {
			w.exiles.cut[s.ID][old.ID] = true
			w.exiles.cut[old.ID][s.ID] = i > 0
		}
		next := uint64(len(d.Outcomes)) + 1
		old.ask(replica.Call{Device: d.ID, Token: d.Token, DSeq: next + i, Through: next - 1, Command: chat.Void{}})
		w.run(w.now + healedFar)
	}
	w.runUntil(5*time.Second, func() bool { return w.hasNewLeader(old) })
	if lead, end := w.leader(), old.Status.Raft.Last.Index; compacts && lead != nil {
		w.load(lead, func() bool { return lead.Status.Raft.Last.Index <= end })
		w.runUntil(5*time.Second, func() bool { return lead.Status.Raft.Compact.Index > end })
	}
	w.pardon()
	if !w.runUntil(time.Minute, func() bool { return len(w.Checks.Calls[old.ID]) == 0 || !old.Up }) &&
		len(w.Checks.Calls[old.ID]) > 0 {
		w.fail("answers", "n%d reconnected to its peers a minute ago, but has not responded to %v",
			old.ID, w.Checks.Calls[old.ID][0])
	}
}
