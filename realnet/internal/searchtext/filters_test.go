package searchtext

import (
	"fmt"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"
)

// Filters are read as people type them in Slack, with days in their time zone. What only looks like one stays words.
func TestCutFilters(t *testing.T) {
	zone, err := time.LoadLocation("America/Santiago") // 6 September 2026 has no midnight there
	if err != nil {
		t.Fatal(err)
	}
	now := time.Date(2026, 3, 31, 23, 30, 0, 0, zone) // a Tuesday, and April in UTC
	date := func(ms int64) string {
		if ms == 0 {
			return ""
		}
		return strings.TrimSuffix(time.UnixMilli(ms).In(zone).Format(time.DateTime), " 00:00:00")
	}
	for text, want := range map[string]string{ // words|from|in|since|until, or a part of the error
		"roll from:@ada back in:#ops":           "roll back|ada|#ops||",
		"From:Me\u3000IN:@bob":                  "|eve|bob||",
		"from:@me in:me":                        "|me|eve||",
		"from:ada in:ops:57":                    "|ada|#ops:57||",
		"from: @ada in: #ops after: 2026-03-01": "|ada|#ops|2026-03-02|",
		"from: me before: yesterday":            "|eve|||2026-03-30",
		`from:“ada” "roll back"`:                `"roll back"|ada|||`,
		"after:2026/3/1 before:2026-03-03":      "|||2026-03-02|2026-03-03",
		"after:yesterday":                       "|||2026-03-31|",
		"after:wed before:Tuesday":              "|||2026-03-26|2026-03-31",
		"after:april before:feb":                "|||2025-05-01|2026-02-01",
		"after:2024 before:2026-02":             "|||2025-01-01|2026-02-01",
		"before:2026-09-06":                     "||||2026-09-06 01:00:00",
		"before:1900":                           "||||1969-12-31 21:00:00",

		`“from:ada”  "a in:b`:              `“from:ada”  "a in:b||||`,
		"From: meeting login:x a.in:b in:": "From: meeting login:x a.in:b in:||||",

		"before:2026-02-30":                  `"2026-02-30" is not a date; use a value such as before:2026-03-14`,
		"after:3/4/2026":                     "is not a date; use a value such as after:",
		"from:#ops":                          "from: needs a person",
		`from:""`:                            "from: needs a person",
		"in:#":                               "in: needs a room or a person",
		"in:@":                               "in: needs a room or a person",
		"in:#a in:#b":                        "in: can be used only once",
		"x -before:today":                    "cannot be negated",
		"after:2026-03-01 before:2026-03-02": "no day is after 2026-03-01 and before 2026-03-02",
	} {
		for _, forgiving := range []bool{false, true} {
			f, err := ExtractFilters(text, "eve", now, forgiving)
			got := fmt.Sprintf("%s|%s|%s|%s|%s", f.Words, f.From, f.In, date(f.Since), date(f.Until))
			if (err == nil && got != want) || (err != nil && !strings.Contains(err.Error(), want)) {
				t.Errorf("%s: %s, %v; want %s", text, got, err, want)
			}
		}
	}
}

// A forgiving search knows more of Slack's filters, and names the others. To any other search they stay words.
func TestForgivingFilters(t *testing.T) {
	now := time.Date(2026, 4, 1, 12, 0, 0, 0, time.UTC) // a Wednesday
	day := func(ms int64) string { return time.UnixMilli(ms).UTC().Format(time.DateOnly) }
	for text, want := range map[string]string{ // a part of words|with|without|since|until, or of the error
		"a has:link -b HAS:Files": "a -b|3|0|",
		"has: link -is:thread":    "|1|4|",
		"a\u3000is：thread":        "a|4|0|",
		`"has:pin" it is: good`:   `"has:pin" it is: good|0|0|`,
		"on:today":                "2026-04-01|2026-04-02",
		"during:week":             "2026-03-30|2026-04-06",
		"during:month":            "2026-04-01|2026-05-01",
		"during:year on:march":    "2026-03-01|2026-04-01",
		"on:march during:2026":    "2026-03-01|2026-04-01",
		"on:today during:2025":    "no day matches",
		"on:lunch":                "is not a date; use a value such as on:",
		"-on:today":               "on: cannot be negated",
		"has:link -has:link":      "both included and excluded",
		"has::eyes:":              "has::eyes: is not a filter",
		"a is:saved":              "is:saved is not a filter",
		"to:me":                   "to:me is not a filter",
		"with: @ada":              "with:@ada is not a filter",
	} {
		f, err := ExtractFilters(text, "eve", now, true)
		got := fmt.Sprintf("%s|%d|%d|%s|%s %v", f.Words, f.With, f.Without, day(f.Since), day(f.Until), err)
		if !strings.Contains(got, want) {
			t.Errorf("%s: %s; want %s", text, got, want)
		}
		if f, err := ExtractFilters(text, "eve", now, false); err != nil || f != (Filters{Words: text}) {
			t.Errorf("%s is %+v to a program: %v", text, f, err)
		}
	}
}

// A forgiving search leaves out any number of people and places.
func TestExcludingFilters(t *testing.T) {
	const text = "disk -from:monitor from:ada -from:me -in:alerts -in:@bob"
	want := Filters{Words: "disk", From: "ada", NotFrom: "monitor\neve", NotIn: "#alerts\nbob"}
	if got, err := ExtractFilters(text, "eve", time.Time{}, true); got != want {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
	if _, err := ExtractFilters("-from:#ops", "eve", time.Time{}, true); err == nil {
		t.Error("a room is taken for an author")
	}
	if _, err := ExtractFilters(text, "eve", time.Time{}, false); err == nil {
		t.Error("an exact search excludes")
	}
}

// A text without a filter stays as it is, and no range of dates is empty.
func FuzzCutFilters(f *testing.F) {
	f.Add(`a "in:b" from:@ada after:2026/3 before:dec`)
	f.Add(`during:2026 after:2026/3 -has:link`)
	f.Fuzz(func(t *testing.T, text string) {
		got, err := ExtractFilters(text, "eve", time.UnixMilli(1.8e12).UTC(), true)
		changedWithoutFilter := got == Filters{Words: got.Words} && got.Words != text
		hasEmptyRange := got.Until != 0 && got.Since >= got.Until
		if err == nil && (changedWithoutFilter || hasEmptyRange) {
			t.Errorf("%q gives %+v", text, got)
		}
	})
}
