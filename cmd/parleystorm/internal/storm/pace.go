//go:build linux

package storm

import "time"

// pace scales the users' think time between operations. Only the virtual-time test slows them down.
type pace struct {
	thinkMultiplier time.Duration
	changed         chan struct{} // closed when the pace changes
}

// setPace sets the think time multiplier and wakes the users who are waiting in think.
func (t *team) setPace(slowness time.Duration) {
	if old := t.pace.Swap(&pace{slowness, make(chan struct{})}); old != nil {
		close(old.changed)
	}
}

// think sleeps for d, scaled by the current pace. It returns false if the test has ended.
func (t *team) think(d time.Duration) bool {
	pace := t.pace.Load()
	select {
	case <-time.After(d * pace.thinkMultiplier):
	case <-pace.changed:
	case <-t.ctx.Done():
	}
	return t.ctx.Err() == nil
}
