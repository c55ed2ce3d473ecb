package sim

import (
	"testing"
	"time"
)

// A replica or a client may die behind anything that it does, and its disk be found in any legal state: nothing is lost.
// Some points of some short plans; -seeds takes others, and then all points:
//
//	go test ./sim -run TestEveryCrashPoint -count=1 -v -seeds=1-10
func TestEveryCrashPoint(t *testing.T) {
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
	for r := range remainsCount {
		if runs[r] == 0 {
			t.Errorf("no replica died leaving %v", r)
		}
	}
}

// A disk is found as the death says, and the next life begins with what is legal.
func TestRemainsAreWhatTheyAreCalled(t *testing.T) {
	p := Short(1)
	for _, at := range Points(p) {
		if !at.Saving {
			continue
		}
		for r := range remainsCount {
			w := newWorld(at.death(p, Span(time.Hour), r, at.On), Options{})
			s := w.serverOf(Fault{On: at.On})
			w.run(time.Duration(at.At) - 1)
			before := s.disk.seq
			w.run(time.Duration(at.At))
			d := s.disk
			there, want := d.seq > before, r == AllThere || r == OnlyVisible
			if s.up || d.inFlight != nil || there != want || d.torn != (r == HalfThere) || (d.unsynced != nil) != (r == OnlyVisible) {
				t.Fatalf("%+v, %v: up %t, save there %t, torn %t, not synced %t", at, r, s.up, there, d.torn, d.unsynced != nil)
			}
			if err := d.reopen(); err != nil || d.torn || d.unsynced != nil {
				t.Fatalf("%+v, %v: opened with %v, torn %t, not synced %t", at, r, err, d.torn, d.unsynced != nil)
			}
		}
		return
	}
	t.Fatal("nobody ever saves")
}
