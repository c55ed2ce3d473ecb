package when

import (
	"regexp"
	"strings"
	"time"

	"parley/core/chat"
	"parley/internal/sys/tzdb"
)

// This file has the rules for times that end or change something.

var (
	endPattern       = regexp.MustCompile(`(?is)^(?:(for|until|['’]?till?) +)?(.*)$`)
	endOfDayPattern  = regexp.MustCompile(`(?i)^(eod|(the )?((end|rest) of (the )?)?(to)?day)$`)
	bareHourPattern  = regexp.MustCompile(`^\d\d?$`)
	shortSpanPattern = regexp.MustCompile(`(?i)^\dh ?\d\d$`)
	minutesPattern   = regexp.MustCompile(`(?i)(\dh) (\d\d)$`)
	startPattern     = regexp.MustCompile(`(?i)\b(starting|beginning)\b`)
)

// OfStatusEnd rewrites a status expiry time, such as "for 1h30" or "until 5", into a text that Parse accepts. There,
// "today" means the end of the day. The web app's ofEnd does the same.
func OfStatusEnd(typed string) string {
	parts := endPattern.FindStringSubmatch(strings.Join(strings.Fields(typed), " "))
	isDuration := strings.EqualFold(parts[1], "for")
	switch text := parts[2]; {
	case endOfDayPattern.MatchString(text):
		return "midnight"
	case bareHourPattern.MatchString(text) && parts[1] != "" && !isDuration:
		return "at " + text
	case isDuration || shortSpanPattern.MatchString(text):
		return "in " + minutesPattern.ReplaceAllString(text, "${1}${2}")
	default:
		return text
	}
}

// KeepSkips returns t, which was parsed from text as the new time of a recurring reminder, so that it starts after the
// last day that was skipped. It returns t unchanged if the text has a start date, or if the reminder no longer occurs
// on that day.
func (t Time) KeepSkips(text string, was chat.Scheduled, now time.Time) Time {
	oldZone, err := tzdb.Load(was.Repeat.Zone)
	if err != nil || !t.Repeats() || startPattern.MatchString(text) {
		return t
	}
	next := func(r chat.Repeat, zone *time.Location, after int64) int64 {
		return r.Next(after, func(date int64) int { return offsetAt(time.UnixMilli(date), zone) })
	}
	var skipped int64
	// An occurrence whose time has passed was also skipped, if the reminder existed then and wasn't sent.
	from := max(now.AddDate(0, 0, -1).UnixMilli(), was.Created, was.LastDue)
	for at := next(was.Repeat, oldZone, from); 0 < at && at < was.Due; at = next(was.Repeat, oldZone, at) {
		skipped = at
	}
	year, month, day := time.UnixMilli(skipped).In(oldZone).Date()
	start := time.Date(year, month, day, 0, 0, 0, 0, oldZone)
	end := start.AddDate(0, 0, 1).UnixMilli()
	if zone := t.At.Location(); skipped != 0 && next(t.Every, zone, start.UnixMilli()-1) < end {
		t.At = time.UnixMilli(max(t.At.UnixMilli(), next(t.Every, zone, end-1))).In(zone)
	}
	return t
}
