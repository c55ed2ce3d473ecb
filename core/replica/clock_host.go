package replica

import (
	"time"

	"parley/core/raft"
	"parley/core/replica/internal/wallclock"
)

// ClockQuery asks the shell for the wall clock and for the offsets of Zones. If Around is not 0, the response must also
// contain each zone's rules around that date. Only one query is open at a time.
type ClockQuery = wallclock.ClockQuery

// ZonesBeforeMs and ZonesAfterMs are how far ZoneRules must extend from ClockQuery.Around: 3 days back and 375 days
// ahead, which covers a yearly repetition.
const (
	ZonesBeforeMs = wallclock.ZonesBeforeMs
	ZonesAfterMs  = wallclock.ZonesAfterMs
)

// ClockRead is the response to a ClockQuery. Date is in Unix milliseconds. Offsets omits the zones that the shell does
// not know.
type ClockRead wallclock.ClockRead

func (ClockRead) isInput() {}

// ZoneOffset states how many Minutes a Zone is currently east of UTC. Rules is nil without ClockQuery.Around.
type ZoneOffset = wallclock.ZoneOffset

// ZoneRules contains a zone's offsets over a period, as one or more Spans in order. The first span also applies to all
// earlier dates.
type ZoneRules = wallclock.ZoneRules

// ZoneSpan states how many Seconds a zone is east of UTC, starting at the date From.
type ZoneSpan = wallclock.ZoneSpan

// ClockMessage is the leader's request for a voter's wall clock, or the voter's response. The shell only transports it.
type ClockMessage = wallclock.ClockMessage

func newWallClock(cfg *raft.Config) wallclock.Clock {
	return wallclock.New(wallclock.Config{ID: cfg.ID, Base: cfg.Base, Adaptive: cfg.Adaptive})
}

// askClock passes the clock's next query to the shell, if there is one.
func (m *Machine) askClock(_ time.Duration, out *Output) {
	if query := m.wall.Ask(); query != nil {
		out.Clock = query
	}
}

func (m *Machine) clockRead(in ClockRead) {
	if m.knowsEveryday() {
		m.date = in.Date
	}
	m.wall.Read(m.clockHost(), wallclock.ClockRead(in))
}

// clockHost implements wallclock.Host.
type clockHost struct{ host }

func (m *Machine) clockHost() clockHost { return clockHost{host{m}} }

func (h clockHost) Members() *raft.Members             { return h.m.raft.Members() }
func (h clockHost) Send(to raft.ID, msg *ClockMessage) { h.send(PeerMessage{To: to, Clock: msg}) }
func (h clockHost) DatesChanged()                      { h.m.scheduler.clockRead() }

func (h clockHost) LocalTimesChanged() {
	h.m.notifier.Wake()
	h.m.mailer.Wake(h.m.now)
}
