//go:build linux && (slow || nightly)

package storm

import (
	"fmt"
	"slices"
	"time"
)

// Tally accumulates the statistics of the runs in virtual time.
type Tally struct {
	Seeds int // counted by the caller, because a seed can have several runs

	virtualTime, realTime              time.Duration
	effectiveFaults, succeeded, events map[string]int
}

// NewTally returns an empty tally.
func NewTally() *Tally {
	return &Tally{effectiveFaults: map[string]int{}, succeeded: map[string]int{}, events: map[string]int{}}
}

// Add adds a run's duration and, if the run passed, its coverage.
func (a *Tally) Add(o *Outcome) {
	a.virtualTime += o.virtualTime
	a.realTime += o.realTime
	if o.Err == nil {
		addCounts(a.effectiveFaults, o.storm.effectiveFaults)
		addCounts(a.succeeded, o.storm.team.succeeded)
		addCounts(a.events, o.storm.team.events)
	}
}

func addCounts(sums, more map[string]int) {
	for name, n := range more {
		sums[name] += n
	}
}

// Speedup returns the ratio of virtual time to real time.
func (a *Tally) Speedup() float64 { return a.virtualTime.Seconds() / a.realTime.Seconds() }

// String returns the totals.
func (a *Tally) String() string {
	return fmt.Sprintf("%d seeds: %v of virtual time in %v\nfaults: %s", a.Seeds, a.virtualTime.Round(time.Minute),
		a.realTime.Round(time.Second), formatCounts(a.effectiveFaults))
}

// Lacks returns an error that names the faults, operations or events that no run has covered.
func (a *Tally) Lacks(kinds Kinds) error {
	for _, k := range kinds {
		if a.effectiveFaults[k.name] == 0 {
			return fmt.Errorf("the storms did too little: the fault %s had no effect in %d seeds", k.name, a.Seeds)
		}
	}
	operations := operationNames(chatWorkload(), erasingWorkload, fileWorkload,
		moderatorWorkload, senderWorkload,
		pageWorkload, fetchWorkload, plannerWorkload, groupAdminWorkload)
	return coverageError(slices.Concat(operations, botOperations(), auditOperations()), a.succeeded,
		slices.Concat(expectedEvents, []string{pagePush}), a.events)
}
