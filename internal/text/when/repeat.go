package when

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"parley/core/chat"
)

var (
	periodPattern   = pattern(`^(?:(\d\d?) )?(week|month|year)s?(?: (.*))?$`)
	monthDayPattern = pattern(`^` + nth + `$`)
	yearDayPattern  = pattern(`^DATE$`)
)

// parseRepeat parses a recurrence, given the text after "every".
func (p *parser) parseRepeat(text string) (Time, error) {
	text, startText, hasStart := strings.Cut(text, " starting ")
	start := p.today
	after := p.now.UnixMilli()
	if hasStart {
		var err error
		if start, err = p.parseDay(startText); err != nil {
			return Time{}, err
		}
		after = max(after, fromWallClock(start, p.now.Location()).UnixMilli()-1)
	}
	every, anchor, err := p.parseRecurrence(text, start)
	if err != nil {
		return Time{}, err
	}
	every.Zone = p.now.Location().String()
	every.Minute = int(p.clock / time.Minute)
	if p.clock%time.Minute != 0 {
		return Time{}, p.unknownRepeat()
	}
	keepsCycle := every.Interval == p.oldRepeat.Interval && (every.MonthDay == 0) == (p.oldRepeat.MonthDay == 0)
	switch {
	case !anchor.IsZero():
		every = every.AlignedTo(anchor)
	case keepsCycle && !hasStart:
		every.Phase = p.oldRepeat.Phase
	default:
		// The first matching day determines in which weeks or months the item recurs.
		always := every
		always.Interval = 0
		every = every.AlignedTo(p.nextOccurrence(always, after))
	}
	return Time{At: p.nextOccurrence(every, after), Every: every}, nil
}

// nextOccurrence returns the first occurrence of a recurrence after the given Unix time in milliseconds.
func (p *parser) nextOccurrence(r chat.Repeat, after int64) time.Time {
	zone := p.now.Location()
	// Any valid name will do, since the callback supplies the offsets and the real zone may be unnamed.
	r.Zone = "UTC"
	return time.UnixMilli(r.Next(after, func(date int64) int { return offsetAt(time.UnixMilli(date), zone) })).In(zone)
}

// parseRecurrence parses the days and interval of a recurrence. If the text implies the date of an occurrence, anchor
// is that date.
func (p *parser) parseRecurrence(text string, start time.Time) (r chat.Repeat, anchor time.Time, _ error) {
	m := periodPattern().FindStringSubmatch(text)
	if m == nil {
		m = []string{text, "", "week", text}
	}
	n := parseDigits(cmp.Or(m[1], "1"))
	period := m[2]
	days := m[3]
	p.impliesDay = days == ""
	if p.impliesDay {
		anchor = start
	}
	most := chat.MaxMonthsApart
	switch {
	case period == "week":
		most = chat.MaxWeeksApart
		wanted, unwanted, hasExcept := strings.Cut(cmp.Or(days, weekdays[start.Weekday()]), " except ")
		if !hasExcept || daysNamed(unwanted) != 0 {
			r.Days = daysNamed(wanted) &^ daysNamed(unwanted)
		}
	case p.impliesDay:
		r.MonthDay = start.Day()
	case period == "month" && monthDayPattern().MatchString(days):
		r.MonthDay = parseDigits(monthDayPattern().FindStringSubmatch(days)[1])
		if r.MonthDay < 1 || r.MonthDay > 31 {
			return r, anchor, p.impossibleError("day of a month")
		}
	case period == "year" && yearDayPattern().MatchString(days):
		var err error
		if anchor, err = p.parseDay(days); err != nil {
			return r, anchor, err
		}
		r.MonthDay = anchor.Day()
	}
	if period == "year" {
		n *= 12
	}
	if (r.Days == 0 && r.MonthDay == 0) || n < 1 || n > most {
		return r, anchor, p.unknownRepeat()
	}
	if n > 1 {
		r.Interval = uint8(n)
	}
	return r, anchor, nil
}

// daysNamed parses a list of weekdays, and returns 0 if any word is unknown. A range such as fri-mon can wrap around
// the weekend.
func daysNamed(text string) (days chat.Weekdays) {
	for word := range strings.FieldsSeq(text) {
		from, to, isRange := strings.Cut(word, "-")
		if !isRange {
			to = from
		}
		first := indexByPrefix(weekdays, from)
		last := indexByPrefix(weekdays, to)
		switch {
		case word == "day":
			days |= chat.EveryDay
		case word == "weekday":
			days |= chat.WorkDays
		case word == "weekend":
			days |= chat.EveryDay &^ chat.WorkDays
		case first < 0 || last < 0:
			return 0
		default:
			for i := range (last-first+7)%7 + 1 {
				days |= 1 << ((first + i) % 7)
			}
		}
	}
	return days
}

func (p *parser) unknownRepeat() error {
	return &Error{Unknown, fmt.Sprintf("%q is not a recognised recurring schedule", p.typed), repeatExamples}
}
