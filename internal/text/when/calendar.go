package when

import (
	"fmt"
	"strings"
	"time"

	"parley/core/chat"
)

// wallClock returns t's local date and time of day, reinterpreted as UTC.
func wallClock(t time.Time) time.Time {
	return t.UTC().Add(time.Duration(offsetAt(t, t.Location())) * time.Second)
}

func dayOf(t time.Time) time.Time {
	return time.Date(t.Year(), t.Month(), t.Day(), 0, 0, 0, 0, time.UTC)
}

// dayOfMonth returns the given date, clamped to the last day of the month.
func dayOfMonth(year int, month time.Month, day int) time.Time {
	last := time.Date(year, month+1, 0, 0, 0, 0, 0, time.UTC)
	return last.AddDate(0, 0, min(0, day-last.Day()))
}

func offsetAt(t time.Time, zone *time.Location) (seconds int) {
	_, seconds = t.In(zone).Zone()
	return seconds
}

// fromWallClock returns the first instant at which the wall clock in zone reads shown. If a daylight saving change
// skips that time, it returns the instant of the change. time.Date leaves both cases unspecified.
func fromWallClock(shown time.Time, zone *time.Location) time.Time {
	var at time.Time
	for _, near := range []time.Time{shown.AddDate(0, 0, -1), shown.AddDate(0, 0, 1)} {
		at = shown.Add(-time.Duration(offsetAt(near, zone)) * time.Second).In(zone)
		if wallClock(at).Equal(shown) {
			return at
		}
	}
	_, change := at.ZoneBounds() // at is just before the skipped interval
	return change
}

// FormatInstant formats a time with its weekday, date and zone.
func FormatInstant(t time.Time) string {
	zone := t.Location().String()
	if zone == "Local" || zone == "" {
		zone = t.Format("UTC-07:00")
	}
	return t.Format("Mon 2 Jan 2006 15:04 (") + zone + ")"
}

// FormatDays returns the abbreviated names of the given weekdays, starting from Monday: mon, thu.
func FormatDays(days chat.Weekdays) (names []string) {
	for i := 1; i <= len(weekdays); i++ {
		if day := i % len(weekdays); days>>day&1 != 0 {
			names = append(names, weekdays[day][:3])
		}
	}
	return names
}

// FormatRecurrence formats a recurrence, without its zone, in a form that Parse accepts.
func FormatRecurrence(r chat.Repeat) string {
	days := strings.Join(FormatDays(r.Days), ", ")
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

// MonthOf returns the month of a yearly recurrence, or 0. It also returns 0 for a 12-month interval whose day, such as
// the 31st, doesn't exist in that month.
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

// DueMs returns the due time in Unix milliseconds. It rounds up, so that nothing is sent early.
func (t Time) DueMs() int64 { return t.At.Add(time.Millisecond - 1).UnixMilli() }

// Repeats reports whether t is recurring.
func (t Time) Repeats() bool { return t.Every != chat.Repeat{} }

// String describes the parsed time so that the user can check it.
func (t Time) String() string {
	switch zone := t.Every.Zone; {
	case !t.Repeats():
		return FormatInstant(t.At)
	case zone != t.At.Location().String():
		return fmt.Sprintf("%s (%s), next on %s", FormatRecurrence(t.Every), zone, FormatInstant(t.At))
	}
	return FormatRecurrence(t.Every) + ", next on " + FormatInstant(t.At)
}
