package scenario

import (
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/check"
	"parley/sim/internal/cluster"
	"parley/sim/internal/coverage"
	"parley/sim/internal/describe"
	"parley/sim/internal/fault"
	"parley/sim/internal/timing"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// ClusterAging returns the feature that advances cluster time by days and months.
func ClusterAging() world.Feature {
	return world.Feature{
		Name: "aging",
		Faults: []world.FaultType{
			{Spec: plan.FaultSpec{Kind: plan.DaysPass, Chance: 250_000,
				Aim: func(r *plan.Roll, p *plan.Plan, f *plan.Fault) {
					fault.AimAtMark(coverage.CommandProposed, 4)(r, p, f)
					f.Arg = uint64(r.LogUpTo(100))
				}},
				Inject: func(w *world.World, f plan.Fault) {
					by := min(time.Duration(f.Arg%1000)*time.Hour, check.ResponseRetention-check.Day-w.DaysPassed)
					w.DaysPassed += by
					w.ServerOf(f).AdvanceClock(by)
				}},
		},
		Epilogue: &world.Epilogue{Due: func(w *world.World) bool { return w.DaysPassed > 0 }, Run: ageCluster},
	}
}

// ageCluster advances cluster time in several steps of days or weeks. After each step, a replica restarts and every
// device sends a call: half of the open devices send a new command, and the rest repeat their last sequence number.
func ageCluster(w *world.World) {
	k := w.Checks
	r := w.Dice.Roll(cluster.ClockPurpose, plan.HashText("old"))
	w.RestartAll() // so that no server still reports an attached feed
	deserted := raft.Index(len(k.Log))
	for _, by := range []time.Duration{check.ResponseRetention - w.DaysPassed - time.Hour,
		r.Between(2*time.Hour, check.ResponseRetention), 10 * check.ResponseRetention, 3 * check.ResponseRetention} {
		if !w.WaitUntilCaughtUp() {
			return
		}
		w.RecordScenarioStep("the cluster grows older")
		w.Leader().AdvanceClock(by)
		w.Run(w.Now() + timing.Heartbeat)
		standing := w.Standing()
		w.Kill(standing[r.UpTo(len(standing))], time.Millisecond)
		if !w.WaitUntilCaughtUp() {
			return
		}
		lead := w.Leader()
		for i, d := range k.Ledger.DevicesInOrder {
			if last := uint64(len(d.Outcomes)); lead.Up {
				lead.CallNow(replica.Call{Device: d.ID, Token: d.Token, DSeq: last + cluster.Bit(d.SignedOutAt == 0 && i%2 == 0),
					Through: last - 1,
					Command: chat.Void{}, Origin: describe.Device(d.ID)})
			}
		}
	}
	if !w.RunUntil(time.Minute, func() bool { return k.IdleDevice(deserted) == "" }) {
		w.Fail("accounts", "%s", k.IdleDevice(deserted))
	}
	s := w.Standing()[0]
	if w.RunUntil(time.Minute, func() bool { return s.Status.Durable == s.Status.Applied }) {
		k.CheckRestartEquivalence(&s.Server)
	} else if s.Up {
		w.Fail("digest", "n%d has not saved the rows of entry %d after an idle minute", s.ID, s.Status.Applied)
	}
	if w.WaitUntilCaughtUp() {
		k.Settled()
	}
}
