//go:build linux && (slow || nightly)

package storm

import (
	"fmt"
	"slices"
	"time"
)

// Tally adds up the storms of one run.
type Tally struct {
	Seeds int // the caller counts them, because a seed can have several storms

	virtualTime, realTime       time.Duration
	happened, succeeded, events map[string]int
}

// NewTally returns an empty tally.
func NewTally() *Tally {
	return &Tally{happened: map[string]int{}, succeeded: map[string]int{}, events: map[string]int{}}
}

// Add counts a storm's time, and what it covered if it passed.
func (a *Tally) Add(o *Outcome) {
	a.virtualTime += o.virtualTime
	a.realTime += o.realTime
	if o.Err == nil {
		addCounts(a.happened, o.storm.effectiveFaults)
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
		a.realTime.Round(time.Second), formatCounts(a.happened))
}

// Lacks names what no storm has reached.
func (a *Tally) Lacks(kinds Kinds) error {
	for _, k := range kinds {
		if a.happened[k.name] == 0 {
			return fmt.Errorf("the storms did too little: the fault %s had no effect in %d seeds", k.name, a.Seeds)
		}
	}
	operations := operationNames(chatWorkload(), erasingWorkload, fileWorkload,
		moderatorWorkload, senderWorkload,
		pageWorkload, fetchWorkload, plannerWorkload, groupAdminWorkload)
	return coverageError(slices.Concat(operations, botOperations(), auditOperations()), a.succeeded,
		slices.Concat(expectedEvents, []string{pagePush}), a.events)
}
