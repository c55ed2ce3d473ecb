package main

import (
	"fmt"
	"slices"
	"time"

	"parley/sim"
)

// failovers holds the statistics of all failovers with the same cause in a batch of simulation runs. A single slow
// failover is acceptable, but too many of them are a failure.
type failovers struct {
	Count   int   `json:"count"`
	Slow    int   `json:"slow"` // number that took longer than UsualMs
	MeanMs  int64 `json:"mean_ms"`
	UsualMs int64 `json:"usual_ms"`

	total  time.Duration
	recent []failoverSample // the latest failoverWindow samples
}

type failoverSample struct {
	seed uint64
	took time.Duration
}

// Fewer than 1 in 100 failovers is slow by chance, so the probability that 8 of 24 consecutive ones are slow is below 1
// in 10 billion.
const (
	failoverWindow    = 24
	slowFailoverLimit = 8
)

// failover is the checker name under which too many slow failovers are reported. Only a batch of runs can trigger it.
const failover = "failover"

func (f *failovers) String() string {
	return fmt.Sprintf("%d ms (%d of %d above %d)", f.MeanMs, f.Slow, f.Count, f.UsualMs)
}

// compare adds a run's failovers to the statistics, and marks the run as failed if one of them brings the number of
// recent slow failovers to the limit.
func (t *tally) compare(o *outcome) {
	for _, one := range o.stats.Failovers {
		f := t.Failovers[one.Cause]
		if f == nil {
			f = &failovers{UsualMs: one.Usual.Milliseconds()}
			t.Failovers[one.Cause] = f
		}
		f.Count++
		f.total += one.Took
		f.MeanMs = f.total.Milliseconds() / int64(f.Count)
		f.recent = append(f.recent[max(0, len(f.recent)+1-failoverWindow):], failoverSample{o.seed, one.Took})
		if one.Took <= one.Usual {
			continue
		}
		f.Slow++
		var slow []uint64
		for _, r := range f.recent {
			if r.took > one.Usual {
				slow = append(slow, r.seed)
			}
		}
		if len(slow) < slowFailoverLimit || o.failure != nil || slices.Contains(t.conditions.noCheckers, failover) {
			continue
		}
		o.failure = &sim.Failure{Checker: failover, At: o.stats.Virtual, Event: o.stats.Events,
			Text: fmt.Sprintf("after a leader's %s, %d of the last %d successors took longer than the usual %v, this one %v",
				one.Cause, len(slow),
				len(f.recent), one.Usual, one.Took.Round(time.Millisecond))}
		o.pinned = t.conditions.plan(o.seed)
		o.sign = failover + " | " + one.Cause
		o.again = fmt.Sprintf("%s fleet --profile=%s --seeds=%s%s",
			self(), t.conditions.profile, seedList(slow), t.conditions.words())
		f.recent = nil
	}
}
