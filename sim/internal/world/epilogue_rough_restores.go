package world

import (
	"slices"

	"parley/sim/internal/restores"
	"parley/sim/plan"
)

// roughRestores has a scenario of package restores follow the world. Its Arg is the seed of that.
const roughRestores plan.FaultKind = "rough-restores"

// opsPerRoughRestores keeps the scenarios below a fiftieth of the time of worlds: a plan with so many operations has
// one for sure.
const opsPerRoughRestores = 600

// RoughRestores is the feature of devices that live through several restores and rollbacks, while old
// servers still answer.
func RoughRestores() Feature {
	isRough := func(f plan.Fault) bool { return f.Kind == roughRestores }
	return Feature{
		Name: "rough restores",
		Faults: []FaultType{
			{plan.FaultSpec{Kind: roughRestores, Aim: aServer, ByHand: true, Mixed: true}, func(*World, plan.Fault) {}},
		},
		Marks: restores.Marks(),
		Mix: func(p *plan.Plan, r *plan.Roll) {
			if r.UpTo(opsPerRoughRestores) < len(p.Ops) {
				p.Faults = slices.Insert(p.Faults, 0, plan.Fault{ID: plan.HashText(string(roughRestores)) >> 16,
					Kind: roughRestores, On: "n1", Arg: r.Next() >> 16})
			}
		},
		Epilogue: &Epilogue{
			Due: func(w *World) bool { return slices.ContainsFunc(w.pinned, isRough) },
			Run: func(w *World) { w.playRoughRestores(w.pinned[slices.IndexFunc(w.pinned, isRough)].Arg) },
		},
	}
}

func (w *World) playRoughRestores(seed uint64) {
	r := restores.Run(seed)
	w.Checks.Looked("restore")
	w.trace.add(r.Events)
	for _, m := range r.Marks {
		w.Mark(m, "n1")
	}
	if r.Failure == "" {
		return
	}
	w.announce("devices live through restores and rollbacks, with small clusters of their own")
	w.fail("restore", "%s", r.Failure)
	if f := w.failure; f != nil { // the world's own servers have no part in it
		f.Entries = nil
		f.Past = nil
		f.State = r.Story
	}
}
