package transfer

import (
	"testing"
	"time"
)

// throttled is a Throttle with its clock.
type throttled struct {
	Throttle
	now time.Duration
}

func (c *throttled) save(took time.Duration) {
	c.Saving(c.now)
	c.now += took
	c.Saved(c.now)
}

// gapNow is how much longer the second of two transfers waits.
func (c *throttled) gapNow() time.Duration {
	first := c.Reserve(c.now)
	return c.Reserve(c.now) - first
}

// Files run freely beside fast saves. Slow saves space them out, up to a bound, and that wears off.
func TestSlowSavesThrottleFiles(t *testing.T) {
	c := &throttled{now: time.Hour}
	c.Reserve(c.now)
	c.save(time.Millisecond)
	if c.gapNow() != 0 {
		t.Error("files wait after a fast save")
	}
	var gaps []time.Duration
	for range 8 {
		c.save(minGapIncreaseInterval)
		gaps = append(gaps, c.gapNow())
	}
	if gaps[0] != minGap || gaps[1] <= gaps[0] || gaps[7] != maxGap {
		t.Errorf("after slow saves the gaps are %v", gaps)
	}
	c.now += time.Minute
	if c.gapNow() > time.Microsecond {
		t.Error("files still wait after a minute")
	}
}

// A save is late by what is usual for the disk, so one that is always slow does not throttle files.
func TestThrottleLearnsTheDisk(t *testing.T) {
	c := &throttled{now: time.Hour}
	for range 30 {
		c.save(20 * time.Millisecond)
	}
	c.Reserve(c.now)
	c.save(25 * time.Millisecond)
	if c.gapNow() != 0 || c.SaveIsLate(c.now+time.Second) {
		t.Error("files wait after a save of the usual time")
	}
	c.Saving(c.now)
	if c.SaveIsLate(c.now+25*time.Millisecond) || !c.SaveIsLate(c.now+60*time.Millisecond) {
		t.Error("a save is to be late after 60 ms, and not after 25")
	}
}
