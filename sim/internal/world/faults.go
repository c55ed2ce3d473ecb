package world

import (
	"slices"
	"time"

	"parley/sim/internal/coverage"
	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// scheduleFaults schedules the plan's timed faults and arms its triggered ones.
func (w *World) scheduleFaults() {
	for _, f := range w.Plan.Faults {
		if f.When != "" {
			w.waitingFaults = append(w.waitingFaults, waitingFault{f, f.Nth})
			continue
		}
		w.After(time.Duration(f.At), "fault", f.ID, func() {
			if !w.healed {
				w.strike(f)
			}
		})
	}
}

// strike resolves a fault's target, such as "the leader", to a specific participant and injects the
// fault. It records the resolved fault, so that the run can be replayed with fixed targets and times.
func (w *World) strike(f plan.Fault) {
	on, ok := w.resolve(f.On)
	if kind, n := on.Place(); !ok || (kind == 'n' && (n > len(w.Servers) || w.Servers[n-1].Halted == notJoined)) {
		w.say(tape.Who{}, "%v: nobody fits", f)
		return
	}
	if kind, _ := on.Place(); kind != w.faultHandlers[f.Kind].targetKind {
		return // the trigger came from the wrong kind of participant (client or server)
	}
	f.On = on
	f.At = plan.Span(w.now)
	f.When = ""
	f.Nth = 0
	w.pinned = append(w.pinned, f)
	w.injectFault(f)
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

// injectFault injects a fault whose target has been resolved.
func (w *World) injectFault(f plan.Fault) {
	w.stats.Faults[f.Kind]++
	w.history.fault(f)
	told := w.tape.fault(f)
	refused := w.stats.Marks[coverage.DamageForbidden]
	scars := w.countCorruptions()
	w.faultHandlers[f.Kind].do(w, f)
	if told >= 0 && w.stats.Marks[coverage.DamageForbidden] == refused {
		w.tape.Facts[told].Lasting = w.faultHandlers[f.Kind].lasting || w.countCorruptions() > scars
	}
}

// countCorruptions returns the number of corruptions on all disks.
func (w *World) countCorruptions() (n int) {
	for _, s := range w.Servers {
		n += len(s.Disk.Scars)
	}
	return n
}

// heal ends all faults.
func (w *World) heal() {
	w.healed = true
	w.beginStep("heal", -1)
	w.tape.Tell(tape.Fact{Kind: tape.FactHealed})
	w.everyLink(w.reopen)
	for _, s := range w.Servers {
		s.clearDiskFaults()
	}
	for _, s := range w.Servers {
		if s.levelsBehind() > 0 && !w.unattended {
			s.crash()
		}
		switch {
		case !s.Up:
			s.start()
		case s.Paused:
			s.resume()
		}
	}
	for _, s := range w.Servers {
		if w.operators.active {
			w.greet(s)
		}
	}
	for _, c := range w.Clients {
		for _, t := range c.streams {
			if t != nil && (t.gap || t.stalled()) {
				t.breakOff()
			}
		}
		if !c.up {
			c.restart()
		}
	}
	w.history.phase("healed")
}

// Healed reports whether the fault phase is over.
func (w *World) Healed() bool { return w.healed }
