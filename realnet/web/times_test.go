//go:build slow || nightly

package web

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/dop251/goja"

	"parley/internal/whentest"
)

// typedTime is what the page makes of a text.
type typedTime struct {
	Due   int64
	Every struct{ Minute, Days, MonthDay int }
	Cause string // of the refusal
}

// repeat is the form of whentest.Case.Every.
func (tt typedTime) repeat() string {
	var days []string
	for day := range time.Weekday(7) {
		if tt.Every.Days&(1<<day) != 0 {
			days = append(days, strings.ToLower(day.String()[:3]))
		}
	}
	if tt.Every.MonthDay != 0 {
		days = append(days, fmt.Sprint(tt.Every.MonthDay))
	}
	if days == nil {
		return ""
	}
	return fmt.Sprintf("%s %02d:%02d", strings.Join(days, ","), tt.Every.Minute/60, tt.Every.Minute%60)
}

// pageTimeParser runs parts/later/times.js. An exception without a cause is a fault, and fails the test.
func pageTimeParser(t testing.TB) func(t *testing.T, typed string, now time.Time) typedTime {
	vm := goja.New()
	vm.SetFieldNameMapper(goja.UncapFieldNameMapper())
	source := regexp.MustCompile(`(?m)^export `).ReplaceAllString(pageSources()["parts/later/times.js"], "")
	read, err := vm.RunString(source + `(...values) => {
		try { return parseTime(...values); } catch (error) { if (!error.cause) throw error; return { cause: error.cause }; }
	}`)
	check(t, err)
	var parse func(typed string, nowMs int64, offsetMs func(int64) int) (typedTime, error)
	check(t, vm.ExportTo(read, &parse))
	return func(t *testing.T, typed string, now time.Time) typedTime {
		got, err := parse(typed, now.UnixMilli(), func(date int64) int {
			_, seconds := time.UnixMilli(date).In(now.Location()).Zone()
			return seconds * 1000
		})
		check(t, err)
		return got
	}
}

func nowOf(t testing.TB, m whentest.Moment) time.Time {
	zone, err := time.LoadLocation(m.Zone)
	check(t, err)
	now, err := time.Parse(time.RFC3339, m.Now)
	check(t, err)
	return now.In(zone)
}

// The page reads typed times as the table says that the terminal follows too.
func TestPageReadsTimes(t *testing.T) {
	parse := pageTimeParser(t)
	for _, m := range whentest.Moments {
		for _, c := range m.Cases {
			got := parse(t, c.Typed, nowOf(t, m))
			isRight := got.Cause == c.Want
			if want, err := time.Parse(time.RFC3339, c.Want); err == nil {
				isRight = got.Due == want.UnixMilli()
			}
			if !isRight || got.repeat() != c.Every {
				t.Errorf("%q at %s: %+v (%s), want %s %s",
					c.Typed, m.Now, got, time.UnixMilli(got.Due).UTC(), c.Want, c.Every)
			}
		}
	}
}

// Any text means a time that lies ahead, or is refused with a cause.
func FuzzPageReadsTimes(f *testing.F) {
	for i, m := range whentest.Moments {
		f.Add(m.Cases[0].Typed, uint8(i))
	}
	parse := pageTimeParser(f)
	f.Fuzz(func(t *testing.T, typed string, moment uint8) {
		now := nowOf(t, whentest.Moments[int(moment)%len(whentest.Moments)])
		if got := parse(t, typed, now); got.Cause == "" && got.Due <= now.UnixMilli() {
			t.Errorf("%q at %s: %+v", typed, now, got)
		}
	})
}
