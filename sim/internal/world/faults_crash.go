package world

import (
	"time"

	"parley/core/replica"
	"parley/sim/internal/coverage"
	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// Crashes returns the feature that crashes, restarts and pauses servers and clients.
func Crashes() Feature {
	return Feature{Name: "crashes", Faults: []FaultType{
		{plan.FaultSpec{Kind: plan.Crash, Aim: aimServerOrRole}, (*World).injectCrash},
		{plan.FaultSpec{Kind: plan.CrashLeader, Aim: aimLeader}, (*World).injectCrash},
		{plan.FaultSpec{Kind: plan.CrashLoop, Aim: aimServerOrRole, Shortest: 300 * time.Millisecond}, (*World).crashLoop},
		{plan.FaultSpec{Kind: plan.KillWinners, Aim: nobody, Shortest: time.Second,
			Lasting: 1}, func(w *World, f plan.Fault) {
			w.winnerFaults = append(w.winnerFaults,
				winnerTargeting{f, w.now + time.Duration(f.For), w.dice.Roll(lifePurpose, 1<<58|f.ID)})
		}},
		{plan.FaultSpec{Kind: plan.Rolling, Aim: nobody, Shortest: 200 * time.Millisecond}, (*World).rollingRestart},
		{plan.FaultSpec{Kind: plan.PowerCut, Aim: nobody}, func(w *World, f plan.Fault) {
			for _, s := range w.Servers {
				r := w.dice.Roll(lifePurpose, f.ID<<8|uint64(s.ID))
				w.kill(s, time.Duration(f.For)+r.Between(0, 50*time.Millisecond))
				s.losePower()
			}
		}},
		{plan.FaultSpec{Kind: plan.Pause, Aim: aimServerOrRole}, func(w *World, f plan.Fault) {
			w.pause(w.serverOf(f), time.Duration(f.For))
		}},
		{plan.FaultSpec{Kind: plan.PauseLeader, Aim: aimLeader,
			Shortest: 250 * time.Millisecond}, func(w *World, f plan.Fault) {
			w.pause(w.serverOf(f), time.Duration(f.For))
		}},
		// The suspension lasts long enough to elect a successor.
		{plan.FaultSpec{Kind: plan.Suspend, Aim: aimLeader, Shortest: 250 * time.Millisecond, Times: 2},
			(*World).suspend},
		{plan.FaultSpec{Kind: plan.Resign, Aim: aimServerOrRole}, func(w *World, f plan.Fault) {
			w.stop(w.serverOf(f), time.Duration(f.For))
		}},
		{plan.FaultSpec{Kind: plan.ClientCrash, Aim: aimRandomClient}, func(w *World, f plan.Fault) {
			w.killClient(w.clientOf(f), time.Duration(f.For))
		}},
	}}
}

func (w *World) injectCrash(f plan.Fault) { w.kill(w.serverOf(f), time.Duration(f.For)) }

// winnerTargeting is an active KillWinners fault, which crashes each server that wins an election until the fault ends.
type winnerTargeting struct {
	fault plan.Fault
	until time.Duration
	roll  *plan.Roll
}

// handleElectionWon is called when a server wins an election. Each active KillWinners fault crashes it after a short
// delay, which may end before its first entry is saved or after it has committed some.
func (w *World) handleElectionWon(s *Server) {
	s.won = w.now
	for _, h := range w.winnerFaults {
		if w.healed || w.now >= h.until {
			continue
		}
		wait := h.roll.Between(0, 40*time.Millisecond)
		down := h.roll.Between(50*time.Millisecond, 800*time.Millisecond)
		s.later(wait, "hunted", func() {
			if !w.healed {
				w.Mark(coverage.WinnerKilled, s.Name)
				w.kill(s, down)
			}
		})
	}
}

func (w *World) crashLoop(f plan.Fault) {
	s := w.serverOf(f)
	end := w.now + time.Duration(f.For)
	r := w.dice.Roll(lifePurpose, 1<<59|f.ID)
	var again func()
	again = func() {
		if w.healed || w.now > end {
			return
		}
		w.kill(s, r.Between(time.Millisecond, 100*time.Millisecond))
		w.After(r.Between(20*time.Millisecond, 300*time.Millisecond), "crash-loop", f.ID, again)
	}
	again()
}

func (w *World) rollingRestart(f plan.Fault) {
	gap := time.Duration(f.For) / time.Duration(len(w.Servers))
	for i, s := range w.shuffled(f) {
		r := w.dice.Roll(lifePurpose, 1<<60|f.ID<<8|uint64(s.ID))
		w.After(time.Duration(i)*gap, "rolling", f.ID, func() {
			switch {
			case w.healed:
			case f.ID%2 == 0:
				w.stop(s, r.Between(gap/2, gap))
			default:
				w.kill(s, r.Between(gap/2, gap))
			}
		})
	}
}

func (w *World) suspend(f plan.Fault) {
	s := w.serverOf(f)
	if !s.Up || s.Paused {
		return
	}
	s.frozenAt = w.now
	w.pause(s, time.Duration(f.For))
	// Packets in flight still arrive and are queued, so that an old acknowledgement is processed after a new request.
	cut := f
	cut.For += plan.Span(w.dice.Roll(linkPurpose, f.ID).Between(0, 400*time.Millisecond))
	w.After(20*time.Millisecond, "cut", f.ID, func() { w.isolate(s, cut) })
}

func (w *World) kill(s *Server, down time.Duration) {
	if !s.Up {
		return
	}
	s.crash()
	if w.best(func(*Server) uint64 { return 1 }) == nil {
		w.Mark(coverage.AllDown, s.Name)
	}
	w.After(down, "restart", uint64(s.ID), func() {
		if !s.Up {
			s.start()
		}
	})
}

func (w *World) pause(s *Server, d time.Duration) {
	if !s.Up || s.Paused {
		return
	}
	s.Paused = true
	s.pausedTerm = s.LeaderTerm()
	w.tape.Tell(tape.Fact{Kind: tape.FactPaused, On: tape.Node(s.ID), M: uint64(d)})
	s.later(d, "resume", s.resume)
}

// stop shuts a server down gracefully. It transfers leadership, and exits when it has no pending responses or after
// five seconds.
func (w *World) stop(s *Server, down time.Duration) {
	if !s.Up || s.Paused || s.leaving {
		return
	}
	s.leaving = true
	s.downtime = down
	s.pausedTerm = s.LeaderTerm()
	s.later(5*time.Second, "stop", func() { w.kill(s, down) })
	if w.Plan.Knobs.DrainEvery != 0 {
		s.take(replica.Drain{})
	} else {
		s.take(replica.Resign{})
	}
}

func (w *World) killClient(c *Client, down time.Duration) {
	if !c.up {
		return
	}
	c.crash()
	w.After(down, "client-restart", uint64(c.Number), func() {
		if !c.up {
			c.restart()
		}
	})
}
