package world

import (
	"cmp"
	"slices"
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/plan"
)

// Check is a user-supplied invariant that every run must satisfy.
type Check struct {
	Name  string       // used in failure reports and in Options.Without
	Begin func() Watch // returns a new, possibly stateful Watch for each run and after each restore
}

// Watch holds callbacks that observe replicas and must not modify them. Each returns a description of a violation, or
// "". Either may be nil.
type Watch struct {
	Stepped func(Moment) string   // called after every step of a replica, before its output is performed
	Settled func([]Moment) string // called at the end, when the cluster is healed and idle; In and Out are nil
}

// Moment is the current state of a replica, as passed to a Watch.
type Moment struct {
	Now     time.Duration
	ID      raft.ID
	In      replica.Input
	Out     *replica.Output
	Machine *replica.Machine
}

// OwnFault is a user-supplied fault that combines existing faults, drops selected packets, or does both.
type OwnFault struct {
	Kind plan.FaultKind
	On   plan.Target // the target that Options.Generate uses; empty means a random replica
	// Parts returns the faults to inject, each with an At relative to this fault. It may be nil.
	Parts func(plan.Fault) []plan.Fault
	// Reports whether to drop a packet while the fault is active; may be nil.
	Loses func(plan.Fault, *replica.PeerMessage) bool
}

// OwnFeature returns a feature for user-supplied faults. Every generated plan includes them.
func OwnFeature(faults []OwnFault) Feature {
	all := Feature{Name: "own"}
	for _, own := range faults {
		aim := func(r *plan.Roll, p *plan.Plan, f *plan.Fault) {
			if f.On = own.On; f.On == "" {
				aimRandomServer(r, p, f)
			}
		}
		all.Faults = append(all.Faults, FaultType{plan.FaultSpec{Kind: own.Kind, Chance: 1_000_000, Aim: aim},
			func(w *World, f plan.Fault) { w.injectCustomFault(&own, f) }})
	}
	return all
}

// packetFilter is an active OwnFault that drops packets.
type packetFilter struct {
	fault plan.Fault
	until time.Duration
	loses func(plan.Fault, *replica.PeerMessage) bool
}

func (w *World) injectCustomFault(own *OwnFault, f plan.Fault) {
	if own.Loses != nil {
		w.packetFilters = append(w.packetFilters, packetFilter{f, w.now + time.Duration(f.For), own.Loses})
	}
	if own.Parts == nil {
		return
	}
	for i, part := range own.Parts(f) {
		part.ID = cmp.Or(part.ID, f.ID<<16|uint64(i+1))
		w.After(time.Duration(part.At), "fault", part.ID, func() {
			if on, ok := w.resolve(part.On); ok && !w.healed {
				part.On = on
				part.At = plan.Span(w.now)
				w.injectFault(part)
			}
		})
	}
}

// losesOwn reports whether a user-supplied fault drops this packet.
func (w *World) losesOwn(m *replica.PeerMessage) bool {
	return !w.healed && slices.ContainsFunc(w.packetFilters, func(l packetFilter) bool {
		return w.now < l.until && l.loses(l.fault, m)
	})
}

// activeCheck is a Check with its current Watch.
type activeCheck struct {
	Check
	Watch
}

func (w *World) watch(checks []Check) {
	for _, c := range checks {
		w.customChecks = append(w.customChecks, activeCheck{c, c.Begin()})
	}
}

// runCustomStepChecks runs the user-supplied checks after a server's step.
func (w *World) runCustomStepChecks(s *Server, in replica.Input) {
	for i := range w.customChecks {
		if look := &w.customChecks[i]; look.Stepped != nil {
			w.reportCustomViolation(look, look.Stepped(Moment{w.now, s.ID, in, &s.Out, s.Machine}))
		}
	}
}

func (w *World) runCustomFinalChecks() {
	var all []Moment
	for _, s := range w.standing() {
		all = append(all, Moment{Now: w.now, ID: s.ID, Machine: s.Machine})
	}
	for i := range w.customChecks {
		if look := &w.customChecks[i]; look.Settled != nil {
			w.reportCustomViolation(look, look.Settled(all))
		}
	}
}

func (w *World) reportCustomViolation(by *activeCheck, wrong string) {
	if wrong != "" {
		w.fail(by.Name, "%s", wrong)
	}
}
