package scenario

import (
	"slices"

	"parley/sim/internal/fault"
	"parley/sim/internal/restoreaccess"
	"parley/sim/internal/restores"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// repeatedRestores is a pseudo-fault that ends the run with a scenario from package restores. Arg is the scenario's
// seed.
const repeatedRestores plan.FaultKind = "rough-restores"

// opsPerRepeatedRestores is the average number of planned operations per scenario. It keeps the scenarios below 2% of
// total run time.
const opsPerRepeatedRestores = 600

// RepeatedRestores returns the feature that takes devices through several restores and rollbacks while old servers
// still respond.
func RepeatedRestores() world.Feature {
	isRough := func(f plan.Fault) bool { return f.Kind == repeatedRestores }
	return world.Feature{
		Name: "rough restores",
		Faults: []world.FaultType{
			{Spec: plan.FaultSpec{Kind: repeatedRestores, Aim: fault.AimRandomServer, ByHand: true, AddedByMutator: true},
				Inject: func(*world.World, plan.Fault) {}},
		},
		Marks: restores.Marks(),
		Mix: func(p *plan.Plan, r *plan.Roll) {
			if r.UpTo(opsPerRepeatedRestores) < len(p.Ops) {
				p.Faults = slices.Insert(p.Faults, 0, plan.Fault{ID: plan.HashText(string(repeatedRestores)) >> 16,
					Kind: repeatedRestores, On: "n1", Arg: r.Next() >> 16})
			}
		},
		Epilogue: &world.Epilogue{
			Due: func(w *world.World) bool { return slices.ContainsFunc(w.Pinned(), isRough) },
			Run: func(w *world.World) { runRepeatedRestores(w, w.Pinned()[slices.IndexFunc(w.Pinned(), isRough)].Arg) },
		},
	}
}

func runRepeatedRestores(w *world.World, seed uint64) {
	r := restores.Run(seed)
	w.Checks.Looked("restore")
	w.Trace.Add(r.Events)
	for _, m := range r.Marks {
		w.Mark(m, "n1")
	}
	if r.Failure == "" {
		checkAccessAfterRestore(w, seed)
		return
	}
	w.RecordScenarioStep("devices live through restores and rollbacks, with small clusters of their own")
	w.Fail("restore", "%s", r.Failure)
	if f := w.Failure(); f != nil { // the main run's servers are not involved in the failure
		f.Entries = nil
		f.Past = nil
		f.State = r.Trace
		f.Source = r.Source
		f.Stack = r.Stack
	}
}

// checkAccessAfterRestore plays a run of package restoreaccess, which needs no servers.
func checkAccessAfterRestore(w *world.World, seed uint64) {
	r := restoreaccess.Run(seed)
	if len(r.Findings) == 0 {
		return
	}
	w.RecordScenarioStep("a separate chat state is restored to an earlier point")
	w.Fail("restore", "%v", r.Findings[0])
	if f := w.Failure(); f != nil {
		f.Entries = nil
		f.Past = nil
		f.State = r.Trace
	}
}
