// Package timezone answers the replica's queries about the wall clock and time zones.
//
// Quiet hours and recurring reminders depend on each user's time zone, but the replica is deterministic and can't read
// the clock or the zone database. It sends a replica.ClockQuery instead, and receives the date and the zones' UTC
// offsets as an input.
package timezone

import (
	"sync"
	"time"

	"parley/core/replica"
	"parley/internal/sys/tzdb"
)

// Cache loads time zones by name. It is safe for concurrent use, and the zero value is ready to use.
type Cache struct {
	mu     sync.Mutex
	byName map[string]*time.Location // a nil value marks an unknown name
}

// maxCachedZones exceeds the number of real time zones. Users can send arbitrary names, so the cache is cleared when it
// reaches this size.
const maxCachedZones = 1024

// Read returns the current date and the offsets of the requested zones, omitting unknown ones. It may read the disk, so
// it calls date only after loading the zones.
func (c *Cache) Read(q replica.ClockQuery, date func() int64) replica.ClockRead {
	names := q.Zones
	zones := make([]*time.Location, len(names))
	for i, name := range names {
		zones[i] = c.load(name)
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

// spansAround returns a zone's UTC offsets from replica.ZonesBeforeMs before a date until replica.ZonesAfterMs after
// it. Dates are in Unix milliseconds.
func spansAround(date int64, zone *time.Location) (spans []replica.ZoneSpan) {
	for from := date - replica.ZonesBeforeMs; from <= date+replica.ZonesAfterMs; {
		local := time.UnixMilli(from).In(zone)
		_, seconds := local.Zone()
		spans = append(spans, replica.ZoneSpan{From: from, Seconds: seconds})
		_, end := local.ZoneBounds()
		if end.IsZero() {
			break
		}
		// ZoneBounds assumes that every year has 365 days, so it may fail to advance at the end of a leap year.
		if !end.After(local) {
			end = local.Add(time.Hour)
		}
		from = end.UnixMilli()
	}
	return spans
}

// IsUnknown reports whether name is neither empty nor the name of a time zone.
func (c *Cache) IsUnknown(name string) bool { return name != "" && c.load(name) == nil }

// load returns the zone with the given name, or nil if there is none.
func (c *Cache) load(name string) *time.Location {
	if name == "localtime" { // the server's own zone
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	zone, known := c.byName[name]
	if !known {
		if c.byName == nil || len(c.byName) >= maxCachedZones {
			c.byName = map[string]*time.Location{}
		}
		zone, _ = tzdb.Load(name) // nil if the name is unknown
		c.byName[name] = zone
	}
	return zone
}
