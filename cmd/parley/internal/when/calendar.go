package when

import (
	"fmt"
	"strings"
	"time"

	"parley/core/chat"
)

// wall is what the clocks of a time's zone show, as a time in UTC.
func wall(t time.Time) time.Time {
	return t.UTC().Add(time.Duration(offsetAt(t, t.Location())) * time.Second)
}

func dayOf(t time.Time) time.Time {
	return time.Date(t.Year(), t.Month(), t.Day(), 0, 0, 0, 0, time.UTC)
}

// dayOfMonth takes the last day of a month that is too short.
func dayOfMonth(year int, month time.Month, day int) time.Time {
	last := time.Date(year, month+1, 0, 0, 0, 0, 0, time.UTC)
	return last.AddDate(0, 0, min(0, day-last.Day()))
}

func offsetAt(t time.Time, zone *time.Location) (seconds int) {
	_, seconds = t.In(zone).Zone()
	return seconds
}

// instant is when the clocks of a zone first show a time, or have skipped it. time.Date leaves both cases open.
func instant(shown time.Time, zone *time.Location) time.Time {
	var at time.Time
	for _, near := range []time.Time{shown.AddDate(0, 0, -1), shown.AddDate(0, 0, 1)} {
		at = shown.Add(-time.Duration(offsetAt(near, zone)) * time.Second).In(zone)
		if wall(at).Equal(shown) {
			return at
		}
	}
	_, change := at.ZoneBounds() // at stands before the gap
	return change
}

// Instant writes a time with its weekday, date and zone.
func Instant(t time.Time) string {
	zone := t.Location().String()
	if zone == "Local" || zone == "" {
		zone = t.Format("UTC-07:00")
	}
	return t.Format("Mon 2 Jan 2006 15:04 (") + zone + ")"
}

// Days names days of the week, beginning with Monday: mon, thu.
func Days(days chat.Weekdays) (names []string) {
	for i := 1; i <= len(weekdays); i++ {
		if day := i % len(weekdays); days>>day&1 != 0 {
			names = append(names, weekdays[day][:3])
		}
	}
	return names
}

// Every writes a repeat as it can be typed, without its zone.
func Every(r chat.Repeat) string {
	days := strings.Join(Days(r.Days), ", ")
	switch month := MonthOf(r); {
	case month != 0:
		days = fmt.Sprintf("year on %d %s", r.MonthDay, month)
	case r.Interval != 0 && r.MonthDay != 0:
		days = fmt.Sprintf("%d months on the %s", r.Interval, ordinal(r.MonthDay))
	case r.Interval != 0:
		days = fmt.Sprintf("%d weeks on %s", r.Interval, days)
	case r.Days == chat.EveryDay:
		days = "day"
	case r.Days == chat.WorkDays:
		days = "weekday"
	case r.MonthDay != 0:
		days = "month on the " + ordinal(r.MonthDay)
	}
	return fmt.Sprintf("every %s at %02d:%02d", days, r.Minute/60, r.Minute%60)
}

// MonthOf is the month of a yearly repeat, or 0. A repeat every 12 months on the 31st has none if that is no date.
func MonthOf(r chat.Repeat) time.Month {
	const leapYear = 2000
	month := time.Month(r.Phase) + 1
	if r.Interval != 12 || r.MonthDay == 0 || dayOfMonth(leapYear, month, r.MonthDay).Day() != r.MonthDay {
		return 0
	}
	return month
}

func ordinal(day int) string {
	switch day {
	case 1, 21, 31:
		return fmt.Sprint(day, "st")
	case 2, 22:
		return fmt.Sprint(day, "nd")
	case 3, 23:
		return fmt.Sprint(day, "rd")
	}
	return fmt.Sprint(day, "th")
}

// DueMs is the date for the cluster. It is rounded up, so that nothing is sent before its time.
func (t Time) DueMs() int64 { return t.At.Add(time.Millisecond - 1).UnixMilli() }

// Repeats reports whether it is more than a single time.
func (t Time) Repeats() bool { return t.Every != chat.Repeat{} }

// String says what was understood.
func (t Time) String() string {
	switch zone := t.Every.Zone; {
	case !t.Repeats():
		return Instant(t.At)
	case zone != t.At.Location().String():
		return fmt.Sprintf("%s (%s), next on %s", Every(t.Every), zone, Instant(t.At))
	}
	return Every(t.Every) + ", next on " + Instant(t.At)
}
