package plan

import (
	"fmt"
	"slices"
	"time"
)

// Catalog is all that a plan may hold. It comes from the simulator's features, and package sim has the one to use.
type Catalog struct {
	Faults []FaultSpec // a seed draws them in this order
	Ops    []OpKind
	Marks  []Mark // that a fault may wait for
	Mixers []Mixer

	DrawLoad func(Plan) Plan // fills an empty plan of the profile UnderLoad
}

// FaultSpec says how seeds draw one kind of fault.
type FaultSpec struct {
	Kind     FaultKind
	Shortest time.Duration                    // it lasts at least so long, 20 ms if 0 …
	Longest  time.Duration                    // … and at most, a second and a half if 0
	Times    int                              // so many times as often as others
	Chance   uint32                           // so many seeds in a million have it; 0: one half
	Damage   bool                             // what it does is there to stay; plans that go beyond always have it
	ByHand   bool                             // the generator does not draw it, so only plans written by hand have it …
	Mixed    bool                             // … unless a Mixer adds it to the plans of seeds
	Lasting  int                              // one in eight lasts until all heals, if not 0
	Aim      func(r *Roll, p *Plan, f *Fault) // draws the target and the argument
	Once     bool                             // a plan has one at most
	Client   bool                             // it strikes a client, whom a mark names
	Changes  bool                             // only plans with spares draw it
	Few      bool                             // a plan has two at most
}

// Mixer changes a generated plan so that it exercises a feature. Its random values depend on the seed and
// its Name alone.
type Mixer struct {
	Name string
	Mix  func(*Plan, *Roll)
}

// registered is the catalog of Plan.Check and Plan.Without, which have no parameter for one.
var registered Catalog

// Register sets the catalog that Plan.Check and Plan.Without go by. Importing package sim does that,
// before any world runs.
func Register(c Catalog) {
	registered = c //arch:allow global: set once, while packages are initialized
}

// often is how many faults there are where others have n.
func (f *FaultSpec) often(n int) int {
	if f.Once {
		return 1
	}
	if f.Few {
		return min(n, 2)
	}
	return n * max(1, f.Times)
}

// SampleTarget returns some target that a seed would draw for this kind.
func (f *FaultSpec) SampleTarget(p *Plan) Target {
	if f.Client {
		return "c0"
	}
	var drawn Fault
	f.Aim(Dice(0).Roll(planPurpose, 0), p, &drawn)
	return drawn.On
}

// DrawnFaults are the kinds of faults that the plan of a seed may hold.
func (c Catalog) DrawnFaults() (kinds []FaultKind) {
	for _, f := range c.Faults {
		if !f.ByHand || f.Mixed {
			kinds = append(kinds, f.Kind)
		}
	}
	return kinds
}

// Without is the plan without some kinds of faults, and without some accidents of its links:
// "loss", "dup", "slow" and "late". What is left happens as before, but for what those caused.
func (p Plan) Without(kinds ...string) (Plan, error) {
	known := registered.DrawnFaults()
	p.Faults = slices.Clone(p.Faults)
	p.Unstruck = slices.Clone(p.Unstruck)
	for _, k := range kinds {
		if n := p.Network.rate(k); n != nil {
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
