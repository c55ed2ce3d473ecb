package cluster

import (
	"time"

	"parley/core/replica"
	"parley/sim/internal/coverage"
	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// This file has the ways in which a server can be stopped. Package fault decides when they are used.

// Kill crashes a server, and restarts it after the given time.
func (cl *Cluster) Kill(s *Server, down time.Duration) {
	if !s.Up {
		return
	}
	s.Crash()
	if cl.Best(func(*Server) uint64 { return 1 }) == nil {
		cl.Mark(coverage.AllDown, s.Name)
	}
	cl.After(down, "restart", uint64(s.ID), func() {
		if !s.Up {
			s.Start()
		}
	})
}

// Pause stops a server from taking steps for d. Its inputs are queued.
func (cl *Cluster) Pause(s *Server, d time.Duration) {
	if !s.Up || s.Paused {
		return
	}
	s.Paused = true
	s.pausedTerm = s.LeaderTerm()
	cl.Tape.Tell(tape.Fact{Kind: tape.FactPaused, On: tape.Node(s.ID), M: uint64(d)})
	s.Later(d, "resume", s.Resume)
}

// Stop shuts a server down gracefully. It transfers leadership, and exits when it has no pending responses or after
// five seconds.
func (cl *Cluster) Stop(s *Server, down time.Duration) {
	if !s.Up || s.Paused || s.leaving {
		return
	}
	s.leaving = true
	s.downtime = down
	s.pausedTerm = s.LeaderTerm()
	s.Later(5*time.Second, "stop", func() { cl.Kill(s, down) })
	if cl.Plan.Knobs.DrainEvery != 0 {
		s.Take(replica.Drain{})
	} else {
		s.Take(replica.Resign{})
	}
}

// PauseWithLateTimers pauses a server. On resuming, the server handles one input before its overdue timers fire, as a
// real server might, so it doesn't know yet that it has lost contact with its peers. That input is a push key.
func (s *Server) PauseWithLateTimers(d time.Duration) {
	cl := s.cluster
	healed := s.cluster.healed
	cl.Pause(s, d)
	s.Later(d-1, "oversleep", func() {
		if s.Paused && s.frozenAt == 0 && cl.healed == healed {
			s.Paused = false
			s.WokeAt = cl.now
			s.MarkImpaired(0)
			s.providePushKey()
			s.Paused = s.Up
		}
	})
}

// killWinnersFault is an active KillWinners fault, which crashes each server that wins an election until the fault
// ends.
type killWinnersFault struct {
	fault plan.Fault
	until time.Duration
	roll  *plan.Roll
}

// handleElectionWon is called when a server wins an election. Each active KillWinners fault crashes it after a short
// delay, which may end before its first entry is saved or after it has committed some.
func (cl *Cluster) handleElectionWon(s *Server) {
	s.electedAt = cl.now
	for _, h := range cl.winnerFaults {
		if cl.healed || cl.now >= h.until {
			continue
		}
		wait := h.roll.Between(0, 40*time.Millisecond)
		down := h.roll.Between(50*time.Millisecond, 800*time.Millisecond)
		s.Later(wait, "hunted", func() {
			if !cl.healed {
				cl.Mark(coverage.WinnerKilled, s.Name)
				cl.Kill(s, down)
			}
		})
	}
}

// dropPartOfOutput drops a random part of a step's output if a CrashMidway fault is armed, and reports whether it did.
// The parts of an output may be performed in any order, so any subset could precede a crash.
func (s *Server) dropPartOfOutput() bool {
	f := s.midwayCrash
	out := &s.Out
	if f == nil || s.cluster.healed || (out.Save == nil && len(out.Replies) == 0) {
		return false
	}
	s.midwayCrash = nil
	r := s.cluster.Dice.Roll(LifePurpose, 1<<57|f.ID)
	out.Sends = out.Sends[:r.UpTo(len(out.Sends)+1)]
	if r.UpTo(2) == 0 {
		out.Save = nil
	}
	if r.UpTo(2) == 0 {
		out.Attached = nil
		out.Pushes = nil
		out.Closings = nil
		out.Replies = nil
	}
	s.cluster.Mark(coverage.DiedMidway, s.Name)
	return true
}

// ShutDown crashes all replicas and drops all pending events and packets.
func (cl *Cluster) ShutDown() {
	for _, s := range cl.Servers {
		s.Crash()
	}
	cl.queue = queue{births: cl.queue.births}
	cl.Operators.requests = nil // their retries were in the event queue
	cl.everyLink(func(l *link) { *l = link{from: l.from, to: l.to, packets: l.packets} })
}

// RestartAll crashes all servers, drops all pending events, and starts the servers again.
func (cl *Cluster) RestartAll() {
	cl.ShutDown()
	for _, s := range cl.Servers {
		s.Start()
	}
}

// KillWinners crashes each server that wins an election for the duration of f.
func (cl *Cluster) KillWinners(f plan.Fault) {
	cl.winnerFaults = append(cl.winnerFaults,
		killWinnersFault{f, cl.now + time.Duration(f.For), cl.Dice.Roll(LifePurpose, 1<<58|f.ID)})
}

// ArmMidwayCrash makes the server crash while it performs its next output with a save or a reply.
func (s *Server) ArmMidwayCrash(f plan.Fault) {
	if s.Up {
		s.midwayCrash = &f
	}
}
