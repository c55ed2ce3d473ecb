package replica

import (
	"time"

	"parley/core/raft"
	"parley/core/replica/internal/wallclock"
)

// ClockQuery asks the I/O layer for the wall-clock time and for the UTC offsets of the time zones in Zones. If Around
// is not 0, the response must also contain each zone's rules around that date. Only one query is open at a time.
type ClockQuery = wallclock.ClockQuery

// ZonesBeforeMs and ZonesAfterMs define the period around ClockQuery.Around that a time zone's rules must cover: 3 days
// back and 375 days ahead, which is enough for a yearly repetition.
const (
	ZonesBeforeMs = wallclock.ZonesBeforeMs
	ZonesAfterMs  = wallclock.ZonesAfterMs
)

// ClockRead is the response to a ClockQuery. Date is in Unix milliseconds. Offsets omits the zones that the shell does
// not know.
type ClockRead wallclock.ClockRead

func (ClockRead) isInput() {}

// ZoneOffset states how many Minutes the time zone Zone is currently east of UTC. Its Rules field is nil unless the
// query set ClockQuery.Around.
type ZoneOffset = wallclock.ZoneOffset

// ZoneRules contains a zone's offsets over a period, as one or more Spans in order. The first span also applies to all
// earlier dates.
type ZoneRules = wallclock.ZoneRules

// ZoneSpan is a period in which a time zone has a constant UTC offset. It starts at the date From, and the offset is
// Seconds east of UTC.
type ZoneSpan = wallclock.ZoneSpan

// ClockMessage is the leader's request for a voter's wall clock, or the voter's response. The shell only transports it.
type ClockMessage = wallclock.ClockMessage

func newWallClock(cfg *raft.Config) wallclock.Clock {
	return wallclock.New(wallclock.Config{ID: cfg.ID, Base: cfg.Base})
}

// askClock passes any pending request for the wall-clock time or time zone offsets to the I/O layer.
func (m *Machine) askClock(_ time.Duration, out *Output) {
	if query := m.wall.NextQuery(); query != nil {
		out.Clock = query
	}
}

func (m *Machine) clockRead(in ClockRead) {
	m.date = in.Date
	m.wall.Read(m.clockHost(), wallclock.ClockRead(in))
}

// clockHost gives the wallclock package access to the replica, by implementing wallclock.Host.
type clockHost struct{ host }

func (m *Machine) clockHost() clockHost { return clockHost{host{m}} }

func (h clockHost) Members() *raft.Members             { return h.m.raft.Members() }
func (h clockHost) Send(to raft.ID, msg *ClockMessage) { h.send(PeerMessage{To: to, Clock: msg}) }
func (h clockHost) DatesChanged()                      { h.m.scheduler.clockRead() }

func (h clockHost) LocalTimesChanged() {
	h.m.notifier.Wake()
	h.m.mailer.Wake(h.m.now)
}
