// Package timezone answers the replica's queries about the wall clock and time zones.
package timezone

import (
	"sync"
	"time"
	_ "time/tzdata" // a container may have no zones of its own

	"parley/core/replica"
)

// Cache tells the replica about the zones of people's quiet hours and repeating reminders. The zero value is ready.
type Cache struct {
	mu     sync.Mutex
	byName map[string]*time.Location // nil: there is no such zone
}

// mostZones is more than there are. People choose the names, so the cache begins anew when it has so many.
const mostZones = 1024

// Read answers a query of the replica.
func (z *Cache) Read(q replica.ClockQuery, date func() int64) replica.ClockRead {
	names := q.Zones
	zones := make([]*time.Location, len(names))
	for i, name := range names {
		zones[i] = z.load(name)
	}
	clock := replica.ClockRead{Date: date()}
	for i, zone := range zones {
		if zone != nil {
			_, seconds := time.UnixMilli(clock.Date).In(zone).Zone()
			offset := replica.ZoneOffset{Zone: names[i], Minutes: seconds / 60}
			if q.Around != 0 {
				offset.Rules = &replica.ZoneRules{Spans: spansAround(q.Around, zone)}
			}
			clock.Offsets = append(clock.Offsets, offset)
		}
	}
	return clock
}

// spansAround lists the offsets that a zone has around a date.
func spansAround(date int64, zone *time.Location) (spans []replica.ZoneSpan) {
	for from := date - replica.ZonesBeforeMs; from <= date+replica.ZonesAfterMs; {
		local := time.UnixMilli(from).In(zone)
		_, seconds := local.Zone()
		spans = append(spans, replica.ZoneSpan{From: from, Seconds: seconds})
		_, end := local.ZoneBounds()
		if end.IsZero() {
			break
		}
		if !end.After(local) { // ZoneBounds takes every year to have 365 days
			end = local.Add(time.Hour)
		}
		from = end.UnixMilli()
	}
	return spans
}

// IsUnknown says that a name is given, and is that of no zone.
func (z *Cache) IsUnknown(name string) bool { return name != "" && z.load(name) == nil }

func (z *Cache) load(name string) *time.Location {
	if name == "" || name == "Local" || name == "localtime" { // these would be UTC, and the server's own zone
		return nil
	}
	z.mu.Lock()
	defer z.mu.Unlock()
	zone, known := z.byName[name]
	if !known {
		if z.byName == nil || len(z.byName) >= mostZones {
			z.byName = map[string]*time.Location{}
		}
		zone, _ = time.LoadLocation(name) // nil if there is none
		z.byName[name] = zone
	}
	return zone
}
