package plan

import (
	"fmt"
	"slices"
	"time"
)

// Catalog lists everything that a plan can contain. It is built from the simulator's features, and package sim provides
// the standard one.
type Catalog struct {
	Faults []FaultSpec // in the order in which the generator draws them
	Ops    []OpKind
	Marks  []Mark // the coverage points that can trigger a fault
	Mixers []PlanMutator

	DrawLoad func(Plan) Plan // fills in an empty plan for the UnderLoad profile
}

// FaultSpec describes how the generator draws one kind of fault.
type FaultSpec struct {
	Kind           FaultKind
	Shortest       time.Duration                    // minimum duration; 0 means 20 ms
	Longest        time.Duration                    // maximum duration; 0 means 1.5 s
	Times          int                              // multiplies the number of faults of this kind in a plan
	Chance         uint32                           // share of seeds that enable this kind, per million; 0 means half
	Damage         bool                             // causes permanent corruption; always enabled in plans that set Beyond
	ByHand         bool                             // not drawn by the generator
	AddedByMutator bool                             // added to generated plans by a PlanMutator, although ByHand is set
	Lasting        int                              // if non-zero, one fault in eight lasts until the fault phase ends
	Aim            func(r *Roll, p *Plan, f *Fault) // draws the target and the argument
	Once           bool                             // at most one per plan
	Client         bool                             // targets the client that reached the triggering coverage point
	Changes        bool                             // drawn only for plans with spare servers
	AtMostTwo      bool                             // at most two per plan
}

// PlanMutator changes a generated plan so that it exercises a feature. Its random values depend on the seed and
// its Name alone.
type PlanMutator struct {
	Name string
	Mix  func(*Plan, *Roll)
}

// defaultCatalog is used by Plan.Check and Plan.Without, which take no catalog parameter.
var defaultCatalog Catalog

// Register sets the catalog that Plan.Check and Plan.Without use. Package sim calls it during initialisation, before
// any run starts.
func Register(c Catalog) {
	defaultCatalog = c //arch:allow global: set once, while packages are initialized
}

// often adjusts the default number of faults per kind, n, for this kind.
func (f *FaultSpec) often(n int) int {
	if f.Once {
		return 1
	}
	if f.AtMostTwo {
		return min(n, 2)
	}
	return n * max(1, f.Times)
}

// SampleTarget returns an example of a target that the generator would draw for this kind.
func (f *FaultSpec) SampleTarget(p *Plan) Target {
	if f.Client {
		return "c0"
	}
	var drawn Fault
	f.Aim(Dice(0).Roll(planPurpose, 0), p, &drawn)
	return drawn.On
}

// DrawnFaults returns the kinds of faults that a generated plan can contain.
func (c Catalog) DrawnFaults() (kinds []FaultKind) {
	for _, f := range c.Faults {
		if !f.ByHand || f.AddedByMutator {
			kinds = append(kinds, f.Kind)
		}
	}
	return kinds
}

// Without returns a copy of the plan without the named kinds of faults. It also accepts the background network faults
// "loss", "dup", "slow" and "late". The rest of the run changes only as far as the removed faults affected it.
func (p Plan) Without(kinds ...string) (Plan, error) {
	known := defaultCatalog.DrawnFaults()
	p.Faults = slices.Clone(p.Faults)
	p.Unstruck = slices.Clone(p.Unstruck)
	for _, k := range kinds {
		if n := p.Network.faultRate(k); n != nil {
			*n = 0
			continue
		}
		if !slices.Contains(known, FaultKind(k)) {
			return p, fmt.Errorf("there is no fault %q; there are loss, dup, slow, late, %v", k, known)
		}
		p.Faults = slices.DeleteFunc(p.Faults, func(f Fault) bool { return f.Kind == FaultKind(k) })
		p.Unstruck = slices.DeleteFunc(p.Unstruck, func(kind FaultKind) bool { return kind == FaultKind(k) })
	}
	return p, nil
}
