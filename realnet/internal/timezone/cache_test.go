package timezone

import (
	"slices"
	"testing"
	"time"

	"parley/core/replica"
)

// The spans of a zone give its offset at each hour that the replica may ask for, also in years that only
// a rule describes.
func TestZoneSpans(t *testing.T) {
	var zones Cache
	for _, name := range []string{"Europe/Berlin", "Australia/Lord_Howe", "Africa/Casablanca", "UTC"} {
		for _, day := range []string{"2027-03-01", "2027-10-03", "2028-12-20", "2048-12-20"} {
			around, _ := time.Parse(time.DateOnly, day)
			q := replica.ClockQuery{Zones: []string{name}, Around: around.UnixMilli()}
			spans := zones.Read(q, func() int64 { return 1 }).Offsets[0].Rules.Spans
			for date := q.Around - replica.ZonesBeforeMs; date <= q.Around+
				replica.ZonesAfterMs; date += time.Hour.Milliseconds() {
				for len(spans) > 1 && spans[1].From <= date {
					spans = spans[1:]
				}
				if _, want := time.UnixMilli(date).In(zones.load(name)).Zone(); spans[0].Seconds != want {
					t.Fatalf("%s at %v: offset %d, want %d", name, time.UnixMilli(date).UTC(), spans[0].Seconds, want)
				}
			}
		}
	}
	for _, name := range []string{"Local", "Mars/Olympus", "../UTC", "/etc/localtime"} {
		if !zones.IsUnknown(name) {
			t.Errorf("%q counts as a zone", name)
		}
	}
}

// Offsets follow summer time. Names that are no zone, or mean the server's own, are left out.
func TestTimeZones(t *testing.T) {
	var zones Cache
	names := []string{"", "Europe/Berlin", "Local", "Mars/Olympus", "localtime", "America/St_Johns"}
	for month, want := range map[time.Month][2]int{time.January: {60, -210}, time.July: {120, -150}} {
		date := time.Date(2025, month, 1, 0, 0, 0, 0, time.UTC).UnixMilli()
		got := zones.Read(replica.ClockQuery{Zones: names}, func() int64 { return date })
		if got.Date != date || !slices.Equal(
			got.Offsets, []replica.ZoneOffset{{Zone: names[1], Minutes: want[0]}, {Zone: names[5], Minutes: want[1]}},
		) {
			t.Errorf("in %s: %+v", month, got)
		}
	}
}
