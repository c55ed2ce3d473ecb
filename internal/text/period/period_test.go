package period

import (
	"testing"
	"time"
)

// examples maps a typed period to its short form, or to "" if it is invalid.
var examples = map[string]string{
	"90s": "1m30s", "1.5h": "1h30m", "1d12h": "1d12h", "1d500ms": "1d500ms", "36500d": "36500d",
	"2 weeks": "14d", " 2 Weeks ": "14d", "2w": "14d", "1.5 days": "1d12h", "1 week, 2 days": "9d",
	"1 hour and 30 minutes": "1h30m", "2 hrs 5 mins": "2h5m", "1 sec": "1s",
	"": "", "7": "", "d": "", "-1d": "", "1M": "", "2 months": "", "1d later": "", "1d 2": "",
	"106752d": "", "100000d 100000d": "", "99999999999999999999w": "",
}

// Periods can be typed with symbols or words.
func TestParse(t *testing.T) {
	for text, want := range examples {
		if d, ok := Parse(text); ok != (want != "") || Format(d) != want {
			t.Errorf("%q is %v (valid: %v), want %q", text, d, ok, want)
		}
	}
}

// Parse never overflows, and reads what Format writes.
func FuzzParse(f *testing.F) {
	for text := range examples {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		d, _ := Parse(text)
		if _, err := time.ParseDuration(text); err != nil && d < 0 && term.MatchString(text) {
			t.Fatalf("%q is %v", text, d)
		}
		if again, _ := Parse(Format(d)); d > 0 && again != d.Truncate(time.Millisecond) {
			t.Fatalf("%q is %v, but %q is %v", text, d, Format(d), again)
		}
	})
}
