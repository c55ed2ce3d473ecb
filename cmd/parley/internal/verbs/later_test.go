package verbs

import (
	"strings"
	"testing"
	"time"

	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/problem"
)

// --zone wins over TZ. A TZ that names no zone refuses just those times that depend on one.
func TestZoneOfTypedTimes(t *testing.T) {
	now := time.Date(2027, 1, 6, 12, 0, 0, 0, time.UTC)
	for _, c := range []struct{ tz, flag, typed, want string }{
		{"Asia/Tokyo", "", "tomorrow", "Thu 7 Jan 2027 09:00 (Asia/Tokyo)"},
		{":/usr/share/zoneinfo/Asia/Tokyo", "", "every day", "next on Thu 7 Jan 2027 09:00 (Asia/Tokyo)"},
		{"Asia/Tokyo", "America/Lima", "noon", "Wed 6 Jan 2027 12:00 (America/Lima)"},
		{"CET-1CEST", "UTC", "tomorrow", "09:00 (UTC)"},
		{"CET-1CEST", "", "tomorrow", `unknown time zone "CET-1CEST" in TZ`},
		{"CET-1CEST", "", "every day", "unknown time zone"},
		{"CET-1CEST", "", "in 1h", "13:00 (UTC)"},
		{"CET-1CEST", "", "2027-01-07T09:00:00+01:00", "08:00 (UTC)"},
		{"UTC", "Local", "in 1h", "unknown time zone"},
	} {
		s := &cluster.Session{App: &app.App{Getenv: func(string) string { return c.tz }}}
		due, err := typedTime{text: c.typed, zone: c.flag, mayRepeat: true}.read(t.Context(), s, now)
		got := due.String()
		if err != nil {
			got = problem.From(err).Text
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

// The time ends at --. Without that, an argument in quotes is the whole time or belongs to the text,
// unless it is the only one.
func TestArgumentsOfRemind(t *testing.T) {
	for line, want := range map[string]string{
		"in|20|minutes|tea|is|ready": ";in 20 minutes;tea is ready",
		"me|tomorrow 9:00|3|eggs":    ";tomorrow 9:00;3 eggs",
		"#ops|every day|may|we":      "#ops;every day;may we",
		"@bob|tomorrow|9:00|3 eggs":  "bob;tomorrow 9:00;3 eggs",
		"tomorrow|--|may|be|--|late": ";tomorrow;may be -- late",
		"#ops|--|noon|lunch":         "#ops;noon;lunch",
		"me in 20 minutes tea":       ";in 20 minutes;tea",
		"me|to|make|tea|in|2|hours":  ";in 2 hours;make tea",
		"#ops|to|at 5pm, go|friday":  "#ops;friday;at 5pm, go",
		"call bob|in 2 hours":        ";in 2 hours;call bob",
		"me|to|call bob tomorrow":    ";to;call bob tomorrow",
		"monday|to friday we go":     ";monday;to friday we go",
		"me to make tea at 5pm":      ";at 5pm;make tea",
		"noon|-":                     ";noon;-",
		"|tea":                       ";;tea",
		"me":                         ";;",
	} {
		var o scheduleRequest
		words := o.parseArguments(strings.Split(line, "|"), false)
		if got := o.To + ";" + o.at.text + ";" + strings.Join(words, " "); got != want {
			t.Errorf("%s: got %s, want %s", line, got, want)
		}
	}
}
