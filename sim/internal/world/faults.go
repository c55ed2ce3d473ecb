package world

import (
	"slices"

	"parley/sim/internal/cluster"
	"parley/sim/internal/coverage"
	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// Strike is called when a fault's time or trigger has come. It resolves the target, such as "the leader", to a specific
// server or client and injects the fault. If no participant matches, the fault is skipped.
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
	factIndex := w.RecordFault(f)
	skippedBefore := w.Stats.Marks[coverage.DamageForbidden]
	corruptionsBefore := w.countCorruptions()
	w.faultHandlers[f.Kind].inject(w, f)
	// Failure reports need to know whether the effect outlasts the fault. Skipped corruption has no effect.
	if factIndex >= 0 && w.Stats.Marks[coverage.DamageForbidden] == skippedBefore {
		w.Tape.Facts[factIndex].Lasting = w.faultHandlers[f.Kind].lasting || w.countCorruptions() > corruptionsBefore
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

// Pinned returns the faults that were injected, with each role and trigger replaced by the actual target and time. A
// plan with these faults replays the run, and its targets stay the same while it is being shrunk.
func (w *World) Pinned() []plan.Fault { return w.pinned }
