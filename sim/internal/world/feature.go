package world

import (
	"slices"

	"parley/core/replica"
	"parley/sim/internal/check"
	"parley/sim/internal/coverage"
	"parley/sim/internal/load"
	"parley/sim/plan"
)

// Feature is one part of what happens in worlds: operations of clients, faults, or both. Its file declares it, and
// workload/list.go has a line for it. All fields but Name may be empty.
type Feature struct {
	Name   string
	Ops    []Operation
	Faults []FaultType
	Marks  []plan.Mark // that its file declares
	// Mix puts the feature's operations into some generated plans. Its random values depend on the seed and Name alone.
	Mix func(*plan.Plan, *plan.Roll)
	// FinalReads lists the reads that show a client all that it has met of the feature, when all has healed.
	FinalReads func(*Client) []replica.Query
	Epilogue   *Epilogue
}

// Operation is a kind of operation, and what a client does for it. The client goes on when all that Do
// submits is answered.
type Operation struct {
	Kind plan.OpKind
	Do   func(*Client, *plan.Roll, plan.Op)
}

// FaultType is a kind of fault: how seeds draw it, and what it does.
type FaultType struct {
	Spec   plan.FaultSpec
	Strike func(*World, plan.Fault)
}

// Epilogue is a scenario at the end of a world, when the history is complete and the clients are gone.
type Epilogue struct {
	Due func(*World) bool
	Run func(*World)
}

// CatalogOf returns all that the plans of worlds with these features may hold.
func CatalogOf(features []Feature) plan.Catalog {
	c := plan.Catalog{Marks: slices.Concat(coverage.Marks(), check.Marks()), DrawLoad: load.Generate}
	for _, f := range features {
		for _, fault := range f.Faults {
			c.Faults = append(c.Faults, fault.Spec)
		}
		for _, op := range f.Ops {
			c.Ops = append(c.Ops, op.Kind)
		}
		if f.Mix != nil {
			c.Mixers = append(c.Mixers, plan.Mixer{Name: f.Name, Mix: f.Mix})
		}
		c.Marks = append(c.Marks, f.Marks...)
	}
	return c
}

// strike is what a kind of fault does, and to what kind of victim: see Target.Place.
type strike struct {
	do      func(*World, plan.Fault)
	victim  byte
	lasting bool // healing does not undo it
}

// install looks up what each kind of operation and of fault does.
func (w *World) install(features []Feature) {
	w.features = features
	w.ops = map[plan.OpKind]func(*Client, *plan.Roll, plan.Op){}
	w.strikes = map[plan.FaultKind]strike{}
	w.hasRooms = w.Plan.HasRooms()
	w.files = worldFiles{on: hasFiles(&w.Plan), uploaded: map[[32]byte]string{}}
	w.push.on = w.Plan.HasNotifications()
	for _, f := range features {
		for _, op := range f.Ops {
			w.ops[op.Kind] = op.Do
		}
		for _, fault := range f.Faults {
			victim := byte('n')
			switch t := fault.Spec.SampleTarget(&w.Plan); {
			case t == "":
				victim = 0
			case t[0] == 'c':
				victim, _ = t.Place()
			}
			w.strikes[fault.Spec.Kind] = strike{fault.Strike, victim, fault.Spec.Damage || fault.Spec.Changes ||
				fault.Spec.ByHand}
		}
	}
}
