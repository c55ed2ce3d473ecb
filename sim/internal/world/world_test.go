package world

import (
	"strings"
	"testing"
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/internal/testing/tier"
	"parley/sim/internal/cluster"
	"parley/sim/plan"
)

// A machine and its clone, given one input, do the same, and neither touches the other.
func TestACloneGoesItsOwnWay(t *testing.T) {
	w := start(calm(5))
	for range 40 {
		w.Run(w.Now() + 50*time.Millisecond)
		s := w.Leader()
		if s == nil {
			continue
		}
		hash := s.Machine.Hash()
		c := s.Machine.Clone()
		if c.Hash() != hash {
			t.Fatalf("at %v a clone differs from its original", w.Now())
		}
		var a, b replica.Output
		now := s.LocalTime() + time.Second
		c.Step(now, replica.Tick{}, &a)
		d := s.Machine.Clone()
		d.Step(now, replica.Tick{}, &b)
		if c.Hash() != d.Hash() || len(a.Sends) != len(b.Sends) || (a.Save == nil) != (b.Save == nil) {
			t.Fatalf("at %v two clones given the same input differ", w.Now())
		}
		if s.Machine.Hash() != hash {
			t.Fatalf("at %v a step of a clone changed the original", w.Now())
		}
	}
	w.Recover()
	if w.Failed() {
		t.Error(w.Failure())
	}
}

// After a crash in a healthy network the lowest live id leads: counted, not demanded of each run.
func TestTheLowestLiveIDUsuallyLeads(t *testing.T) {
	tier.Slow(t)
	lowest := 0
	const runs = 40
	for seed := range uint64(runs) {
		p := calm(seed)
		p.Voters = 5
		p.Knobs.SaveMax = plan.Span(time.Millisecond)
		w := start(p)
		w.Run(2 * time.Second)
		dead := w.Leader()
		dead.Crash()
		if !w.RunUntil(2*time.Second, func() bool { l := w.Leader(); return l != nil && l != dead }) {
			t.Fatalf("seed %d: nobody leads two seconds after n%d died", seed, dead.ID)
		}
		want := raft.ID(1)
		if dead.ID == 1 {
			want = 2
		}
		if w.Leader().ID == want {
			lowest++
		}
	}
	t.Logf("the lowest live id led %d times in %d", lowest, runs)
	if lowest < runs*9/10 {
		t.Errorf("the lowest live id led only %d times in %d", lowest, runs)
	}
}

// A violated invariant fails the run as "invariant", and a runtime error as "crash".
func TestABrokenInvariantIsAFailure(t *testing.T) {
	w := start(calm(1))
	w.After(time.Second, "test", 0, func() { panic("raft: invariant broken: planted") })
	w.Live()
	if r := w.Result(); r.Failure == nil || r.Failure.Checker != "invariant" ||
		!strings.Contains(r.Failure.Text, "planted") {
		t.Errorf("%v", r.Failure)
	}
	w = start(calm(1))
	w.After(time.Second, "test", 0, func() { w.Servers[len(w.Pool.Clients)+100].Start() })
	w.Live()
	if f := w.Result().Failure; f == nil || f.Checker != "crash" || !strings.Contains(f.Stack[0], "world_test.go:") {
		t.Errorf("%+v", f)
	}
}

func follower(w *World) *cluster.Server {
	for _, s := range w.Servers {
		if s != w.Leader() {
			return s
		}
	}
	return nil
}

// underWay is a calm world of three in which people have been talking for a while.
func underWay(t *testing.T, seed uint64, change func(p *plan.Plan)) *World {
	t.Helper()
	p := calm(seed)
	if change != nil {
		change(&p)
	}
	w := start(p)
	w.Run(1500 * time.Millisecond)
	if w.Failed() || w.Leader() == nil {
		t.Fatalf("before the fault: %v", w.Failure())
	}
	return w
}

// struck is a calm world of so many voters in which one fault strikes after two seconds, a moment
// after it has.
func struck(t *testing.T, voters int, f plan.Fault) *World {
	t.Helper()
	p := calm(3)
	p.Voters = voters
	f.ID = 1
	f.At = plan.Span(2 * time.Second)
	p.Faults = []plan.Fault{f}
	if err := p.Check(); err != nil {
		t.Fatal(err)
	}
	w := start(p)
	w.Run(2*time.Second + time.Microsecond)
	if w.Failed() || w.Stats.Faults[f.Kind] != 1 {
		t.Fatalf("%v: it struck %v, %v", f, w.Stats.Faults, w.Failure())
	}
	return w
}

// finish lets a world come to its end and expects that nothing was found.
func (w *World) finish(t *testing.T) {
	t.Helper()
	w.Run(time.Duration(w.Plan.Chaos))
	w.Recover()
	if w.Failed() {
		t.Error(w.Failure())
	}
}
