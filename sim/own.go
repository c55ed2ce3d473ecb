package sim

import (
	"cmp"
	"slices"
	"time"

	"parley/core/raft"
	"parley/core/replica"
)

// Checks and faults of one's own: Options take them, from this module or another. docs/own-checks.md shows both.

// Check is a rule that every world must keep.
type Check struct {
	Name  string       // as cards and Options.Without call it
	Begin func() Watch // makes what looks, anew for each world and after a restore: it may remember
}

// Watch looks at replicas and changes nothing in them. Each of its functions says what is wrong, or nothing; each may be nil.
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
	Kind  FaultKind
	On    Target                                 // whom Options.Generate aims at; empty: a replica by the dice
	Parts func(Fault) []Fault                    // what strikes, each At so long after the fault itself; may be nil
	Loses func(Fault, *replica.PeerMessage) bool // whether a packet is lost, while the fault lasts; may be nil
}

// Generate is like the function of that name; every plan also has the faults of o.
func (o Options) Generate(seed uint64, profile Profile) Plan {
	p := Generate(seed, profile)
	p.drawFaults(o.ownFamilies(), Dice(seed), 0, sizes(profile).faults)
	return p
}

// ownFamilies are the faults of o as the simulator has its own.
func (o Options) ownFamilies() []family {
	var all []family
	for _, own := range o.Faults {
		all = append(all, family{kind: own.Kind, shortest: 20 * time.Millisecond, longest: 1500 * time.Millisecond, chance: 1_000_000,
			aim: func(r *roll, p *Plan, f *Fault) {
				if f.On = own.On; f.On == "" {
					aServer(r, p, f)
				}
			},
			strike: func(w *world, f Fault) { w.strikeOwn(&own, f) }})
	}
	return all
}

func (o Options) families() []family { return append(families(), o.ownFamilies()...) }

// lossy is an OwnFault that loses packets while it lasts.
type lossy struct {
	fault Fault
	until time.Duration
	loses func(Fault, *replica.PeerMessage) bool
}

func (w *world) strikeOwn(own *OwnFault, f Fault) {
	if own.Loses != nil {
		w.lossy = append(w.lossy, lossy{f, w.now + time.Duration(f.For), own.Loses})
	}
	if own.Parts == nil {
		return
	}
	for i, part := range own.Parts(f) {
		part.ID = cmp.Or(part.ID, f.ID<<16|uint64(i+1))
		w.after(time.Duration(part.At), "fault", part.ID, func() {
			if on, ok := w.resolve(part.On); ok && !w.healed {
				part.On, part.At = on, Span(w.now)
				w.hit(part)
			}
		})
	}
}

// losesOwn says that a fault of one's own wants a packet.
func (w *world) losesOwn(m *replica.PeerMessage) bool {
	return !w.healed && slices.ContainsFunc(w.lossy, func(l lossy) bool { return w.now < l.until && l.loses(l.fault, m) })
}

// watching is a Check at work.
type watching struct {
	Check
	Watch
}

func (w *world) watch(checks []Check) {
	for _, c := range checks {
		w.own = append(w.own, watching{c, c.Begin()})
	}
}

// steppedOwn has one's own checks look at a server that has just taken a step.
func (w *world) steppedOwn(s *server, in replica.Input) {
	for i := range w.own {
		if look := &w.own[i]; look.Stepped != nil {
			w.foundOwn(look, look.Stepped(Moment{w.now, s.id, in, &s.out, s.machine}))
		}
	}
}

func (w *world) settledOwn() {
	var all []Moment
	for _, s := range w.standing() {
		all = append(all, Moment{Now: w.now, ID: s.id, Machine: s.machine})
	}
	for i := range w.own {
		if look := &w.own[i]; look.Settled != nil {
			w.foundOwn(look, look.Settled(all))
		}
	}
}

func (w *world) foundOwn(by *watching, wrong string) {
	if wrong != "" {
		w.fail(by.Name, "%s", wrong)
	}
}
