package replica

import (
	"testing"
	"time"
)

// The sweeper rests for as long as it has worked, up to a bound, and also if the clock was too coarse to see the work.
func TestSweeperRests(t *testing.T) {
	rests := map[time.Duration]time.Duration{0: time.Millisecond, time.Microsecond: time.Microsecond,
		time.Hour: maxSweepPause}
	for worked, want := range rests {
		w := sweeper{startedAt: time.Second}
		now := w.startedAt + worked
		w.delayNextBatch(now)
		if got := w.nextAt - now; got != want {
			t.Errorf("after %v of work it rests for %v, want %v", worked, got, want)
		}
	}
}
