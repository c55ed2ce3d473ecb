package overview

import (
	"testing"

	"parley/core/chat"
)

// Valid sizes and durations become plain numbers, and all other values stay as they were typed.
func TestConvertUnits(t *testing.T) {
	for _, c := range []struct{ name, typed, want string }{
		{"max-body", "32KiB", "32768"},
		{"max-body", "2kB", "2000"},
		{"max-body", "0100", "0100"},
		{"max-body", "1MiB", "1MiB"},
		{"max-body", "90s", "90s"},
		{"daily-bytes", "1TiB", "1099511627776"},
		{"daily-bytes", "off", "off"},
		{"lease", "1m30s", "90"},
		{"lease", "1d", "86400"},
		{"lease", "5s", "5s"},
		{"lease", "off", "off"},
		{"lease", "2 minutes", "120"},
		{"session-max", "2 weeks", "14d"},
		{"session-max", "60 weeks", "60 weeks"},
		{"max-file", "2 minutes", "2 minutes"},
		{"max-file", "1GiB", "1GiB"},
		{"max-queue", "1kB", "1kB"},
	} {
		if got := ConvertUnits(chat.Set{Name: c.name, Value: c.typed}); got.Value != c.want {
			t.Errorf("%s %s became %s, want %s", c.name, c.typed, got.Value, c.want)
		}
	}
}
