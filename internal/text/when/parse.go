// Package when parses times that users type, such as "in 20 minutes" or "every mon 9:00", and formats the result for
// confirmation. The web app implements the same grammar, and the tests in this package compare the two.
package when

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"parley/core/chat"
)

// Time is a single instant, or a recurrence and its first occurrence.
type Time struct {
	At    time.Time   // in the zone that the text was parsed in
	Every chat.Repeat // zero for a one-time instant
}

// Cause classifies why a text was rejected.
type Cause string

// These are the reasons for rejecting a text.
const (
	Past       Cause = "past"
	Ambiguous  Cause = "ambiguous"
	Impossible Cause = "impossible"
	Unknown    Cause = "unknown"
)

// Error describes why a text is not a valid time.
type Error struct {
	Cause   Cause
	Msg     string
	Example string // example of valid input
}

func (e *Error) Error() string { return e.Msg }

// causeOf returns the Cause of an *Error, or "" for any other error and for nil.
func causeOf(err error) Cause {
	if refusal, ok := errors.AsType[*Error](err); ok {
		return refusal.Cause
	}
	return ""
}

const (
	maxTextBytes = 200
	defaultClock = 9 * time.Hour // time of day if only a day is given

	// A bare hour below firstPlainHour, as in "at 3", is ambiguous between am and pm. Later hours use the 24-hour
	// clock.
	firstPlainHour = 7

	nth = `(\d\d?)(?:st|nd|rd|th)?` // matches a day of the month
)

var (
	instantPattern = regexp.MustCompile(`^\d{4}-\d\d-\d\d[t ]\d\d:\d\d:\d\d(\.\d+)?(z|[+-]\d\d:\d\d)$`)
	isoPattern     = regexp.MustCompile(`^(\d{4})-(\d\d)-(\d\d)$`)
	numericPattern = regexp.MustCompile(`^\d+[/.-]\d+([/.-]\d*)?$`)
	clockPattern   = regexp.MustCompile(` (at )?(\d\d?)(?::(\d\d)(?::(\d\d))?)?(?: ?([ap])m)? `)
	delayPattern   = regexp.MustCompile(`^(\d{1,5} ?|an? )([a-z]+) ?`)
	datePattern    = regexp.MustCompile(`^(?:([a-z]+) )?(?:` + nth + ` ([a-z]+)|([a-z]+) ` + nth + `)(?: (\d{4}))?$`)

	partPattern      = pattern(` in the (PART) `)
	onTheNthPattern  = pattern(` on the NTH `)
	weekdayPattern   = pattern(`^(?:(this|next) )?(WEEKDAY)(?: (this|next) week)?$`)
	rangePattern     = pattern(`^WEEKDAY-WEEKDAY\b`)
	earlyHourPattern = regexp.MustCompile(`(?i)(?:^|[\s,@])[1-6]:\d\d\b|(?:\bat\s+|\baround\s+|@\s*)(?:[1-6](?::\d\d)?|one|two|three|four|five|six)\b`)

	// badOffsetPattern matches offsets that package time accepts but RFC 3339 forbids.
	badOffsetPattern = regexp.MustCompile(`[+-](24:\d\d|\d\d:60)$`)
)

// parser holds the state of one parse, including the time of day and zone extracted from the text.
type parser struct {
	typed string
	now   time.Time
	// today is the current date. Dates are represented as midnight UTC, so that every day has 24 hours.
	today    time.Time
	clock    time.Duration
	hasClock bool
	// midnight is set if the text says "midnight", which could be the start or the end of a day.
	midnight bool

	oldRepeat chat.Repeat // the recurrence passed to ParseChange
	hasZone   bool
	zoneHours string // the offset that the zone's name implies, if any
	hasDay    bool   // the text specifies a day
	// impliesDay is set for a recurrence such as "every month", which takes its day from the start date.
	impliesDay bool
	// isOnTheNth is set if the text contains a phrase such as "on the 15th". Only then is a bare "15th" a date.
	isOnTheNth bool
}

// Parse parses text relative to now, in now's zone unless the text names another. Unknown words are never ignored. Any
// error is an *Error.
func Parse(text string, now time.Time) (Time, error) { return ParseChange(text, now, chat.Repeat{}) }

// ParseChange parses a new time for a scheduled message or reminder whose current recurrence, if any, is was. If the
// interval is unchanged and the text has no start date, the reminder keeps recurring in the same weeks or months.
func ParseChange(text string, now time.Time, was chat.Repeat) (Time, error) {
	_, t, err := read(text, now, was)
	if err != nil {
		return Time{}, err
	}
	return t, nil
}

// read is like ParseChange, but also returns the parser, which records the parts that the text contained.
func read(text string, now time.Time, was chat.Repeat) (*parser, Time, error) {
	p := newParser(text, now)
	p.oldRepeat = was
	t, err := p.read(text)
	return p, t, err
}

func newParser(text string, now time.Time) *parser {
	return &parser{typed: strings.Join(strings.Fields(text), " "), now: now, today: dayOf(now), clock: defaultClock}
}

// read normalises the spacing of text, parses it and validates the result.
func (p *parser) read(text string) (Time, error) {
	if len(text) > maxTextBytes {
		return Time{}, &Error{Unknown, "the time is too long", examples}
	}
	words := strings.FieldsFunc(text, func(r rune) bool { return unicode.IsSpace(r) || r == ',' })
	t, err := p.parse(strings.Join(words, " "))
	if err == nil {
		err = p.checkZone(t)
	}
	if err == nil && !t.At.After(p.now) {
		err = p.pastError(t.At)
	}
	return t, err
}

// Interpretations returns the am and pm variants of a text such as "friday at 4:30", whose early hour could be either. It
// returns nil for any other text. Parse interprets "4:30" on the 24-hour clock, which scripts rely on, so interactive
// clients ask first.
func Interpretations(text string, now time.Time) (readings []string) {
	bounds := earlyHourPattern.FindStringIndex(text)
	if bounds == nil {
		return nil
	}
	for _, half := range []string{"am", "pm"} {
		if !unicode.IsDigit(rune(text[bounds[1]-1])) {
			half = " " + half
		}
		reading := text[:bounds[1]] + half + text[bounds[1]:]
		if _, err := Parse(reading, now); err != nil && causeOf(err) != Past {
			return nil
		}
		readings = append(readings, reading)
	}
	return readings
}

func (p *parser) parse(text string) (Time, error) {
	text = strings.TrimRight(text, ".:;!")
	if lower := strings.ToLower(text); instantPattern.MatchString(lower) {
		return p.parseTimestamp(lower)
	}
	text, err := p.extractZone(text)
	if err != nil {
		return Time{}, err
	}
	text = normalize(text)
	for word := range strings.FieldsSeq(text) {
		if numericPattern.MatchString(word) && !isoPattern.MatchString(word) {
			return Time{}, p.ambiguousError("countries read "+word+" in different ways", `"4 March", "2027-03-04" or "9:30"`)
		}
	}
	p.isOnTheNth = onTheNthPattern().MatchString(text)
	text, err = p.extractTimeOfDay(text)
	if err != nil {
		return Time{}, err
	}
	return p.parseDayPart(applyRules(wordOrders, withoutFillers(text)))
}

// parseTimestamp parses an RFC 3339 timestamp.
func (p *parser) parseTimestamp(text string) (Time, error) {
	at, err := time.Parse(time.RFC3339, strings.ToUpper(text[:10]+"t"+text[11:]))
	if err != nil || badOffsetPattern.MatchString(text) {
		return Time{}, p.impossibleError("date or time")
	}
	p.hasClock = true
	p.hasDay = true
	return Time{At: at.In(p.now.Location())}, nil
}

func withoutFillers(text string) string {
	isFiller := func(word string) bool { return slices.Contains(fillers, word) }
	return strings.Join(slices.DeleteFunc(strings.Fields(text), isFiller), " ")
}

// parseDayPart parses what remains after the time of day and filler words have been removed.
func (p *parser) parseDayPart(text string) (Time, error) {
	p.hasDay = text != ""
	if p.midnight && p.hasDay && text != "every day" {
		return Time{}, p.ambiguousError("midnight could mean the start or the end of that day", `"0:00" or "23:59"`)
	}
	if days, repeats := strings.CutPrefix(text, "every "); repeats || (p.hasClock && rangePattern().MatchString(text)) {
		return p.parseRepeat(days)
	}
	if at, ok := p.parseDelay(strings.TrimPrefix(text, "in ")); ok {
		return Time{At: at}, nil
	}
	day, err := p.parseDay(text)
	return Time{At: p.atTimeOfDay(day)}, err
}

// extractTimeOfDay stores the first time of day in p and returns the text without it.
func (p *parser) extractTimeOfDay(text string) (string, error) {
	var part partOfDay
	if m := partPattern().FindStringSubmatch(text); m != nil {
		part = partsOfDay[m[1]]
		text = strings.Replace(text, m[0], " ", 1)
		p.clock = time.Duration(part.defaultHour) * time.Hour
		p.hasClock = true
	}
	p.midnight = strings.Contains(text, " midnight ")
	text = strings.NewReplacer(" noon ", " 12:00 ", " midnight ", " 0:00 ").Replace(text)
	for from := range text {
		m := clockPattern.FindStringSubmatch(text[from:])
		if m == nil {
			break
		}
		bare := m[3] == "" && m[5] == ""
		if !strings.HasPrefix(text[from:], m[0]) || (bare && m[1] == "") {
			continue
		}
		hour, err := p.resolveHour(m, part)
		if err != nil {
			return "", err
		}
		p.clock = time.Duration(hour*3600+parseDigits(m[3])*60+parseDigits(m[4])) * time.Second
		p.hasClock = true
		return text[:from] + " " + text[from+len(m[0]):], nil
	}
	return text, nil
}

// resolveHour converts a matched time of day to an hour on the 24-hour clock. part is the part of the day that the text
// names, such as the evening, or zero.
func (p *parser) resolveHour(m []string, part partOfDay) (int, error) {
	hour := parseDigits(m[2])
	half := m[5]
	hasPart := part != partOfDay{}
	hourExists := hour <= 23 && (half == "" || (hour >= 1 && hour <= 12))
	isEarly := hour > 0 && hour < firstPlainHour
	switch {
	case !hourExists || parseDigits(m[3]) > 59 || parseDigits(m[4]) > 59:
		return 0, p.impossibleError("time of day")
	case half == "a":
		hour %= 12
	case half == "p", part.first >= 12 && hour < 12:
		hour = hour%12 + 12
	case m[3] == "" && isEarly && !hasPart:
		return 0, p.ambiguousError("it could be am or pm", fmt.Sprintf(`"%dpm" or "%dam"`, hour, hour))
	}
	if hasPart && (hour < part.first || hour > part.last) {
		return 0, p.ambiguousError("that hour is not in that part of the day", `"tomorrow 1am" or "tomorrow 8pm"`)
	}
	return hour, nil
}

// parseDelay parses a duration such as "1h30m" or "2 weeks". Days and months preserve the time of day across daylight
// saving changes.
func (p *parser) parseDelay(text string) (at time.Time, ok bool) {
	var sum calendarDuration
	if text == "" {
		return at, false
	}
	for text != "" {
		m := delayPattern.FindStringSubmatch(text)
		if m == nil {
			return at, false
		}
		text = text[len(m[0]):]
		n := 1
		if m[1][0] != 'a' {
			n = parseDigits(strings.TrimSpace(m[1]))
		}
		u, known := units[m[2]]
		if !known {
			return at, false
		}
		sum.elapsed += time.Duration(n) * u.elapsed
		sum.days += n * u.days
		sum.months += n * u.months
	}
	day := dayOfMonth(p.today.Year(), p.today.Month()+time.Month(sum.months), p.today.Day()).AddDate(0, 0, sum.days)
	switch {
	case p.hasClock:
		return p.atTimeOfDay(day), sum.elapsed == 0
	case day.Equal(p.today):
		return p.now.Add(sum.elapsed), true
	}
	return fromWallClock(day.Add(wallClock(p.now).Sub(p.today)), p.now.Location()).Add(sum.elapsed), true
}

// parseDay parses any phrase that names a single day.
func (p *parser) parseDay(text string) (time.Time, error) {
	switch {
	case text == "" && p.midnight, text == "tomorrow":
		return p.today.AddDate(0, 0, 1), nil
	case text == "" && p.hasClock, text == "today":
		return p.today, nil
	case text == "yesterday":
		return p.today.AddDate(0, 0, -1), nil
	case text == "day after tomorrow":
		return p.today.AddDate(0, 0, 2), nil
	case text == "next week":
		text = "next monday"
	case p.isOnTheNth && monthDayPattern().MatchString(text):
		return p.nextMonthDay(parseDigits(monthDayPattern().FindStringSubmatch(text)[1]))
	}
	if m := weekdayPattern().FindStringSubmatch(text); m != nil {
		return p.resolveWeekday(m[1], indexByPrefix(weekdays, m[2]), m[3])
	}
	if m := isoPattern.FindStringSubmatch(text); m != nil {
		return p.resolveDate(m[1], parseDigits(m[2]), parseDigits(m[3]))
	}
	m := datePattern.FindStringSubmatch(text)
	if m == nil || indexByPrefix(months, m[3]+m[4]) < 0 || (m[1] != "" && indexByPrefix(weekdays, m[1]) < 0) {
		return time.Time{}, p.unknownError()
	}
	day, err := p.resolveDate(m[6], indexByPrefix(months, m[3]+m[4])+1, parseDigits(m[2]+m[5]))
	if err == nil && m[1] != "" && indexByPrefix(weekdays, m[1]) != int(day.Weekday()) {
		return day, p.ambiguousError(day.Format("2 January 2006 is a Monday"), day.Format(`"Mon 2 Jan"`))
	}
	return day, err
}

// resolveWeekday returns the date of "friday", "this friday" or "next friday", depending on the qualifier in which. If
// week is set, it resolves "friday this week" or "friday next week".
func (p *parser) resolveWeekday(which string, weekday int, week string) (time.Time, error) {
	today := int(p.today.Weekday())
	ahead := (weekday - today + 7) % 7
	isLaterToday := which == "" && p.hasClock && p.atTimeOfDay(p.today).After(p.now)
	switch {
	case week != "" && (weekday == 0 || today == 0):
		return time.Time{}, p.ambiguousError("a week can start on Sunday or Monday", `"sunday" or "1 March"`)
	case week == "this":
		ahead = weekday - today
	case week == "next":
		ahead = weekday - today + 7
	case ahead == 0 && which != "this" && !isLaterToday:
		ahead = 7
	}
	return p.today.AddDate(0, 0, ahead), nil
}

// nextMonthDay returns the next date, starting from today, that is day n of a month.
func (p *parser) nextMonthDay(n int) (time.Time, error) {
	const longestGap = 62
	for ahead := range longestGap {
		if day := p.today.AddDate(0, 0, ahead); day.Day() == n {
			return day, nil
		}
	}
	return time.Time{}, p.impossibleError("day of a month")
}

// resolveDate validates and returns a date. If year is empty, it uses the first year in which the date has not passed.
func (p *parser) resolveDate(year string, month, dayNumber int) (time.Time, error) {
	const longestLeapGap = 8
	first := p.today.Year()
	last := first + longestLeapGap
	if year != "" {
		first = parseDigits(year)
		last = first
	}
	for y := first; y <= last; y++ {
		day := time.Date(y, time.Month(month), dayNumber, 0, 0, 0, 0, time.UTC)
		exists := int(day.Month()) == month && day.Day() == dayNumber
		if exists && (year != "" || !day.Before(p.today)) {
			return day, nil
		}
	}
	return time.Time{}, p.impossibleError("date")
}

// atTimeOfDay returns the instant of the parsed time of day on the given day.
func (p *parser) atTimeOfDay(day time.Time) time.Time {
	return fromWallClock(day.Add(p.clock), p.now.Location())
}

// parseDigits converts digits that a pattern has matched. An empty string yields 0.
func parseDigits(digits string) int {
	n, _ := strconv.Atoi(digits)
	return n
}

const (
	examples       = `"in 20 minutes", "14:30", "tomorrow 9:00", "mon 2pm", "1 March 9:00" or "2027-03-01T09:00:00Z"`
	repeatExamples = `"every day 9:00", "every weekday 9:00", "every other tue 10:00" or "every month on the 31st 17:00"`
	zoneExamples   = `"friday 9:00 America/Chicago" or "1 March 2pm UTC"`
	lineExamples   = `"tomorrow 9:00"`
)

func (p *parser) unknownError() error {
	return &Error{Unknown, fmt.Sprintf("%q is not a recognised time", p.typed), examples}
}

func (p *parser) impossibleError(what string) error {
	return &Error{Impossible, fmt.Sprintf("%q is not a valid %s", p.typed, what), examples}
}

func (p *parser) ambiguousError(why, example string) error {
	return &Error{Ambiguous, fmt.Sprintf("%q is ambiguous: %s", p.typed, why), example}
}

func (p *parser) pastError(at time.Time) error {
	msg := fmt.Sprintf("%q is in the past: it means %s", p.typed, FormatInstant(at))
	return &Error{Past, msg, fmt.Sprintf(`"tomorrow %s" or "in 20 minutes"`, at.Format("15:04"))}
}
