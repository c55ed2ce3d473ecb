package cluster

import (
	"slices"
	"testing"
	"time"

	"parley/sim/internal/result"
	"parley/sim/plan"
)

// World is a whole run, as far as these tests need it. They can't import package world, which imports this one.
type World struct {
	*Cluster
	Phases
}

// Phases is the part of world.World that drives a cluster.
type Phases interface {
	Strike(plan.Fault)
	Pinned() []plan.Fault
	Heal()
	Recover()
	Epilogue()
	Live()
	Result() result.Result
}

// These are set by main_test.go.
var (
	Start   func(plan.Plan) *World
	Calm    func(seed uint64) plan.Plan
	Catalog plan.Catalog
)

// underWay returns a fault-free run in which users have been chatting for a while.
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

// struck returns an otherwise fault-free run just after f was injected.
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
		t.Fatalf("%v: injected %v, failure %v", f, w.Stats.Faults, w.Failure())
	}
	return w
}

// finish runs the rest of the fault phase and the convergence phase, which must pass.
func (w *World) finish(t *testing.T) {
	t.Helper()
	w.Run(time.Duration(w.Plan.Chaos))
	w.Recover()
	if w.Failed() {
		t.Error(w.Failure())
	}
}

func calm(seed uint64) plan.Plan { return Calm(seed) }

func start(p plan.Plan) *World { return Start(p) }

func generate(seed uint64, profile plan.Profile) plan.Plan { return Catalog.Generate(seed, profile) }

func run(p plan.Plan) result.Result {
	w := start(p)
	w.Live()
	return w.Result()
}

func follower(w *World) *Server {
	return w.Servers[slices.IndexFunc(w.Servers, func(s *Server) bool { return s != w.Leader() })]
}
