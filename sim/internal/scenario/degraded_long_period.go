package scenario

import (
	"time"

	"parley/core/replica"
	"parley/core/session"
	"parley/sim/internal/cluster"
	"parley/sim/plan"
)

// Servers adapt to slow disks and links by measuring delays, and those measurements expire. This file checks that a
// degraded cluster still serves users after its first measurements have expired.

const degradedLasting plan.Mark = "every server serves after a long slow period"

// prolongConditions keeps the conditions for Degraded.Lasts under light or steady traffic. It then requires writes
// through every server that is linked with the leader.
func (d *degradedScenario) prolongConditions() {
	w := d.w
	if d.Lasts == 0 || w.Failed() {
		return
	}
	w.RecordScenarioStep("the conditions last for %v, with a request every %v", d.Lasts, d.RequestEvery)
	for end := w.Now() + time.Duration(d.Lasts); w.Now() < end && !w.Failed(); {
		if lead := w.Leader(); lead != nil {
			d.writeThrough(d.follower())
		}
		w.Run(min(end, w.Now()+max(time.Duration(d.RequestEvery), healthyFailover)))
	}
	if d.LossPpm > 0 {
		// Any request can stall behind retransmissions, so a long series of successes would be luck.
		d.requireSteadyWrites()
	} else {
		d.requireSteady("a write through each server", d.writeThroughEach)
	}
	w.MarkIf(!w.Failed(), degradedLasting, "")
}

func (d *degradedScenario) writeThroughEach() string {
	for _, s := range d.w.Members() {
		if problem := d.writeThrough(s); problem != "" {
			return problem
		}
	}
	return ""
}

// writeThrough sends an operator's command to a server, or to the leader if that server is down or cut off from it. It
// returns the problem, if there is one.
func (d *degradedScenario) writeThrough(s *cluster.Server) string {
	w := d.w
	lead := w.Leader()
	if lead == nil {
		return "there is no leader"
	}
	if !s.Up || !w.Open(s.ID, lead.ID) || !w.Open(lead.ID, s.ID) {
		s = lead
	}
	r := d.sendOperatorCommand(s)
	// Real servers retry this error, and the timeout must have grown by the second attempt.
	if r != nil && r.Class == session.NotApplied {
		w.Run(w.Now() + 2*d.WorstRoundTrip())
		r = d.sendOperatorCommand(s)
	}
	return describeReply(s, r)
}

// describeReply returns the problem with a server's reply, which is nil if it was late.
func describeReply(s *cluster.Server, r *replica.Reply) string {
	switch {
	case r == nil:
		return string(s.Name) + " did not respond in time"
	case r.Class == session.NotApplied || r.Class == session.Unknown:
		return string(s.Name) + " responded with " + r.Code
	}
	return ""
}
