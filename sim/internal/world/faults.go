package world

import (
	"slices"

	"parley/sim/internal/cluster"
	"parley/sim/internal/coverage"
	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// Strike resolves a fault's target, such as "the leader", to a specific participant and injects the
// fault. It records the resolved fault, so that the run can be replayed with fixed targets and times.
func (w *World) Strike(f plan.Fault) {
	on, ok := w.Resolve(f.On)
	if kind, n := on.Place(); !ok || (kind == 'n' && (n > len(w.Servers) || w.Servers[n-1].Halted == cluster.NotJoined)) {
		w.Say(tape.Who{}, "%v: nobody fits", f)
		return
	}
	if kind, _ := on.Place(); kind != w.faultHandlers[f.Kind].targetKind {
		return // the trigger came from the wrong kind of participant (client or server)
	}
	f.On = on
	f.At = plan.Span(w.Now())
	f.When = ""
	f.Nth = 0
	f.After = 0
	w.pinned = append(w.pinned, f)
	w.InjectFault(f)
}

// uninjectedKinds returns the fault kinds that the plan expects but that were never injected.
func (w *World) uninjectedKinds() []plan.FaultKind {
	kinds := slices.Clone(w.Plan.Unstruck)
	for _, f := range w.Plan.Faults {
		kinds = append(kinds, f.Kind)
	}
	for _, f := range w.pinned {
		kinds = slices.DeleteFunc(kinds, func(kind plan.FaultKind) bool { return kind == f.Kind })
	}
	return slices.Compact(slices.Sorted(slices.Values(kinds)))
}

// InjectFault injects a fault whose target has been resolved.
func (w *World) InjectFault(f plan.Fault) {
	w.Stats.Faults[f.Kind]++
	w.History.Fault(f)
	told := w.RecordFault(f)
	refused := w.Stats.Marks[coverage.DamageForbidden]
	scars := w.countCorruptions()
	w.faultHandlers[f.Kind].do(w, f)
	if told >= 0 && w.Stats.Marks[coverage.DamageForbidden] == refused {
		w.Tape.Facts[told].Lasting = w.faultHandlers[f.Kind].lasting || w.countCorruptions() > scars
	}
}

// countCorruptions returns the number of corruptions on all disks.
func (w *World) countCorruptions() (n int) {
	for _, s := range w.Servers {
		n += len(s.Disk.Scars)
	}
	return n
}

// Heal ends all faults.
func (w *World) Heal() {
	w.EndFaults()
	w.Pool.EndClientFaults()
	w.History.Phase("healed")
}

// Pinned returns the faults that were injected, with their resolved targets and times.
func (w *World) Pinned() []plan.Fault { return w.pinned }
