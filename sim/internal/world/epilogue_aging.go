package world

import (
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/check"
	"parley/sim/internal/coverage"
	"parley/sim/internal/describe"
	"parley/sim/internal/tape"
	"parley/sim/internal/timing"
	"parley/sim/plan"
)

// Aging returns the feature that advances cluster time by days and months.
func Aging() Feature {
	return Feature{
		Name: "aging",
		Faults: []FaultType{
			{plan.FaultSpec{Kind: plan.DaysPass, Chance: 250_000,
				Aim: func(r *plan.Roll, p *plan.Plan, f *plan.Fault) {
					at(coverage.CommandProposed, 4)(r, p, f)
					f.Arg = uint64(r.LogUpTo(100))
				}},
				func(w *World, f plan.Fault) {
					by := min(time.Duration(f.Arg%1000)*time.Hour, check.ResponseRetention-check.Day-w.daysPassed)
					w.daysPassed += by
					w.serverOf(f).advanceClock(by)
				}},
		},
		Epilogue: &Epilogue{Due: func(w *World) bool { return w.daysPassed > 0 }, Run: (*World).ageCluster},
	}
}

// advanceClock moves a server's monotonic clock forward. It submits a command before the next tick, so that an entry
// records the new time even if the leader then times out its followers and steps down.
func (s *Server) advanceClock(by time.Duration) {
	if open := s.w.Checks.Ledger.SignedInDevices(0); s.Up && !s.Paused && len(open) > 0 && by > 0 {
		s.w.say(tape.Node(s.ID), "sees %d hours pass", by/time.Hour)
		s.clock.start += by
		s.tickAt = noTick
		s.w.totalClockLeaps += by
		s.markImpaired(0)
		s.sendVoid(open[0], farAhead+s.w.calls)
	}
}

// ageCluster advances cluster time in several steps of days or weeks. After each step, a replica restarts and every
// device sends a call: half of the open devices send a new command, and the rest repeat their last sequence number.
func (w *World) ageCluster() {
	k := w.Checks
	r := w.dice.Roll(clockPurpose, plan.HashText("old"))
	w.restartAll() // so that no server still reports an attached feed
	deserted := raft.Index(len(k.Log))
	for _, by := range []time.Duration{check.ResponseRetention - w.daysPassed - time.Hour,
		r.Between(2*time.Hour, check.ResponseRetention), 10 * check.ResponseRetention, 3 * check.ResponseRetention} {
		if !w.waitUntilCaughtUp() {
			return
		}
		w.announce("the cluster grows older")
		w.leader().advanceClock(by)
		w.run(w.now + timing.Heartbeat)
		standing := w.standing()
		w.kill(standing[r.UpTo(len(standing))], time.Millisecond)
		if !w.waitUntilCaughtUp() {
			return
		}
		lead := w.leader()
		for i, d := range k.Ledger.DevicesInOrder {
			if last := uint64(len(d.Outcomes)); lead.Up {
				lead.ask(replica.Call{Device: d.ID, Token: d.Token, DSeq: last + bit(d.SignedOutAt == 0 && i%2 == 0),
					Through: last - 1,
					Command: chat.Void{}, Origin: describe.Device(d.ID)})
			}
		}
	}
	if !w.runUntil(time.Minute, func() bool { return k.IdleDevice(deserted) == "" }) {
		w.fail("accounts", "%s", k.IdleDevice(deserted))
	}
	s := w.standing()[0]
	if w.runUntil(time.Minute, func() bool { return s.Status.Durable == s.Status.Applied }) {
		k.CheckRestartEquivalence(&s.Server)
	} else if s.Up {
		w.fail("digest", "n%d has not saved the rows of entry %d after an idle minute", s.ID, s.Status.Applied)
	}
	if w.waitUntilCaughtUp() {
		k.Settled()
	}
}
