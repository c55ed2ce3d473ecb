package wallclock

// ClockQuery asks the shell for the wall clock time and the offsets of some time zones. Only one query is open at a
// time.
type ClockQuery struct {
	Zones  []string
	Around int64 // if not 0, the response must include the zones' Rules around this date
}

// ZonesBeforeMs and ZonesAfterMs specify how far ZoneRules must extend before and after ClockQuery.Around. The range
// covers a schedule that repeats yearly.
const (
	ZonesBeforeMs int64 = 3 * dayMs
	ZonesAfterMs  int64 = 375 * dayMs

	dayMs = 24 * 3600 * 1000
)

// ClockRead is the response to a ClockQuery. It omits the zones that the shell does not know.
type ClockRead struct {
	Date    int64 // Unix milliseconds
	Offsets []ZoneOffset
}

// ZoneOffset is the current offset of a time zone, in minutes east of UTC.
type ZoneOffset struct {
	Zone    string
	Minutes int

	Rules *ZoneRules // nil unless ClockQuery.Around is set
}

// ZoneRules lists the UTC offsets of a time zone over a period.
type ZoneRules struct {
	Spans []ZoneSpan // non-empty and sorted; the first span also covers all earlier dates
}

// ZoneSpan is a zone's offset, in seconds east of UTC, starting at the date From.
type ZoneSpan struct {
	From    int64
	Seconds int
}

// OffsetSec returns how many seconds a zone is east of UTC at a date. It is not a method, because package replica
// exports ZoneRules.
func OffsetSec(z *ZoneRules, date int64) int {
	i := len(z.Spans) - 1
	for i > 0 && z.Spans[i].From > date {
		i--
	}
	return z.Spans[i].Seconds
}

// ClockMessage is the leader's request for a voter's wall clock time, or the voter's response.
type ClockMessage struct {
	Round  uint64
	Date   int64 // in a response, the time that was read after the request arrived
	Answer bool
}
