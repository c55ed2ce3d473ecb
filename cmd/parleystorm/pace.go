//go:build linux

package main

import "time"

// pace says how long people think, as a multiple of their usual times. Only the storm in virtual time slows them down.
type pace struct {
	slowness time.Duration
	over     chan struct{} // closed when there is another pace
}

// setPace also wakes those who think.
func (t *team) setPace(slowness time.Duration) {
	if old := t.pace.Swap(&pace{slowness, make(chan struct{})}); old != nil {
		close(old.over)
	}
}

// think is sleep at the team's pace.
func (t *team) think(d time.Duration) bool {
	pace := t.pace.Load()
	select {
	case <-time.After(d * pace.slowness):
	case <-pace.over:
	case <-t.ctx.Done():
	}
	return t.ctx.Err() == nil
}
