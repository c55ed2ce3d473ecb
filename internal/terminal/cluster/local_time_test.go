package cluster

import (
	"testing"
	"time"
)

// A colleague's local time has the weekday only if it differs from the user's.
func TestLocalTime(t *testing.T) {
	now := time.Date(2027, time.January, 8, 16, 30, 0, 0, time.UTC)
	for zone, want := range map[string]string{"Asia/Tokyo": "Sat 01:30", "Asia/Kathmandu": "22:15", "Atlantis/Capital": "", "": ""} {
		if got := LocalTime(zone, now); got != want {
			t.Errorf("LocalTime(%q) = %q, want %q", zone, got, want)
		}
	}
}
