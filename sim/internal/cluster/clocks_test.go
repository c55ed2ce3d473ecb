package cluster

import (
	"testing"
	"time"

	"parley/sim/internal/timing"
	"parley/sim/plan"
)

// A clock that changes its pace never jumps, and is wrong by as much as it was told.
func TestClocksDrift(t *testing.T) {
	w := struck(t, 3, plan.Fault{Kind: plan.ClockDrift, On: "n1", Arg: 2 * timing.MaxDriftPpm, For: plan.Span(10 * time.Second)})
	s := w.Server(1)
	at, from := s.clock.Local(w.now), w.now
	w.Run(w.now + 2*time.Second)
	if took := s.clock.Local(w.now) - at; (took - (w.now-from)*105/100).Abs() > time.Millisecond {
		t.Errorf("in two seconds a clock that is 5 %% too fast went on by %v", took)
	}
	c := Clock{start: time.Hour, since: time.Minute, ppm: 20_000}
	was := c.Local(time.Hour)
	c.run(time.Hour, -50_000)
	if now := c.Local(time.Hour); now != was {
		t.Errorf("a clock jumps by %v when its pace changes", now-was)
	}
	for _, ahead := range []time.Duration{1, time.Millisecond, 3 * time.Second} {
		d := c.When(was+ahead, time.Hour)
		if shows := c.Local(time.Hour + d); shows < was+ahead {
			t.Errorf("after %v it shows %v less than asked for", d, was+ahead-shows)
		}
	}
	w.finish(t)
}
