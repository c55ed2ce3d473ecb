package world

import (
	"slices"

	"parley/sim/internal/restoreaccess"
	"parley/sim/internal/restores"
	"parley/sim/plan"
)

// roughRestores is a pseudo-fault that ends the run with a scenario from package restores. Arg is the scenario's seed.
const roughRestores plan.FaultKind = "rough-restores"

// opsPerRoughRestores is the average number of planned operations per scenario. It keeps the scenarios below 2% of
// total run time.
const opsPerRoughRestores = 600

// RepeatedRestores returns the feature that takes devices through several restores and rollbacks while old servers still
// respond.
func RepeatedRestores() Feature {
	isRough := func(f plan.Fault) bool { return f.Kind == roughRestores }
	return Feature{
		Name: "rough restores",
		Faults: []FaultType{
			{plan.FaultSpec{Kind: roughRestores, Aim: aimRandomServer, ByHand: true, Mixed: true}, func(*World, plan.Fault) {}},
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
		w.checkAccessAfterRestore(seed)
		return
	}
	w.announce("devices live through restores and rollbacks, with small clusters of their own")
	w.fail("restore", "%s", r.Failure)
	if f := w.failure; f != nil { // the main run's servers are not involved in the failure
		f.Entries = nil
		f.Past = nil
		f.State = r.Trace
		f.Source = r.Source
		f.Stack = r.Stack
	}
}

// checkAccessAfterRestore plays a run of package restoreaccess, which needs no servers.
func (w *World) checkAccessAfterRestore(seed uint64) {
	r := restoreaccess.Run(seed)
	if len(r.Findings) == 0 {
		return
	}
	w.announce("a separate chat state is restored to an earlier point")
	w.fail("restore", "%v", r.Findings[0])
	if f := w.failure; f != nil {
		f.Entries = nil
		f.Past = nil
		f.State = r.Trace
	}
}
