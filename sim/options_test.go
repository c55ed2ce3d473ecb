package sim

import (
	"strings"
	"testing"

	"parley/internal/testing/tier"
	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// A run that is recorded is the same run, and the tape is whole: every event is on it, nothing has a cause
// that comes later, and what arrived was sent.
func TestATapeChangesNothing(t *testing.T) {
	tier.Nightly(t, "sweeps")
	t.Parallel()
	for seed := range uint64(8) {
		p := Generate(seed, plan.Lite)
		plain := runSeed(seed, plan.Lite)
		c := NewCase(p)
		if plain.Trace != c.Result.Trace {
			t.Errorf("seed %d: trace %016x, recorded %016x", seed, plain.Trace, c.Result.Trace)
		}
		var events uint64
		for i, s := range c.Tape.Steps {
			events = max(events, s.Event)
			if s.Cause >= i {
				t.Fatalf("seed %d: step %d is caused by step %d", seed, i, s.Cause)
			}
		}
		if events != plain.Stats.Events {
			t.Errorf("seed %d: %d events, %d on the tape", seed, plain.Stats.Events, events)
		}
		under := map[Fact]int{}
		for _, f := range c.Tape.Facts {
			name := Fact{Say: f.Say, Nth: f.Nth, N: f.N}
			switch f.Kind {
			case tape.FactSent:
				under[name]++
			case tape.FactArrived, tape.FactMissed:
				if under[name]--; under[name] < 0 {
					t.Fatalf("seed %d: %v arrives and was not sent", seed, f.Say)
				}
			}
		}
	}
}

// A run that is stopped at an event ends there, is no failure, and shows everybody.
func TestARunStopsWhereItIsAsked(t *testing.T) {
	r := RunWith(Generate(3, plan.Lite), Options{Until: 500})
	if r.Failure != nil || r.Stats.Events != 500 {
		t.Errorf("%v after %d events", r.Failure, r.Stats.Events)
	}
	for _, want := range []string{"after event 500", "n1 ", "disk", "memory", "c0: "} {
		if !strings.Contains(r.Stopped, want) {
			t.Errorf("nothing says %q:\n%s", want, r.Stopped)
		}
	}
}
