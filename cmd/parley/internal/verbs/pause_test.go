package verbs

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
)

// The arguments of a verb change their part of the settings, or are refused with what would do.
func TestNotificationArguments(t *testing.T) {
	now := time.Date(2026, 7, 1, 12, 0, 0, 0, time.UTC)
	parsers := map[string]func([]string) (settingChange, error){"pause": parsePause, "resume": parseResume,
		"quiet": parseQuiet, "previews": parsePreviews}
	outcome := func(line, tz string) string {
		words := strings.Fields(line)
		n := chat.NotifySettings{PausedUntil: 1}
		c, err := parsers[words[0]](words[1:])
		if err == nil {
			err = c.set(&n, now, func(string) string { return tz })
		}
		if err != nil {
			return err.Error()
		}
		return fmt.Sprint(n)
	}
	for line, want := range map[string]any{
		"pause":        chat.NotifySettings{PausedUntil: chat.PausedForEver},
		"pause 1h30m":  chat.NotifySettings{PausedUntil: now.UnixMilli() + 90*60_000},
		"pause 2d":     chat.NotifySettings{PausedUntil: now.AddDate(0, 0, 2).UnixMilli()},
		"pause off":    chat.NotifySettings{},
		"resume":       chat.NotifySettings{},
		"previews off": chat.NotifySettings{PausedUntil: 1, HideText: true},
		"quiet 22:00-07:30": chat.NotifySettings{PausedUntil: 1, QuietFrom: 1320, QuietTo: 450,
			Zone: "Europe/Berlin", OffsetMin: 120},
		"quiet 9 - 24:00 America/St_Johns": chat.NotifySettings{PausedUntil: 1, QuietFrom: 540,
			Zone: "America/St_Johns", OffsetMin: -150},
		"quiet 22-7 Saturday, sun UTC": chat.NotifySettings{PausedUntil: 1, QuietFrom: 1320, QuietTo: 420,
			Zone: "UTC", QuietDays: 0b1000001},
		"quiet fri-mon wed": chat.NotifySettings{PausedUntil: 1, Zone: "Europe/Berlin", OffsetMin: 120,
			QuietDays: 0b1101011},

		"pause 30":             "use a duration such as 30m",
		"pause 0s":             "use a duration such as 30m",
		"pause -1h":            "use a duration such as 30m",
		"pause 366d":           "up to 365d",
		"pause 1h bob":         "use a duration such as 30m",
		"resume bob":           "takes no argument",
		"previews maybe":       "on or off",
		"quiet 22:00":          "use hours (22:00-07:00)",
		"quiet 10pm-7am":       "use hours (22:00-07:00)",
		"quiet 22-7 UTC more":  "use hours (22:00-07:00)",
		"quiet 24:01-7":        "times must be between",
		"quiet 22-7:60":        "times must be between",
		"quiet 0-24":           "cannot start and end at the same time",
		"quiet sat,son":        "unknown time zone or day",
		"quiet UTC":            "use hours",
		"quiet 22-7 Berlin":    "unknown time zone",
		"quiet 22-7 Local":     "unknown time zone",
		"quiet 22-7 localtime": "unknown time zone",
	} {
		if got := outcome(line, "Europe/Berlin"); !strings.Contains(got, fmt.Sprint(want)) {
			t.Errorf("%s: %s, want %v", line, got, want)
		}
	}
	if got := outcome("quiet 22-7", "CET-1CEST"); !strings.Contains(got, "this machine's time zone could not be detected") {
		t.Errorf("with a rule in TZ: %s", got)
	}
}

// The name of the local zone comes from TZ, from the link localtime, or from the file timezone.
func TestMachineZone(t *testing.T) {
	linked := t.TempDir()
	copied := t.TempDir()
	for _, err := range []error{
		os.Symlink("../usr/share/zoneinfo/America/Argentina/Salta", filepath.Join(linked, "localtime")),
		os.WriteFile(filepath.Join(linked, "timezone"), []byte("Etc/UTC\n"), 0o600),
		os.WriteFile(filepath.Join(copied, "localtime"), nil, 0o600),
		os.WriteFile(filepath.Join(copied, "timezone"), []byte("Asia/Tokyo\n"), 0o600),
	} {
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct{ tz, etc, want string }{
		{"Europe/Berlin", linked, "Europe/Berlin"},
		{":/usr/share/zoneinfo/posix/Europe/Oslo", linked, "Europe/Oslo"},
		{":" + linked + "/localtime", copied, "America/Argentina/Salta"},
		{copied + "/localtime", linked, ""},
		{"", linked, "America/Argentina/Salta"},
		{"", copied, "Asia/Tokyo"},
		{"", t.TempDir(), ""},
	} {
		if got := machineZone(c.tz, c.etc); got != c.want {
			t.Errorf("TZ=%s with %s: %q, want %q", c.tz, c.etc, got, c.want)
		}
	}
}
