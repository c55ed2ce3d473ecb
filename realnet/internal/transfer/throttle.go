package transfer

import (
	"math"
	"sync"
	"time"
)

// Throttle slows a server's attachment transfers while they delay chat traffic, with which they share the disk and
// CPUs. All transfers take turns, moving one mebibyte per turn. As in TCP congestion control, a slow save of the store
// doubles the gap between turns, and the gap then decays over time. Times may come from any monotonic clock. The zero
// value is ready to use and imposes no delay.
type Throttle struct {
	mu     sync.Mutex
	saving bool
	began  time.Duration // when the latest save began
	// baselineSave is the average duration of a save while no transfers are running. Comparing against it avoids
	// throttling on a disk that is always slow.
	usual   time.Duration
	gap     time.Duration // the gap between turns as of widenedAt, before decay
	widened time.Duration
	turn    time.Duration // the time of the latest turn granted, or 0
}

const (
	slowSave = 8 * time.Millisecond // a save is slow if it exceeds twice the baseline by this much

	leastGap    = 4 * time.Millisecond
	mostGap     = 64 * time.Millisecond // guarantees transfers 16 MiB/s in total
	gapHalfLife = 2 * time.Second
	widenEvery  = 100 * time.Millisecond // gives a wider gap time to take effect

	atRestAfter = time.Second
)

// Saving records that a save of the store has begun.
func (t *Throttle) Saving(now time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.saving = true
	t.began = now
}

// SaveIsLate reports whether a save is in progress and already slow. Its sync might never finish while attachments
// continue to be written.
func (t *Throttle) SaveIsLate(now time.Duration) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.saving && t.slow(now)
}

func (t *Throttle) slow(now time.Duration) bool { return now-t.began >= 2*t.usual+slowSave }

// Saved records that the save has finished, and widens the gap if it was slow.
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

// Turn reserves the next turn and returns how long the transfer must wait before moving its next mebibyte.
func (t *Throttle) Turn(now time.Duration) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.turn = max(now, t.turn+t.gapAt(now))
	return t.turn - now
}
