package load

import (
	"slices"
	"time"

	"parley/core/replica"
	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// activeFault is an active fault on a server.
type activeFault struct {
	kind         plan.FaultKind
	began        time.Duration
	duration     time.Duration // for a crash or shutdown, how long the server stays down
	affectedTabs int           // how many tabs had a feed at the server
}

func (s *server) hasFault(kind plan.FaultKind) bool { return s.fault != nil && s.fault.kind == kind }

func (c *Cluster) scheduleFaults() {
	for _, f := range c.plan.Faults {
		c.host.After(time.Duration(f.At)-c.now(), "fault", f.ID, func() {
			if s := c.faultTarget(f); s != nil && s.fault == nil && f.At <= c.plan.Chaos {
				s.injectFault(f)
			}
		})
	}
}

// faultTarget returns the server that a fault targets, or nil if there is none.
func (c *Cluster) faultTarget(f plan.Fault) *server {
	if kind, n := f.On.Place(); kind == 'n' {
		return c.servers[n-1]
	}
	leader := c.leader()
	if f.On != plan.TheNext {
		return leader
	}
	if i := slices.IndexFunc(c.servers, func(s *server) bool { return s != leader && s.fault == nil }); i >= 0 {
		return c.servers[i]
	}
	return nil
}

func (s *server) injectFault(f plan.Fault) {
	p := s.process
	f.On = plan.Target(tape.Node(s.id).String())
	s.host.FaultInjected(f)
	s.logEvent("fault: %s of n%d for %v (a %v that serves %d tabs)",
		f.Kind, s.id, time.Duration(f.For).Round(time.Millisecond), p.role.Kind, p.feeds)
	s.fault = &activeFault{kind: f.Kind, began: s.now(), duration: time.Duration(f.For), affectedTabs: p.feeds}
	s.checker.faultStarting(s)
	switch f.Kind {
	case plan.Crash:
		p.stopped()
	case plan.Resign:
		p.enqueueInput(replica.Drain{})
		p.after(stopLimit, p.stopped)
	case plan.Pause:
		p.frozen = true
		p.recordState()
		s.host.Tape.Tell(tape.Fact{Kind: tape.FactPaused, On: tape.Node(s.id), M: uint64(f.For)})
		s.scheduleRecovery(p.wake)
	case plan.Isolate:
		s.scheduleRecovery(func() {})
	}
}

// stopLimit is how long realnet waits for a replica to drain.
const stopLimit = replica.DrainWithin + time.Second

func (p *process) stopped() {
	p.exit()
	p.scheduleRecovery(p.start)
}

func (s *server) scheduleRecovery(heal func()) {
	s.host.After(s.fault.duration, "heal", uint64(s.id), func() {
		s.logEvent("n%d recovers", s.id)
		s.checker.faultEnding(s)
		s.fault = nil
		heal()
	})
}
