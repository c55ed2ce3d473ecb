package world

import (
	"slices"

	"parley/core/replica"
	"parley/sim/internal/check"
	"parley/sim/internal/client"
	"parley/sim/internal/coverage"
	"parley/sim/internal/load"
	"parley/sim/plan"
)

// Feature is one part of the simulation: client operations, faults, a final scenario, or a combination of these. Each
// feature is listed in workload/list.go. Only Name is required.
type Feature struct {
	Name   string
	Ops    []Operation
	Faults []FaultType
	Marks  []plan.Mark // the coverage points that the feature's file declares
	// Mix edits each generated plan, usually to add the feature's operations or faults to some of them. Its random
	// values depend only on the seed and Name.
	Mix func(*plan.Plan, *plan.Roll)
	// FinalReads returns the queries with which a client reads back the feature's data after all faults have healed.
	FinalReads func(*client.Client) []replica.Query
	Epilogue   *Epilogue
}

// Operation defines a kind of client operation. The client's script continues when every request that Do submitted has
// a response.
type Operation struct {
	Kind plan.OpKind
	Do   func(*client.Client, *plan.Roll, plan.Op)
}

// FaultType defines a kind of fault: how the generator draws it, and how it is injected.
type FaultType struct {
	Spec   plan.FaultSpec
	Inject func(*World, plan.Fault)
}

// Epilogue is a scenario at the end of a run, after the history is complete and the clients have stopped.
type Epilogue struct {
	Due func(*World) bool // reports whether this run includes the scenario
	Run func(*World)
	// First makes the scenario precede those without it, regardless of the order of the features.
	First bool
}

// CatalogOf returns the catalog of everything that plans with these features can contain.
func CatalogOf(features []Feature) plan.Catalog {
	c := plan.Catalog{Marks: slices.Concat(coverage.Marks(), check.Marks()), DrawLoad: load.Generate}
	for _, f := range features {
		for _, faultType := range f.Faults {
			c.Faults = append(c.Faults, faultType.Spec)
		}
		for _, op := range f.Ops {
			c.Ops = append(c.Ops, op.Kind)
		}
		if f.Mix != nil {
			c.Mixers = append(c.Mixers, plan.PlanMutator{Name: f.Name, Mix: f.Mix})
		}
		c.Marks = append(c.Marks, f.Marks...)
	}
	return c
}

// faultHandler injects one kind of fault.
type faultHandler struct {
	inject     func(*World, plan.Fault)
	targetKind byte // 'n' for a server, 'c' for a client or 0 for no target, as in Target.Place
	lasting    bool // the effect remains after the fault phase
}

// operationsOf returns the function that performs each kind of operation.
func operationsOf(features []Feature) map[plan.OpKind]func(*client.Client, *plan.Roll, plan.Op) {
	ops := map[plan.OpKind]func(*client.Client, *plan.Roll, plan.Op){}
	for _, f := range features {
		for _, op := range f.Ops {
			ops[op.Kind] = op.Do
		}
	}
	return ops
}

// faultHandlersOf returns the handler for each kind of fault.
func faultHandlersOf(features []Feature, p *plan.Plan) map[plan.FaultKind]faultHandler {
	handlers := map[plan.FaultKind]faultHandler{}
	for _, f := range features {
		for _, faultType := range f.Faults {
			spec := &faultType.Spec
			targetKind := byte('n')
			switch t := spec.SampleTarget(p); {
			case t == "":
				targetKind = 0
			case t[0] == 'c':
				targetKind, _ = t.Place()
			}
			handlers[spec.Kind] = faultHandler{faultType.Inject, targetKind, spec.Damage || spec.Changes || spec.ByHand}
		}
	}
	return handlers
}
