package world

import (
	"time"

	"parley/sim/internal/coverage"
	"parley/sim/plan"
)

func clientTriggers() []trigger {
	return []trigger{{coverage.OutboxWriting, 40}, {coverage.OutboxUntold, 40}, {coverage.CommandSent, 40},
		{coverage.AnswerUnsaved, 40}, {coverage.GivenUp, 1}, {coverage.EventUnacked, 20}}
}

// ClientCrashes returns the feature that crashes clients between two steps.
func ClientCrashes() Feature {
	return Feature{Name: "client crashes", Faults: []FaultType{
		{plan.FaultSpec{Kind: plan.ClientCrashWhen, Times: 4, Longest: 300 * time.Millisecond, Client: true,
			Aim: func(r *plan.Roll, _ *plan.Plan, f *plan.Fault) {
				m := clientTriggers()[r.UpTo(len(clientTriggers()))]
				f.On = plan.ThatOne
				f.When = m.mark
				f.Nth = r.LogUpTo(m.nth)
			}},
			func(w *World, f plan.Fault) { w.killClient(w.clientOf(f), time.Duration(f.For)) }},
		{plan.FaultSpec{Kind: plan.ClientDie, Aim: aimRandomClient, ByHand: true}, func(w *World, f plan.Fault) {
			c := w.clientOf(f)
			if c.up && c.saving != nil && plan.Remains(f.Arg) == plan.SaveDurable {
				c.stored(*c.saving)
			}
			c.saving = nil
			w.killClient(c, time.Duration(f.For))
		}},
	}}
}
