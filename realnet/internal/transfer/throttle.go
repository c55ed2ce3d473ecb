package transfer

import (
	"math"
	"sync"
	"time"
)

// Throttle slows the files of one server down while they delay the chat, with which they share the disk and the
// processors. All transfers take turns, a mebibyte each. A slow save doubles the gap between two turns, and time
// shrinks it again, as TCP finds the speed of a line. Times are those of any clock that does not go back. The zero
// value is ready, and delays nothing.
type Throttle struct {
	mu      sync.Mutex
	saving  bool
	began   time.Duration // the last save
	usual   time.Duration // what a save takes while no files move. A disk that is always slow is no reason to wait
	gap     time.Duration // as it was at widened
	widened time.Duration
	turn    time.Duration // the last one that was given; 0: none
}

const (
	slowSave = 8 * time.Millisecond // longer than twice the usual time

	leastGap    = 4 * time.Millisecond
	mostGap     = 64 * time.Millisecond // so files always move at 16 MiB a second
	gapHalfLife = 2 * time.Second
	widenEvery  = 100 * time.Millisecond // a wider gap needs time to show

	atRestAfter = time.Second
)

// Saving takes note that a save of the store begins.
func (t *Throttle) Saving(now time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.saving = true
	t.began = now
}

// SaveIsLate says that a save is under way, and already slow. Its sync may not end while files go on being written.
func (t *Throttle) SaveIsLate(now time.Duration) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.saving && t.slow(now)
}

func (t *Throttle) slow(now time.Duration) bool { return now-t.began >= 2*t.usual+slowSave }

// Saved takes note that the save has ended.
func (t *Throttle) Saved(now time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.saving = false
	switch {
	case t.turn == 0 || t.began > t.turn+atRestAfter:
		t.usual += (now - t.began - t.usual) / 8
	case t.slow(now) && now >= t.widened+widenEvery:
		t.gap = min(max(2*t.gapAt(now), leastGap), mostGap)
		t.widened = now
	}
}

func (t *Throttle) gapAt(now time.Duration) time.Duration {
	return time.Duration(float64(t.gap) * math.Exp2(-float64(now-t.widened)/float64(gapHalfLife)))
}

// Turn says how long a transfer waits before its next mebibyte.
func (t *Throttle) Turn(now time.Duration) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.turn = max(now, t.turn+t.gapAt(now))
	return t.turn - now
}
