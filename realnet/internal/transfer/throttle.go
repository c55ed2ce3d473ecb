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
	mu        sync.Mutex
	saving    bool
	saveStart time.Duration // when the latest save began
	// baselineSave is the average duration of a save while no transfers are running. Comparing against it avoids
	// throttling on a disk that is always slow.
	baselineSave time.Duration
	// turnGap is the delay between two turns (mebibytes) of the transfers as of gapIncreasedAt. It decays from then on.
	turnGap        time.Duration
	gapIncreasedAt time.Duration
	lastTurn       time.Duration // the time of the latest turn granted, or 0
}

const (
	slowSaveMargin = 8 * time.Millisecond // a save is slow if it exceeds twice the baseline by this much

	minGap = 4 * time.Millisecond
	// maxGap is the longest delay between two turns. It guarantees transfers 16 MiB/s in total.
	maxGap      = 64 * time.Millisecond
	gapHalfLife = 2 * time.Second
	// minGapIncreaseInterval is the least time between two increases of the delay, so that each has time to take effect.
	minGapIncreaseInterval = 100 * time.Millisecond

	idleAfter = time.Second
)

// Saving records that a save of the store has begun.
func (t *Throttle) Saving(now time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.saving = true
	t.saveStart = now
}

// SaveIsLate reports whether a save is in progress and already slow. Its sync might never finish while attachments
// continue to be written.
func (t *Throttle) SaveIsLate(now time.Duration) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.saving && t.isSaveSlow(now)
}

func (t *Throttle) isSaveSlow(now time.Duration) bool {
	return now-t.saveStart >= 2*t.baselineSave+slowSaveMargin
}

// Saved records that a save of the store has finished. If it was slow, the delay between the transfers' turns is
// doubled, up to maxGap and at most once per minGapIncreaseInterval.
func (t *Throttle) Saved(now time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.saving = false
	switch {
	case t.lastTurn == 0 || t.saveStart > t.lastTurn+idleAfter:
		t.baselineSave += (now - t.saveStart - t.baselineSave) / 8
	case t.isSaveSlow(now) && now >= t.gapIncreasedAt+minGapIncreaseInterval:
		t.turnGap = min(max(2*t.gapAt(now), minGap), maxGap)
		t.gapIncreasedAt = now
	}
}

func (t *Throttle) gapAt(now time.Duration) time.Duration {
	return time.Duration(float64(t.turnGap) * math.Exp2(-float64(now-t.gapIncreasedAt)/float64(gapHalfLife)))
}

// Reserve reserves the next turn and returns how long the transfer must wait before moving its next mebibyte.
func (t *Throttle) Reserve(now time.Duration) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.lastTurn = max(now, t.lastTurn+t.gapAt(now))
	return t.lastTurn - now
}
