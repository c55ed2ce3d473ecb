package realnet

import (
	"testing"
	"time"

	"parley/core/replica"
)

// The spans of a zone give its offset at each hour that the replica may ask for, also in years that only
// a rule describes.
func TestZoneSpans(t *testing.T) {
	var zones timeZones
	for _, name := range []string{"Europe/Berlin", "Australia/Lord_Howe", "Africa/Casablanca", "UTC"} {
		for _, day := range []string{"2027-03-01", "2027-10-03", "2028-12-20", "2048-12-20"} {
			around, _ := time.Parse(time.DateOnly, day)
			q := replica.ClockQuery{Zones: []string{name}, Around: around.UnixMilli()}
			spans := zones.read(q, func() int64 { return 1 }).Offsets[0].Rules.Spans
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
		if !zones.lacks(name) {
			t.Errorf("%q counts as a zone", name)
		}
	}
}
