package chat

import (
	"fmt"
	"time"

	"parley/core/chat/internal/chars"
	"parley/core/chat/internal/codec"
	"parley/core/row"
)

// Repeat is a recurrence rule: a time of day in a named zone, on certain weekdays or on one day of the month. The zero
// value means no recurrence.
type Repeat struct {
	Zone     string // an IANA name, such as Europe/Berlin
	Minute   int    // minutes after local midnight
	Days     Weekdays
	MonthDay int // used instead of Days. A shorter month uses its last day

	// Interval limits the recurrence to every nth week or, with MonthDay, every nth month, so 12 months means yearly.
	// It is 0 for every week or month. Otherwise it is at least 2, and requires feature level 11.
	Interval uint8
	// Phase selects the weeks or months whose number modulo Interval equals it. Week 0 begins on Monday, 29 December
	// 1969, and month 0 is January 1970. Use the method AlignedTo to set it.
	Phase uint8
}

// The maximum values of Repeat.Interval. Both equal a year, which is how far ahead a message or reminder can be
// scheduled.
const (
	MaxWeeksApart  = 52
	MaxMonthsApart = 12
)

// Weekdays is a bit mask of days. Bit 0 is Sunday, as in time.Weekday.
type Weekdays uint8

// Common sets of days.
const (
	EveryDay Weekdays = allDays
	WorkDays Weekdays = 0b0111110
)

const (
	minuteMs = 60_000
	dayMs    = dayMin * minuteMs
)

// isValid reports whether the recurrence is well formed. It cannot check that the time zone exists, so the server does
// that outside the state machine.
func (r Repeat) isValid() bool {
	validZone := r.Zone != "" && len(r.Zone) <= maxZone && chars.PrintableASCII(r.Zone)
	weekly := r.MonthDay == 0 && 0 < r.Days && r.Days <= EveryDay && r.Interval <= MaxWeeksApart
	monthly := r.Days == 0 && 1 <= r.MonthDay && r.MonthDay <= 31 && r.Interval <= MaxMonthsApart
	validTime := 0 <= r.Minute && r.Minute < dayMin && r.Interval != 1 && r.Phase < max(r.Interval, 1)
	return validZone && validTime && (weekly || monthly)
}

// AlignedTo returns r with Phase set so that the recurrence includes the week or month of day. It uses only the local
// date of day.
func (r Repeat) AlignedTo(day time.Time) Repeat {
	year, month, monthDay := day.Date()
	number := (year-1970)*12 + int(month) - 1
	if r.MonthDay == 0 {
		const firstWeekday = 3 // 1 January 1970 was 3 days after a Monday
		number = int(time.Date(year, month, monthDay+firstWeekday, 0, 0, 0, 0, time.UTC).UnixMilli() / (7 * dayMs))
	}
	r.Phase = uint8(number % int(max(r.Interval, 1)))
	return r
}

// requiredLevel returns the feature level required by a command that contains this recurrence.
func (r Repeat) requiredLevel() uint8 {
	if r.Interval != 0 || r.Phase != 0 {
		return Level11
	}
	return Level10
}

// Next returns the first occurrence after a date, or 0 if r is invalid. Dates are Unix milliseconds, and offsetSec
// returns the zone's offset east of UTC at a date. A local time that the zone skips maps to the first moment after the
// gap, and an ambiguous time to its first occurrence.
func (r Repeat) Next(after int64, offsetSec func(date int64) int) int64 {
	if !r.isValid() {
		return 0
	}
	offsetMs := func(date int64) int64 { return int64(offsetSec(date)) * 1000 }
	today := (after + offsetMs(after)) / dayMs
	for day := today - 1; day <= today+32*int64(max(r.Interval, 1)); day++ {
		if !r.fallsOn(time.UnixMilli(day * dayMs).UTC()) {
			continue
		}
		if date := firstInstantAtLocalTime(day*dayMs+int64(r.Minute)*minuteMs, offsetMs); date > after {
			return date
		}
	}
	return 0
}

func (r Repeat) fallsOn(day time.Time) bool {
	if r.AlignedTo(day).Phase != r.Phase {
		return false
	}
	if r.MonthDay == 0 {
		return r.Days>>day.Weekday()&1 != 0
	}
	isLast := day.AddDate(0, 0, 1).Day() == 1
	return day.Day() == r.MonthDay || (isLast && day.Day() < r.MonthDay)
}

// firstInstantAtLocalTime returns the first Unix time, in milliseconds, at which a zone's local time is at least local.
// It assumes that a zone's offset changes at most once in two days.
func firstInstantAtLocalTime(local int64, offsetMs func(date int64) int64) int64 {
	early := local - dayMs // no zone is a day ahead of UTC
	before := offsetMs(early)
	late := local - before
	if offsetMs(late) == before {
		return late
	}
	for late-early > 1 { // binary search for the zone's transition
		if middle := early + (late-early)/2; offsetMs(middle) == before {
			early = middle
		} else {
			late = middle
		}
	}
	return max(late, local-offsetMs(late))
}

func (r *Repeat) fields(v *codec.Visitor) {
	v.Text(&r.Zone)
	v.Signed(&r.Minute)
	v.Byte(&r.Days)
	v.Signed(&r.MonthDay)
}

// intervalFields visits Interval and Phase at the end of a command that contains this recurrence. They are omitted if both
// are zero, so the encoding of older commands is unchanged.
func (r *Repeat) intervalFields(v *codec.Visitor) {
	if r.Interval != 0 || r.Phase != 0 || len(v.In.Rest) > 0 {
		v.Byte(&r.Interval)
		v.Byte(&r.Phase)
		v.Require(r.Interval != 0 || r.Phase != 0, codec.ErrNotCanonical)
	}
}

// ZoneOf returns the time zone of a command's recurrence or profile, or "". The leader checks that the zone exists
// before it proposes the command (see Evidence.UnknownZone).
func ZoneOf(cmd Command) string {
	switch c := cmd.(type) {
	case Schedule:
		return c.Repeat.Zone
	case ChangeScheduled:
		return c.Repeat.Zone
	case SetProfile:
		return c.Zone
	}
	return ""
}

// unknownZoneMark starts the encoding of an Evidence value when the leader did not recognise the command's time zone.
// It is a non-canonical varint, so no other encoded Evidence starts with it.
const unknownZoneMark = "\x81\x00"

// scheduledTable was released without columns for Repeat.Interval and Repeat.Phase. An item that has an interval
// therefore has a second row in intervalTable, which is written and deleted together with the first.

// storedInterval is the database row that makes a reminder recur only every nth week or month.
type storedInterval struct {
	account         UID
	id              ScheduledID
	interval, phase uint8
}

func (v *storedInterval) columns(c *columnVisitor) {
	c.number("account", &v.account)
	c.number("id", &v.id)
	c.number("interval", &v.interval)
	c.number("phase", &v.phase)
}

var intervalTable = &row.Table{Name: "scheduled_interval", Key: 2, Hot: true, Later: true,
	Columns: columnsOf(new(storedInterval))}

var intervalState = &table{
	// These rows are validated together with their reminders.
	Table: intervalTable, check: checkedElsewhere,
	// Deleting an account needs no work here, because these rows are deleted with their reminders.
	forget:  func(*State, deletion) {},
	loadRow: loadInterval, salvage: salvagedAt(Level11, loadInterval),
	rowAt: func(s *State, key rowKey) (row.Row, bool) {
		return intervalRow(s.schedules.find(UID(key[0]), ScheduledID(key[1])))
	},
	rows: func(s *State, each func(row.Row)) {
		for _, g := range s.schedules.all {
			for _, it := range g.items {
				if r, ok := intervalRow(it); ok {
					each(r)
				}
			}
		}
	},
	restore: restoresSchedules,
}

func intervalRow(it *scheduledItem) (_ row.Row, exists bool) {
	if it == nil || it.Repeat.Interval == 0 {
		return row.Row{}, false
	}
	return rowOf(intervalTable, &storedInterval{it.account, it.ID, it.Repeat.Interval, it.Repeat.Phase}), true
}

// loadInterval adds the recurrence interval to a reminder that was just loaded. Modifying the reminder in place is
// safe, because it is not shared yet.
func loadInterval(s *State, values []row.Value) error {
	var v storedInterval
	readRow(values, &v)
	it := s.schedules.find(v.account, v.id)
	if it == nil {
		return fmt.Errorf("account %d has no scheduled item %d for an interval", v.account, v.id)
	}
	repeat := it.Repeat
	repeat.Interval = v.interval
	repeat.Phase = v.phase
	if v.interval == 0 || !repeat.isValid() {
		return fmt.Errorf("scheduled item %d cannot have the interval %d with phase %d", v.id, v.interval, v.phase)
	}
	it.Repeat = repeat
	return nil
}

// touchInterval marks a reminder's interval row as changed. It skips reminders without an interval, so that the table
// is not created below feature level 11.
func (l *Schedules) touchInterval(it *scheduledItem) {
	if it.Repeat.Interval != 0 {
		l.s.touchRow(intervalTable, rowKey{uint64(it.account), uint64(it.ID)})
	}
}
