package world

import (
	"slices"

	"parley/sim/internal/cluster"
	"parley/sim/internal/result"
	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// These are set by workload_test.go, because package workload imports this one.
var (
	Features []Feature
	Calm     func(seed uint64) plan.Plan
	Moments  []plan.Mark // the coverage points at which triggered faults aim
)

func calm(seed uint64) plan.Plan { return Calm(seed) }

func generate(seed uint64, profile plan.Profile) plan.Plan {
	return CatalogOf(Features).Generate(seed, profile)
}

func start(p plan.Plan) *World { return New(p, Config{Features: Features}) }

func run(p plan.Plan) result.Result {
	w := start(p)
	w.Live()
	return w.Result()
}

// taped is a run with its tape.
type taped struct {
	Result result.Result
	Tape   *tape.Tape
}

func runTaped(p plan.Plan) taped {
	w := New(p, Config{Features: Features, Config: cluster.Config{Tape: &tape.Tape{}}})
	w.Live()
	return taped{w.Result(), w.Tape}
}

func feature(name string) Feature {
	return Features[slices.IndexFunc(Features, func(f Feature) bool { return f.Name == name })]
}
