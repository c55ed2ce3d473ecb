package world

import (
	"cmp"
	"slices"
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/plan"
)

// Check is a rule that every world must keep.
type Check struct {
	Name  string       // as cards and Options.Without call it
	Begin func() Watch // makes what looks, anew for each world and after a restore: it may remember
}

// Watch looks at replicas and changes nothing in them. Each of its functions says what is wrong, or
// nothing; each may be nil.
type Watch struct {
	Stepped func(Moment) string   // after every step of a replica, before its output is carried out
	Settled func([]Moment) string // at the end, when all has healed and nobody has anything to do; In and Out are nil
}

// Moment is a replica as it stands.
type Moment struct {
	Now     time.Duration
	ID      raft.ID
	In      replica.Input
	Out     *replica.Output
	Machine *replica.Machine
}

// OwnFault is a kind of fault that is made of others, loses packets of its choice, or does both.
type OwnFault struct {
	Kind plan.FaultKind
	On   plan.Target // whom Options.Generate aims at; empty: a replica by the dice
	// what strikes, each At so long after the fault itself; may be nil
	Parts func(plan.Fault) []plan.Fault
	Loses func(plan.Fault, *replica.PeerMessage) bool // whether a packet is lost, while the fault lasts; may be nil
}

// OwnFeature makes a feature of faults of one's own. Every plan draws them.
func OwnFeature(faults []OwnFault) Feature {
	all := Feature{Name: "own"}
	for _, own := range faults {
		aim := func(r *plan.Roll, p *plan.Plan, f *plan.Fault) {
			if f.On = own.On; f.On == "" {
				aServer(r, p, f)
			}
		}
		all.Faults = append(all.Faults, FaultType{plan.FaultSpec{Kind: own.Kind, Chance: 1_000_000, Aim: aim},
			func(w *World, f plan.Fault) { w.strikeOwn(&own, f) }})
	}
	return all
}

// lossy is an OwnFault that loses packets while it lasts.
type lossy struct {
	fault plan.Fault
	until time.Duration
	loses func(plan.Fault, *replica.PeerMessage) bool
}

func (w *World) strikeOwn(own *OwnFault, f plan.Fault) {
	if own.Loses != nil {
		w.lossy = append(w.lossy, lossy{f, w.now + time.Duration(f.For), own.Loses})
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
				w.hit(part)
			}
		})
	}
}

// losesOwn says that a fault of one's own wants a packet.
func (w *World) losesOwn(m *replica.PeerMessage) bool {
	return !w.healed && slices.ContainsFunc(w.lossy, func(l lossy) bool {
		return w.now < l.until && l.loses(l.fault, m)
	})
}

// watching is a Check at work.
type watching struct {
	Check
	Watch
}

func (w *World) watch(checks []Check) {
	for _, c := range checks {
		w.own = append(w.own, watching{c, c.Begin()})
	}
}

// steppedOwn has one's own checks look at a server that has just taken a step.
func (w *World) steppedOwn(s *Server, in replica.Input) {
	for i := range w.own {
		if look := &w.own[i]; look.Stepped != nil {
			w.foundOwn(look, look.Stepped(Moment{w.now, s.ID, in, &s.Out, s.Machine}))
		}
	}
}

func (w *World) settledOwn() {
	var all []Moment
	for _, s := range w.standing() {
		all = append(all, Moment{Now: w.now, ID: s.ID, Machine: s.Machine})
	}
	for i := range w.own {
		if look := &w.own[i]; look.Settled != nil {
			w.foundOwn(look, look.Settled(all))
		}
	}
}

func (w *World) foundOwn(by *watching, wrong string) {
	if wrong != "" {
		w.fail(by.Name, "%s", wrong)
	}
}
