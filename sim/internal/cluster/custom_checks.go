package cluster

import (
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

// packetFilter is an active OwnFault that drops packets.
type packetFilter struct {
	fault plan.Fault
	until time.Duration
	loses func(plan.Fault, *replica.PeerMessage) bool
}

// losesOwn reports whether a user-supplied fault drops this packet.
func (cl *Cluster) losesOwn(m *replica.PeerMessage) bool {
	return !cl.healed && slices.ContainsFunc(cl.packetFilters, func(l packetFilter) bool {
		return cl.now < l.until && l.loses(l.fault, m)
	})
}

// activeCheck is a Check with its current Watch.
type activeCheck struct {
	Check
	Watch
}

func (cl *Cluster) beginCustomChecks(checks []Check) {
	for _, c := range checks {
		cl.customChecks = append(cl.customChecks, activeCheck{c, c.Begin()})
	}
}

// runCustomStepChecks runs the user-supplied checks after a server's step.
func (cl *Cluster) runCustomStepChecks(s *Server, in replica.Input) {
	for i := range cl.customChecks {
		if look := &cl.customChecks[i]; look.Stepped != nil {
			cl.reportCustomViolation(look, look.Stepped(Moment{cl.now, s.ID, in, &s.Out, s.Machine}))
		}
	}
}

// RunCustomFinalChecks runs the user-supplied checks on the healed, idle cluster.
func (cl *Cluster) RunCustomFinalChecks() {
	var all []Moment
	for _, s := range cl.Standing() {
		all = append(all, Moment{Now: cl.now, ID: s.ID, Machine: s.Machine})
	}
	for i := range cl.customChecks {
		if look := &cl.customChecks[i]; look.Settled != nil {
			cl.reportCustomViolation(look, look.Settled(all))
		}
	}
}

func (cl *Cluster) reportCustomViolation(by *activeCheck, wrong string) {
	if wrong != "" {
		cl.Fail(by.Name, "%s", wrong)
	}
}

// AddPacketFilter drops the packets that loses selects, for the duration of f.
func (cl *Cluster) AddPacketFilter(f plan.Fault, loses func(plan.Fault, *replica.PeerMessage) bool) {
	cl.packetFilters = append(cl.packetFilters, packetFilter{f, cl.now + time.Duration(f.For), loses})
}
