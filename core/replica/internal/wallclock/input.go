package wallclock

// ClockQuery asks the shell for the wall clock, and about some time zones. One is out at a time.
type ClockQuery struct {
	Zones  []string
	Around int64 // if it is not 0, the answer also has the zones' Rules around this date
}

// ZonesBeforeMs and ZonesAfterMs say how far ZoneRules must reach from ClockQuery.Around.
// That covers a yearly repetition.
const (
	ZonesBeforeMs int64 = 3 * dayMs
	ZonesAfterMs  int64 = 375 * dayMs

	dayMs = 24 * 3600 * 1000
)

// ClockRead answers a ClockQuery. Zones that the shell does not know are left out.
type ClockRead struct {
	Date    int64 // Unix milliseconds
	Offsets []ZoneOffset
}

// ZoneOffset says how many minutes a time zone is east of UTC now.
type ZoneOffset struct {
	Zone    string
	Minutes int

	Rules *ZoneRules // nil without ClockQuery.Around
}

// ZoneRules has the offsets of a zone over some time.
type ZoneRules struct {
	Spans []ZoneSpan // at least one, in order. The first also stands for all dates before it
}

// ZoneSpan says how many seconds a zone is east of UTC from a date on.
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

// ClockMessage is the leader's question for a voter's wall clock, or the answer.
type ClockMessage struct {
	Round  uint64
	Date   int64 // in an answer: read after the question came
	Answer bool
}
