package world

import (
	"time"

	"parley/sim/internal/coverage"
	"parley/sim/internal/timing"
	"parley/sim/plan"
)

// clock is a node's monotonic clock.
type clock struct {
	start time.Duration // the clock's reading at since
	since time.Duration // the simulation time at which start was read
	ppm   int64
}

func (c clock) local(t time.Duration) time.Duration {
	t -= c.since
	return c.start + t + time.Duration(int64(t)/1_000_000*c.ppm)
}

// run changes the clock's rate without changing its current reading.
func (c *clock) run(now time.Duration, ppm int64) {
	c.start = c.local(now)
	c.since = now
	c.ppm = ppm
}

// when returns the simulation time that must pass until the clock reads at least local, up to an hour.
func (c clock) when(local, now time.Duration) time.Duration {
	ahead := local - c.local(now)
	if ahead <= 0 {
		return 0
	}
	if ahead > time.Hour {
		return time.Hour
	}
	return ahead*1_000_000/time.Duration(1_000_000+c.ppm) + 1
}

// wallClock is a node's wall clock.
type wallClock struct {
	ahead  time.Duration // offset from the true time
	frozen []int64       // the readings at which active faults have frozen the clock
}

// date returns the server's wall-clock time in milliseconds.
func (s *Server) date() int64 {
	if n := len(s.wall.frozen); n > 0 && !s.w.healed {
		return s.wall.frozen[n-1]
	}
	return s.w.Date() + s.wall.ahead.Milliseconds()
}

// ClockFaults returns the feature that makes clocks jump, freeze and drift.
func ClockFaults() Feature {
	return Feature{Name: "clock faults", Faults: []FaultType{
		{plan.FaultSpec{Kind: plan.ClockJump, Aim: aimClockJump}, (*World).jumpClock},
		{plan.FaultSpec{Kind: plan.ClockFreeze, Aim: aimServerOrRole}, func(w *World, f plan.Fault) {
			s := w.serverOf(f)
			s.wall.frozen = append(s.wall.frozen, s.date())
			w.Mark(coverage.ClockFroze, s.Name)
			w.After(time.Duration(f.For), "relief", f.ID, func() { s.wall.frozen = s.wall.frozen[1:] })
		}},
		{plan.FaultSpec{Kind: plan.ClockDrift, Aim: aimClockDrift, Shortest: 300 * time.Millisecond}, (*World).driftClock},
	}}
}

// aimClockJump draws a server and a jump. In Arg, bit 0 means backwards, bit 1 means permanent, and the remaining bits
// are the distance in milliseconds.
func aimClockJump(r *plan.Roll, p *plan.Plan, f *plan.Fault) {
	aimServerOrRole(r, p, f)
	f.Arg = uint64(9+r.LogUpTo(3_600_000))<<2 | uint64(r.UpTo(4))
}

func aimClockDrift(r *plan.Roll, p *plan.Plan, f *plan.Fault) {
	aimServerOrRole(r, p, f)
	f.Arg = uint64(r.UpTo(2*timing.MaxDriftPpm + 1))
}

func (w *World) jumpClock(f plan.Fault) {
	s := w.serverOf(f)
	by := time.Duration(f.Arg>>2%3_600_010) * time.Millisecond
	if f.Arg&1 == 1 {
		by = -by
	}
	set := func(by time.Duration) {
		s.wall.ahead += by
		if by < 0 {
			w.Mark(coverage.ClockJumpedBack, s.Name)
		} else {
			w.Mark(coverage.ClockJumpedAhead, s.Name)
		}
	}
	set(by)
	if f.Arg&2 == 0 {
		w.After(time.Duration(f.For), "relief", f.ID, func() { set(-by) })
	}
}

func (w *World) driftClock(f plan.Fault) {
	s := w.serverOf(f)
	was := s.clock.ppm
	s.setRate(int64(f.Arg%(2*timing.MaxDriftPpm+1)) - timing.MaxDriftPpm)
	w.Mark(coverage.ClockDrifted, s.Name)
	life := s.Life
	w.After(time.Duration(f.For), "relief", f.ID, func() {
		if s.Life == life {
			s.setRate(was)
		}
	})
}

// setRate changes the drift of the server's clock and reschedules its next tick.
func (s *Server) setRate(ppm int64) {
	if !s.Up || s.frozenAt != 0 {
		return
	}
	s.clock.run(s.w.now, ppm)
	s.tickAt = noTick
	s.scheduleTick()
}
