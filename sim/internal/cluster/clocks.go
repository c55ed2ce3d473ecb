package cluster

import (
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/coverage"
	"parley/sim/internal/tape"
	"parley/sim/internal/timing"
	"parley/sim/plan"
)

// Clock is a node's monotonic clock.
type Clock struct {
	start time.Duration // the clock's reading at since
	since time.Duration // the simulation time at which start was read
	ppm   int64
}

// Local returns the clock's reading at simulation time t.
func (c Clock) Local(t time.Duration) time.Duration {
	t -= c.since
	return c.start + t + time.Duration(int64(t)/1_000_000*c.ppm)
}

// run changes the clock's rate without changing its current reading.
func (c *Clock) run(now time.Duration, ppm int64) {
	c.start = c.Local(now)
	c.since = now
	c.ppm = ppm
}

// When returns the simulation time that must pass until the clock reads at least local, up to an hour.
func (c Clock) When(local, now time.Duration) time.Duration {
	ahead := local - c.Local(now)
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

// Date returns the server's wall-clock time in milliseconds.
func (s *Server) Date() int64 {
	if n := len(s.wall.frozen); n > 0 && !s.cluster.healed {
		return s.wall.frozen[n-1]
	}
	return s.cluster.Date() + s.wall.ahead.Milliseconds()
}

// JumpClock moves a server's wall clock. In f.Arg, bit 0 means backwards, bit 1 means permanent, and the remaining bits
// are the distance in milliseconds.
func (cl *Cluster) JumpClock(f plan.Fault) {
	s := cl.ServerOf(f)
	by := time.Duration(f.Arg>>2%3_600_010) * time.Millisecond
	if f.Arg&1 == 1 {
		by = -by
	}
	set := func(by time.Duration) {
		s.wall.ahead += by
		if by < 0 {
			cl.Mark(coverage.ClockJumpedBack, s.Name)
		} else {
			cl.Mark(coverage.ClockJumpedAhead, s.Name)
		}
	}
	set(by)
	if f.Arg&2 == 0 {
		cl.After(time.Duration(f.For), "relief", f.ID, func() { set(-by) })
	}
}

// DriftClock changes the rate of a server's monotonic clock for the duration of f.
func (cl *Cluster) DriftClock(f plan.Fault) {
	s := cl.ServerOf(f)
	was := s.clock.ppm
	s.SetRate(int64(f.Arg%(2*timing.MaxDriftPpm+1)) - timing.MaxDriftPpm)
	cl.Mark(coverage.ClockDrifted, s.Name)
	life := s.Life
	cl.After(time.Duration(f.For), "relief", f.ID, func() {
		if s.Life == life {
			s.SetRate(was)
		}
	})
}

// SetRate changes the drift of the server's clock and reschedules its next tick.
func (s *Server) SetRate(ppm int64) {
	if !s.Up || s.frozenAt != 0 {
		return
	}
	s.clock.run(s.cluster.now, ppm)
	s.tickAt = NoTick
	s.scheduleTick()
}

// notifyDateShift offsets the wall clock so that a minute boundary falls in the fault phase, where quiet hours can then
// start and end.
const notifyDateShift = 55 * time.Second

// Date returns the true wall-clock time, unaffected by clock faults, in Unix milliseconds.
func (cl *Cluster) Date() int64 {
	return timing.WallClockStart + cl.now.Milliseconds() + int64(Bit(cl.usesPush))*notifyDateShift.Milliseconds() +
		cl.skippedMs
}

// LeadersDate returns the leader's wall-clock time in milliseconds, or the true time if there is no leader.
func (cl *Cluster) LeadersDate() int64 {
	if lead := cl.Leader(); lead != nil {
		return lead.Date()
	}
	return cl.Date()
}

// AdvanceWallClocksTo moves all wall clocks forward to date, unless it is in the past.
func (cl *Cluster) AdvanceWallClocksTo(date int64) { cl.skippedMs += max(0, date-cl.Date()) }

// AdvanceClock moves a server's monotonic clock forward. It submits a command before the next tick, so that an entry
// records the new time even if the leader then times out its followers and steps down.
func (s *Server) AdvanceClock(by time.Duration) {
	if open := s.cluster.Checks.Ledger.SignedInDevices(0); s.Up && !s.Paused && len(open) > 0 && by > 0 {
		s.cluster.Say(tape.Node(s.ID), "sees %d hours pass", by/time.Hour)
		s.clock.start += by
		s.tickAt = NoTick
		s.cluster.totalClockLeaps += by
		s.MarkImpaired(0)
		s.SendNoOp(open[0], HugeNumber+s.cluster.lastCallID)
	}
}

// zoneOffsets returns the offsets of the queried time zones that this server knows.
func (s *Server) zoneOffsets(q *replica.ClockQuery) (list []replica.ZoneOffset) {
	for _, zone := range q.Zones {
		if !chatmodel.KnowsZone(uint64(s.ID), zone) {
			continue
		}
		offset := replica.ZoneOffset{Zone: zone, Minutes: chatmodel.ZoneSpans(zone, s.Date(), s.Date())[0].Seconds / 60}
		if q.Around != 0 {
			spans := chatmodel.ZoneSpans(zone, q.Around-replica.ZonesBeforeMs, q.Around+replica.ZonesAfterMs)
			offset.Rules = &replica.ZoneRules{Spans: spans}
		}
		list = append(list, offset)
	}
	return list
}

// flagUnknownZones flags the calls that name a time zone that this server doesn't know.
func (s *Server) flagUnknownZones(in replica.Input) {
	calls, _ := in.(replica.Calls)
	for i := range calls.List {
		if zone := chat.ZoneOf(calls.List[i].Command); zone != "" {
			calls.List[i].UnknownZone = !chatmodel.KnowsZone(uint64(s.ID), zone)
		}
	}
}

// FreezeClock stops a server's wall clock for the duration of f.
func (cl *Cluster) FreezeClock(f plan.Fault) {
	s := cl.ServerOf(f)
	s.wall.frozen = append(s.wall.frozen, s.Date())
	cl.Mark(coverage.ClockFroze, s.Name)
	cl.After(time.Duration(f.For), "relief", f.ID, func() { s.wall.frozen = s.wall.frozen[1:] })
}

// SetWallOffset sets how far the server's wall clock is ahead of the true time.
func (s *Server) SetWallOffset(ahead time.Duration) { s.wall.ahead = ahead }

// ShiftWallClock moves the server's wall clock.
func (s *Server) ShiftWallClock(by time.Duration) { s.wall.ahead += by }

// StopMonotonicClock stops the clock of a server that is being paused, as if its machine were suspended.
func (s *Server) StopMonotonicClock() { s.frozenAt = s.cluster.now }

// LocalTime returns the reading of the server's monotonic clock.
func (s *Server) LocalTime() time.Duration { return s.clock.Local(s.cluster.now) }

// NewClock returns a monotonic clock that reads start now, and draws its drift.
func (cl *Cluster) NewClock(start time.Duration, r *plan.Roll) Clock {
	return Clock{start: start, since: cl.now, ppm: int64(r.UpTo(2*cl.Plan.Knobs.DriftPpm+1) - cl.Plan.Knobs.DriftPpm)}
}
