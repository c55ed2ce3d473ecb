package format

import (
	"bytes"
	"os"
	"sync"
	"time"
)

var machineZone = zoneFile{path: "/etc/localtime"}

// Now is the time in the zone that the machine has now. Package time reads the zone only once, and a laptop travels.
func Now() time.Time {
	if _, fixed := os.LookupEnv("TZ"); fixed {
		return time.Now()
	}
	return machineZone.localize(time.Now())
}

// zoneFile follows the file that holds a time zone.
type zoneFile struct {
	path string

	mu     sync.Mutex
	readAt time.Time
	data   []byte
	moved  *time.Location // nil until data has changed
}

// localize reads the file at most once a second. While that is missing or damaged, the last zone stays.
func (f *zoneFile) localize(now time.Time) time.Time {
	f.mu.Lock()
	defer f.mu.Unlock()
	if now.Sub(f.readAt) >= time.Second {
		data, _ := os.ReadFile(f.path)
		if !f.readAt.IsZero() && !bytes.Equal(data, f.data) {
			if zone, err := time.LoadLocationFromTZData("Local", data); err == nil {
				f.moved = zone
			}
		}
		f.readAt = now
		f.data = data
	}
	if f.moved == nil {
		return now
	}
	return now.In(f.moved)
}
