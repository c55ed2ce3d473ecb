// Package when parses times that users type, such as "in 20 minutes" or "every mon 9:00", and formats the result for
// confirmation. The web app implements the same grammar, and the test cases in internal/whentest cover both.
package when

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"parley/core/chat"
)

// Time is an instant, or a repeat with its first instant.
type Time struct {
	At    time.Time   // in the zone in which it was typed
	Every chat.Repeat // zero for a single time
}

// Cause says why a text is refused.
type Cause string

// The causes.
const (
	Past       Cause = "past"
	Ambiguous  Cause = "ambiguous"
	Impossible Cause = "impossible"
	Unknown    Cause = "unknown"
)

// Error is the refusal of a text.
type Error struct {
	Cause   Cause
	Msg     string
	Example string // what to type instead
}

func (e *Error) Error() string { return e.Msg }

const (
	maxTextBytes = 200
	defaultClock = 9 * time.Hour // for a day without a time

	// Nobody can tell whether "at 3" is at night. From this hour on, a bare number is read on the 24-hour clock.
	firstPlainHour = 7

	nth = `(\d\d?)(?:st|nd|rd|th)?` // a day of a month
)

var (
	instantPattern = regexp.MustCompile(`^\d{4}-\d\d-\d\d[t ]\d\d:\d\d:\d\d(\.\d+)?(z|[+-]\d\d:\d\d)$`)
	isoPattern     = regexp.MustCompile(`^(\d{4})-(\d\d)-(\d\d)$`)
	isoTPattern    = regexp.MustCompile(`^(\d{4}-\d\d-\d\d)t`)
	numericPattern = regexp.MustCompile(`^\d+[/.-]\d+([/.-]\d*)?$`)
	clockPattern   = regexp.MustCompile(` (at )?(\d\d?)(?::(\d\d)(?::(\d\d))?)?(?: ?([ap])m)? `)
	delayPattern   = regexp.MustCompile(`^(\d{1,5} ?|an? )([a-z]+) ?`)
	datePattern    = regexp.MustCompile(`^(?:([a-z]+) )?(?:` + nth + ` ([a-z]+)|([a-z]+) ` + nth + `)(?: (\d{4}))?$`)
	monthlyPattern = regexp.MustCompile(`^month ` + nth + `$`)

	// Package time takes these offsets, but RFC 3339 does not.
	badOffsetPattern = regexp.MustCompile(`[+-](24:\d\d|\d\d:60)$`)

	fillers  = strings.Fields("at on the of and")
	weekdays = strings.Fields("sunday monday tuesday wednesday thursday friday saturday")
	months   = strings.Fields("january february march april may june july august september october november december")
)

// span is a length of time. Days and months are those of the calendar.
type span struct {
	elapsed      time.Duration
	days, months int
}

var units = func() map[string]span {
	byWord := map[string]span{}
	for words, s := range map[string]span{
		"s sec secs second seconds": {elapsed: time.Second},
		"m min mins minute minutes": {elapsed: time.Minute},
		"h hr hrs hour hours":       {elapsed: time.Hour},
		"d day days":                {days: 1},
		"w week weeks":              {days: 7},
		"month months":              {months: 1},
	} {
		for word := range strings.FieldsSeq(words) {
			byWord[word] = s
		}
	}
	return byWord
}()

// parser holds a text whose time of day has been taken out.
type parser struct {
	typed    string
	now      time.Time
	today    time.Time // days are midnights in UTC, so that each has 24 hours
	clock    time.Duration
	hasClock bool
	midnight bool // the word, which does not say whether a day begins or ends
}

// Parse reads a text in the zone of now. Its error is an *Error. It ignores no word that it does not know.
func Parse(text string, now time.Time) (Time, error) {
	words := strings.FieldsFunc(strings.ToLower(text), func(r rune) bool { return unicode.IsSpace(r) || r == ',' })
	p := parser{typed: strings.Join(strings.Fields(text), " "), now: now, today: dayOf(now), clock: defaultClock}
	if len(text) > maxTextBytes {
		return Time{}, &Error{Unknown, "that is too long for a time", examples}
	}
	t, err := p.parse(strings.Join(words, " "))
	if err != nil {
		return Time{}, err
	}
	if !t.At.After(now) {
		return Time{}, p.past(t.At)
	}
	return t, nil
}

func (p *parser) parse(text string) (Time, error) {
	if instantPattern.MatchString(text) {
		at, err := time.Parse(time.RFC3339, strings.ToUpper(text[:10]+"t"+text[11:]))
		if err != nil || badOffsetPattern.MatchString(text) {
			return Time{}, p.impossible("date or time")
		}
		return Time{At: at.In(p.now.Location())}, nil
	}
	text = isoTPattern.ReplaceAllString(text, "$1 ")
	for word := range strings.FieldsSeq(text) {
		if numericPattern.MatchString(word) && !isoPattern.MatchString(word) {
			return Time{}, p.ambiguous("countries read "+word+" in different ways", `"4 March", "2027-03-04" or "9:30"`)
		}
	}
	text, err := p.takeClock(text)
	if err != nil {
		return Time{}, err
	}
	text = strings.Join(slices.DeleteFunc(strings.Fields(text), func(word string) bool {
		return slices.Contains(fillers, word)
	}), " ")
	if p.midnight && text != "" && text != "every day" {
		return Time{}, p.ambiguous("midnight may begin that day or end it", `"0:00" or "23:59"`)
	}
	if days, repeats := strings.CutPrefix(text, "every "); repeats {
		return p.repeat(days)
	}
	if at, ok := p.delay(strings.TrimPrefix(text, "in ")); ok {
		return Time{At: at}, nil
	}
	day, err := p.day(text)
	return Time{At: p.on(day)}, err
}

// takeClock returns the text without its first time of day.
func (p *parser) takeClock(text string) (string, error) {
	text = " " + text + " "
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
		hour := number(m[2])
		hourExists := hour <= 23 && (m[5] == "" || (hour >= 1 && hour <= 12))
		if !hourExists || number(m[3]) > 59 || number(m[4]) > 59 {
			return "", p.impossible("time of day")
		}
		if bare && hour > 0 && hour < firstPlainHour {
			return "", p.ambiguous("that may be at night or in the afternoon",
				fmt.Sprintf(`"%dpm" or "%d:00"`, hour, hour))
		}
		switch m[5] {
		case "a":
			hour %= 12
		case "p":
			hour = hour%12 + 12
		}
		p.clock = time.Duration(hour*3600+number(m[3])*60+number(m[4])) * time.Second
		p.hasClock = true
		return text[:from] + " " + text[from+len(m[0]):], nil
	}
	return text, nil
}

// delay reads "1h30m" or "2 weeks". Days and months keep the time of day, even if the clocks change meanwhile.
func (p *parser) delay(text string) (at time.Time, ok bool) {
	var sum span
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
			n = number(strings.TrimSpace(m[1]))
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
		return p.on(day), sum.elapsed == 0
	case day.Equal(p.today):
		return p.now.Add(sum.elapsed), true
	}
	return instant(day.Add(wall(p.now).Sub(p.today)), p.now.Location()).Add(sum.elapsed), true
}

// day reads all that names one day.
func (p *parser) day(text string) (time.Time, error) {
	switch {
	case text == "" && p.midnight, text == "tomorrow":
		return p.today.AddDate(0, 0, 1), nil
	case text == "" && p.hasClock, text == "today":
		return p.today, nil
	case text == "yesterday":
		return p.today.AddDate(0, 0, -1), nil
	case text == "next week":
		text = "next monday"
	}
	name, next := strings.CutPrefix(text, "next ")
	if weekday := named(weekdays, name); weekday >= 0 {
		ahead := (weekday - int(p.today.Weekday()) + 7) % 7
		laterToday := p.hasClock && !next && p.on(p.today).After(p.now)
		if ahead == 0 && !laterToday {
			ahead = 7
		}
		return p.today.AddDate(0, 0, ahead), nil
	}
	if m := isoPattern.FindStringSubmatch(text); m != nil {
		return p.date(m[1], number(m[2]), number(m[3]))
	}
	m := datePattern.FindStringSubmatch(text)
	if m == nil || named(months, m[3]+m[4]) < 0 || (m[1] != "" && named(weekdays, m[1]) < 0) {
		return time.Time{}, p.unknown()
	}
	day, err := p.date(m[6], named(months, m[3]+m[4])+1, number(m[2]+m[5]))
	if err == nil && m[1] != "" && named(weekdays, m[1]) != int(day.Weekday()) {
		return day, p.ambiguous(day.Format("2 January 2006 is a Monday"), day.Format(`"Mon 2 Jan"`))
	}
	return day, err
}

// date takes the first year in which the day has not passed, if it is given none.
func (p *parser) date(year string, month, dayNumber int) (time.Time, error) {
	const longestLeapGap = 8
	first := p.today.Year()
	last := first + longestLeapGap
	if year != "" {
		first = number(year)
		last = first
	}
	for y := first; y <= last; y++ {
		day := time.Date(y, time.Month(month), dayNumber, 0, 0, 0, 0, time.UTC)
		exists := int(day.Month()) == month && day.Day() == dayNumber
		if exists && (year != "" || !day.Before(p.today)) {
			return day, nil
		}
	}
	return time.Time{}, p.impossible("date")
}

// repeat reads what follows "every".
func (p *parser) repeat(text string) (Time, error) {
	every := chat.Repeat{Zone: p.now.Location().String(), Minute: int(p.clock / time.Minute)}
	if m := monthlyPattern.FindStringSubmatch(text); m != nil {
		every.MonthDay = number(m[1])
		if every.MonthDay < 1 || every.MonthDay > 31 {
			return Time{}, p.impossible("day of a month")
		}
	} else {
		every.Days = daysNamed(strings.TrimPrefix(text, "week "))
	}
	if (every.Days == 0 && every.MonthDay == 0) || p.clock%time.Minute != 0 {
		return Time{}, &Error{Unknown, fmt.Sprintf("%q is not a repeat that Parley knows", p.typed), repeatExamples}
	}
	zone := p.now.Location()
	first := every.Next(p.now.UnixMilli(), func(date int64) int { return offsetAt(time.UnixMilli(date), zone) })
	return Time{At: time.UnixMilli(first).In(zone), Every: every}, nil
}

// daysNamed returns 0 unless it knows every word.
func daysNamed(text string) (days chat.Weekdays) {
	for word := range strings.FieldsSeq(text) {
		switch weekday := named(weekdays, word); {
		case word == "day":
			days |= chat.EveryDay
		case word == "weekday":
			days |= chat.WorkDays
		case weekday >= 0:
			days |= 1 << weekday
		default:
			return 0
		}
	}
	return days
}

// on is the instant of the typed time of day.
func (p *parser) on(day time.Time) time.Time { return instant(day.Add(p.clock), p.now.Location()) }

// named is the index of the name that begins with word, or -1. Three letters tell all days and all months apart.
func named(names []string, word string) int {
	return slices.IndexFunc(names, func(name string) bool { return len(word) >= 3 && strings.HasPrefix(name, word) })
}

// number reads digits that a pattern has matched. None mean 0.
func number(digits string) int {
	n, _ := strconv.Atoi(digits)
	return n
}

const (
	examples       = `"in 20 minutes", "14:30", "tomorrow 9:00", "mon 2pm", "1 March 9:00" or "2027-03-01T09:00:00Z"`
	repeatExamples = `"every day 9:00", "every weekday 9:00", "every mon and thu 10:00" or "every month on the 31st 17:00"`
)

func (p *parser) unknown() error {
	return &Error{Unknown, fmt.Sprintf("%q is not a time that Parley knows", p.typed), examples}
}

func (p *parser) impossible(what string) error {
	return &Error{Impossible, fmt.Sprintf("%q is impossible: there is no such %s", p.typed, what), examples}
}

func (p *parser) ambiguous(why, example string) error {
	return &Error{Ambiguous, fmt.Sprintf("%q is ambiguous: %s", p.typed, why), example}
}

func (p *parser) past(at time.Time) error {
	msg := fmt.Sprintf("%q is in the past: it means %s", p.typed, Instant(at))
	return &Error{Past, msg, fmt.Sprintf(`"tomorrow %s" or "in 20 minutes"`, at.Format("15:04"))}
}
