package format

import (
	"bytes"
	"os"
	"sync"
	"time"

	"parley/internal/sys/bounded"
	"parley/internal/sys/tzdb"
)

var machineZone = zoneFile{path: tzdb.LocalFile}

// Now returns the current time in the machine's current time zone. Package time reads the zone only once, but a
// laptop's zone can change while parley is running.
func Now() time.Time {
	if _, fixed := os.LookupEnv("TZ"); fixed {
		return time.Now()
	}
	return machineZone.localize(time.Now())
}

// zoneFile tracks changes to a time zone file.
type zoneFile struct {
	path string

	mu          sync.Mutex
	readAt      time.Time
	data        []byte
	changedZone *time.Location // nil until the file's content changes
}

// localize converts now to the file's zone, rereading the file at most once a second. If the file is missing or
// corrupt, it keeps the previous zone.
func (f *zoneFile) localize(now time.Time) time.Time {
	f.mu.Lock()
	defer f.mu.Unlock()
	if now.Sub(f.readAt) >= time.Second {
		data, _ := bounded.ReadFile(f.path, bounded.Config)
		if !f.readAt.IsZero() && !bytes.Equal(data, f.data) {
			if zone, err := tzdb.LoadFile(f.path); err == nil {
				f.changedZone = zone
			}
		}
		f.readAt = now
		f.data = data
	}
	if f.changedZone == nil {
		return now
	}
	return now.In(f.changedZone)
}
