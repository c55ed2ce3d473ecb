package world

import (
	"testing"
	"time"

	"parley/internal/testing/tier"
	"parley/sim/plan"
)

// A disk is found as the death says, and the next life begins with what is legal.
func TestRemainsAreWhatTheyAreCalled(t *testing.T) {
	tier.Slow(t)
	p := calm(1)
	for _, at := range start(p).CrashPoints() {
		if !at.Saving {
			continue
		}
		for r := range plan.RemainsKinds {
			p.Faults = []plan.Fault{
				{ID: 1, At: at.At, For: plan.Span(time.Hour), Kind: plan.Die, On: at.On, Arg: uint64(r)},
			}
			w := start(p)
			s := w.ServerOf(plan.Fault{On: at.On})
			w.Run(time.Duration(at.At) - 1)
			before := s.Disk.Seq
			w.Run(time.Duration(at.At))
			d := s.Disk
			there := d.Seq > before
			want := r == plan.SaveDurable || r == plan.SaveUnsynced
			remainsFit := there == want && d.Torn == (r == plan.SaveTorn) &&
				(d.Unsynced != nil) == (r == plan.SaveUnsynced)
			if s.Up || d.InFlight != nil || !remainsFit {
				t.Fatalf("%+v, %v: up %t, save there %t, torn %t, not synced %t",
					at, r, s.Up, there, d.Torn, d.Unsynced != nil)
			}
			if err := d.Reopen(); err != nil || d.Torn || d.Unsynced != nil {
				t.Fatalf("%+v, %v: opened with %v, torn %t, not synced %t", at, r, err, d.Torn, d.Unsynced != nil)
			}
		}
		return
	}
	t.Fatal("nobody ever saves")
}
