package sim

import (
	"testing"
	"time"

	"parley/sim/internal/coverage"
	"parley/sim/plan"
)

// A fault that waits for a rare state is injected its delay after the run's first uncommon coverage point.
func TestFollowUpComesAfterARareState(t *testing.T) {
	t.Parallel()
	const delay = Span(30 * time.Millisecond)
	var injectedAt []Span
	for _, after := range []Span{1, 1 + delay} {
		p := Generate(1, plan.Lite)
		p.Faults = append(p.Faults,
			Fault{ID: 1 << 40, Kind: "sign-out", When: coverage.RareState, Nth: 1, After: after})
		w := Options{}.newWorld(p)
		w.Run(time.Duration(p.Chaos))
		for _, f := range w.Pinned() {
			if f.ID == 1<<40 {
				injectedAt = append(injectedAt, f.At)
			}
		}
		rare := 0
		for m := range w.Stats.Marks {
			if !coverage.IsCommon(m) {
				rare++
			}
		}
		if got := w.Stats.Marks[coverage.RareState]; got != rare || w.Failed() {
			t.Errorf("%d rare states for %d uncommon coverage points; failure: %v", got, rare, w.Failure())
		}
	}
	if len(injectedAt) != 2 || injectedAt[1]-injectedAt[0] != delay {
		t.Errorf("injected at %v, want two times that are %v apart", injectedAt, delay)
	}
}
