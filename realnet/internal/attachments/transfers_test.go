package attachments

import (
	"testing"
	"time"
)

// An upload gets more time on a slow disk, but no more after a stall than on the slowest supported disk.
func TestUploadDeadlineIsCapped(t *testing.T) {
	for slowest, want := range map[time.Duration]time.Duration{0: 15, 1: 27, 5: 75, 30: 75} {
		if got := storeTimeout(1, slowest*time.Second); got != want*time.Second {
			t.Errorf("after a disk operation of %d s: %v, want %d s", slowest, got, want)
		}
	}
}
