package when

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"

	"parley/core/chat"
	"parley/internal/testing/whentest"
)

func nowOf(t testing.TB, m whentest.CaseGroup) time.Time {
	now, err := time.Parse(time.RFC3339, m.Now)
	zone, unknown := time.LoadLocation(m.Zone)
	if err := errors.Join(err, unknown); err != nil {
		t.Fatal(err)
	}
	return now.In(zone)
}

// inTable writes a repeat as whentest.Case.Every.
func inTable(r chat.Repeat, zone string) string {
	var days []string
	for i, name := range weekdays {
		if r.Days>>i&1 != 0 {
			days = append(days, name[:3])
		}
	}
	if r.MonthDay != 0 {
		days = append(days, strconv.Itoa(r.MonthDay))
	}
	if days == nil {
		return ""
	}
	text := fmt.Sprintf("%s %02d:%02d", strings.Join(days, ","), r.Minute/60, r.Minute%60)
	if r.Interval != 0 {
		text += fmt.Sprint(" every ", r.Interval)
	}
	if r.Zone != zone {
		text += " " + r.Zone
	}
	return text
}

// The terminal reads times as the table says. TestWebAppAgrees runs the same table.
func TestTypedTimes(t *testing.T) {
	for _, m := range whentest.CaseGroups {
		now := nowOf(t, m)
		for _, c := range m.Cases {
			parsed, err := Parse(c.Typed, now)
			got := parsed.At.Format(time.RFC3339Nano)
			if refusal, ok := errors.AsType[*Error](err); ok {
				got = string(refusal.Cause)
			}
			if every := inTable(parsed.Every, m.Zone); got != c.Want || every != c.Every {
				t.Errorf("%q at %s: got %s %q, want %s %q", c.Typed, m.Now, got, every, c.Want, c.Every)
			}
		}
	}
}

// What was understood has its weekday, date, time and zone. A refusal has its cause, and an example.
func TestWordsForTimes(t *testing.T) {
	now := nowOf(t, whentest.CaseGroups[0])
	for typed, want := range map[string]string{
		"mon 2pm":             "Mon 11 Jan 2027 14:00 (Europe/Berlin)",
		"every sun and mon":   "every mon, sun at 09:00, next on Sun 10 Jan 2027 09:00 (Europe/Berlin)",
		"every month on 22nd": "every month on the 22nd at 09:00, next on Fri 22 Jan 2027 09:00 (Europe/Berlin)",
		"every other fri":     "every 2 weeks on fri at 09:00, next on Fri 8 Jan 2027 09:00 (Europe/Berlin)",
		"every 1 March":       "every year on 1 March at 09:00, next on Mon 1 Mar 2027 09:00 (Europe/Berlin)",
		"9:00":                `"9:00" is in the past: it means Wed 6 Jan 2027 09:00 (Europe/Berlin); "tomorrow 09:00" or "in 20 minutes"`,
		"3/4":                 `"3/4" is ambiguous: countries read 3/4 in different ways; "4 March", "2027-03-04" or "9:30"`,
		"tue 1 march":         `"tue 1 march" is ambiguous: 1 March 2027 is a Monday; "Mon 1 Mar"`,
	} {
		parsed, err := Parse(typed, now)
		got := parsed.String()
		if refusal, ok := errors.AsType[*Error](err); ok {
			got = refusal.Msg + "; " + refusal.Example
		}
		if got != want {
			t.Errorf("%s:\n got %s\nwant %s", typed, got, want)
		}
	}
}

// A time ends where its words end, or at --. What looks like a part of it never becomes text.
func TestCut(t *testing.T) {
	for line, want := range map[string]string{
		"in 20 minutes tea":                "in 20 minutes|tea",
		"tomorrow at 9am the build is red": "tomorrow at 9am|the build is red",
		"every mon, thu 10:00  a\n b":      "every mon, thu 10:00| a\n b",
		"tomorrow\n9:00 is fine":           "tomorrow|9:00 is fine",
		"tomorrow 25:00 hello":             "tomorrow 25:00|hello",
		"tomorrow 3 eggs":                  "tomorrow 3|eggs",
		"tomorrow -- 3 eggs -- or 4":       "tomorrow|3 eggs -- or 4",
		"9:00 PST -- hello":                "9:00 PST|hello",
		"noon a\nb -- c":                   "noon|a\nb -- c",
		"in tomorow hello":                 "in tomorow|hello",
		"every mon,thu 10:00, hi":          "every mon,thu 10:00|hi",
		"tomorrow evening call":            "tomorrow evening|call",
		"in an hour and a half tea":        "in an hour and a half|tea",
		"tomorrow 9:00 p.m. call":          "tomorrow 9:00 p.m.|call",
		"tomorrow 9:00 PST call":           "tomorrow 9:00 PST|call",
		"noon Asia/Tokyo call":             "noon Asia/Tokyo|call",
		"noon +01:00 call":                 "noon +01:00|call",
		"noon +1 from me":                  "noon|+1 from me",
		"noon tomorrow: call":              "noon tomorrow:|call",
		"noon this friday call":            "noon this friday|call",
		"noon this is it":                  "noon|this is it",
		"noon on mondays call":             "noon on mondays|call",
		"tomorrow around 3pm call":         "tomorrow around 3pm|call",
		"noon":                             "noon|",
		"-- hello":                         "|hello",
		"":                                 "|",
	} {
		if at, text := Cut(line); at+"|"+text != want {
			t.Errorf("%q: got %q and %q, want %q", line, at, text, want)
		}
	}
}

// A delay whose last part is out of order may have taken words from the text.
func TestDelayMayHoldText(t *testing.T) {
	for delay, want := range map[string]bool{
		"in 1h 2 days": true, "in 20 minutes a second": true, "in 5m 5 minutes": true,
		"in 1h30m": false, "in an hour and 5 mins": false, "in 1 month 2 weeks at 9am": false, "1 March 2pm": false,
	} {
		if got := CheckEnd(delay, "left") != nil; got != want {
			t.Errorf("%s: got %v", delay, got)
		}
	}
}

// splitOrRefuse returns the parts of a reminder, or nothing if it is refused.
func splitOrRefuse(line string, now time.Time) (at, text string) {
	at, text, doubt := Split(line, now)
	if _, err := Parse(at, now); err != nil || doubt != nil || text == "" {
		return "", ""
	}
	return at, text
}

// A reminder's time is found before or after its text, or the reminder is refused.
func TestSplit(t *testing.T) {
	now := nowOf(t, whentest.CaseGroups[0])
	for _, line := range whentest.SplitCases {
		if at, text := splitOrRefuse(line.Typed, now); at != line.At || text != line.Text {
			t.Errorf("%q: got %q and %q, want %q and %q", line.Typed, at, text, line.At, line.Text)
		}
	}
}

// An early hour has two readings, unless the text says which it means.
func TestReadings(t *testing.T) {
	now := nowOf(t, whentest.CaseGroups[0])
	for text, want := range map[string]string{
		"Friday at 4:30": "Friday at 4:30am|Friday at 4:30pm", "at five tomorrow": "at five am tomorrow|at five pm tomorrow",
		"4:30": "4:30am|4:30pm", "friday 04:30": "", "friday 4:30 pm": "", "friday 4:30 in the morning": "",
		"friday 9:30": "", "friday noon UTC+5:30": "",
	} {
		if got := strings.Join(Interpretations(text, now), "|"); got != want {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}

// A new time of day keeps a reminder in its weeks, and a start date moves it.
func TestChangeKeepsItsWeeks(t *testing.T) {
	now := nowOf(t, whentest.CaseGroups[0])
	was, _ := Parse("every other tue starting 19 jan", now)
	for text, want := range map[string]string{
		"every other tue 10:00": "19 Jan", "every other tue starting 12 jan": "12 Jan", "every 3 weeks on tue": "12 Jan",
	} {
		if got, err := ParseChange(text, now, was.Every); err != nil || got.At.Format("2 Jan") != want {
			t.Errorf("%s: got %v, %v, want %s", text, got, err, want)
		}
	}
}

// checkWhole fails if a time that Parse accepts means something else before or after a text. Only a word such as
// "daily" may go to the text, because "9:00 daily stand-up" has always meant that.
func checkWhole(t *testing.T, text string, parsed Time, now time.Time) {
	t.Helper()
	for _, line := range []string{text + " call xyz", "xyz " + text} {
		at, rest := splitOrRefuse(line, now)
		cut, err := Parse(at, now)
		differs := !cut.At.Equal(parsed.At) || cut.Every != parsed.Every
		if err == nil && differs && !strings.Contains(text, "\n") && !repeatMentionPattern().MatchString(patternText(rest)) {
			t.Errorf("%q is split into %q and %q", line, at, rest)
		}
	}
}

// randomPhrase joins parts of times and other words. About one in five is a time.
func randomPhrase(random *rand.Rand) string {
	parts := strings.Split("tomorrow|tmrw|today|tonight|friday|this friday|next mon|next week|1 March|March 3rd|"+
		"on the 15th|on 25/12|3/4|2027-07-01|the day after tomorrow|9:00|at 9|at five|4:30|5pm|@4pm|noon|midnight|"+
		"at ten thirty|11 o'clock|morning|in the evening|at night|in 2 hours|in two weeks|1.5 hours|half an hour|"+
		"from now|every|each|every day|every other|every 3 weeks|every month|every year|daily|yearly|weekdays|"+
		"mondays|weekends|mon-thu|tue|to fri|& sat|except sun|starting|last day|first|ET|PST|(UTC)|+02:00|"+
		"Asia/Tokyo|in Lisbon time|on|at|the|of|and|to|-|,|by|call Bob|5|\"", "|")
	var phrase []string
	for range 1 + random.IntN(4) {
		phrase = append(phrase, parts[random.IntN(len(parts))])
	}
	return strings.Join(phrase, " ")
}

var phraseCount = flag.Int("phrases", 400, "how many random phrases a test reads")

// No part of a random time becomes text.
func TestTimesAreNeverHalfRead(t *testing.T) {
	now := nowOf(t, whentest.CaseGroups[0])
	random := rand.New(rand.NewPCG(1, 2))
	for range 5 * *phraseCount {
		text := randomPhrase(random)
		if parsed, err := Parse(text, now); err == nil {
			checkWhole(t, text, parsed, now)
		}
	}
}

// A fraction of a millisecond makes a message later, and never earlier.
func TestDueIsRoundedUp(t *testing.T) {
	for ns, want := range map[int64]int64{0: 1000, 1: 1001, 1_000_000: 1001} {
		if got := (Time{At: time.Unix(1, ns)}).DueMs(); got != want {
			t.Errorf("%d ns: got %d", ns, got)
		}
	}
}

// Any text is refused with a cause and an example, or lies ahead and means nothing else before a text.
// A repeat can be typed again as it is shown.
func FuzzParse(f *testing.F) {
	var moments []time.Time
	for i, m := range whentest.CaseGroups {
		moments = append(moments, nowOf(f, m))
		for _, c := range m.Cases {
			f.Add(c.Typed, uint8(i))
		}
	}
	f.Fuzz(func(t *testing.T, text string, i uint8) {
		now := moments[int(i)%len(moments)]
		if _, rest := Cut(text); !strings.HasSuffix(text, rest) {
			t.Fatalf("Cut changes the text to %q", rest)
		}
		parsed, err := Parse(text, now)
		if err != nil {
			if refusal := err.(*Error); refusal.Cause == "" || refusal.Example == "" {
				t.Fatalf("%+v", *refusal)
			}
			return
		}
		if !parsed.At.After(now) {
			t.Fatalf("%v is not ahead", parsed)
		}
		checkWhole(t, text, parsed, now)
		if parsed.Every == (chat.Repeat{}) {
			return
		}
		again, err := ParseChange(FormatRecurrence(parsed.Every), parsed.At.Add(-time.Minute), parsed.Every)
		isValid := parsed.Every.Next(0, func(int64) int { return 0 }) != 0
		if !isValid || again.Every != parsed.Every || !again.At.Equal(parsed.At) {
			t.Fatalf("%v is read again as %v, %v", parsed, again, err)
		}
	})
}
