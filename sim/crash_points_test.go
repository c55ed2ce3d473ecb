package sim

import (
	"testing"
	"time"

	"parley/internal/testing/tier"
	"parley/sim/plan"
)

// A replica or a client may die behind anything that it does, and its disk be found in any legal state: nothing is lost.
// Some points of some short plans; -seeds takes others, and then all points:
//
//	go test ./sim -run TestEveryCrashPoint -count=1 -v -seeds=1-10
func TestEveryCrashPoint(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	from, to := seedRange(t, 3)
	stride, runs := 47, map[Remains]int{}
	if *seedFlag+*seedsFlag != "" {
		stride = 1
	}
	for seed := from; seed <= to; seed++ {
		p := Short(seed)
		points := append(Points(p), ClientPoints(p)...)
		for i := int(seed) % stride; i < len(points); i += stride {
			down := []Span{Span(5 * time.Millisecond), Span(400 * time.Millisecond)}[i/stride%2]
			for _, q := range points[i].Deaths(p, down) {
				r := Run(q)
				if runs[Remains(q.Faults[len(q.Faults)-1].Arg)]++; r.Failure != nil {
					t.Errorf("seed %d, %+v, %v: %v", seed, points[i], Remains(q.Faults[len(q.Faults)-1].Arg), r.Failure)
				}
			}
		}
		t.Logf("seed %d: %d points", seed, len(points))
	}
	t.Logf("runs: %v", runs)
	for r := range plan.RemainsKinds {
		if runs[r] == 0 {
			t.Errorf("no replica died leaving %v", r)
		}
	}
}
