package sim

import (
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
)

// The checker "freshness" also holds stale reads to Knobs.StaleFor, in both directions. It does not ask the replica when it last had
// contact with a majority. That was no earlier than when a message last raised its commit index, and no later than when it last took
// a message while it knew a leader.

// contact is on the clock of the server's present life.
type contact struct {
	earliest, latest time.Duration
	kept             time.Duration // by the shell, as Config.CutOff for the next life
	diedAt           time.Duration // the clock when the last life ended …
	downSince        time.Duration // … and the world's time
}

// staleFor is the server's limit. The version before has none.
func (s *server) staleFor() time.Duration {
	if s.older {
		return 0
	}
	return time.Duration(s.w.plan.Knobs.StaleFor)
}

// keepContact is what a shell writes down at the end of a life.
func (s *server) keepContact() {
	c := &s.contact
	c.diedAt, c.downSince = s.clock.local(s.w.now), s.w.now
	c.kept = s.machine.CutOff(c.diedAt)
}

// recallContact adds the time that the server was down, and moves the checker's bounds to the clock of the new life.
func (s *server) recallContact() (cutOff time.Duration) {
	c, down := &s.contact, s.w.now-s.contact.downSince
	shift := s.clock.local(s.w.now) - down - c.diedAt
	c.earliest, c.latest = c.earliest+shift, c.latest+shift
	c.kept, c.diedAt, c.downSince = c.kept+down, s.clock.local(s.w.now), s.w.now
	return c.kept
}

// staleReads looks at a step of a server, which was as given before.
func (k *checks) staleReads(s *server, in replica.Input, was *raft.Status) {
	c, now, st, limit := &s.contact, s.clock.local(k.w.now), &s.status.Raft, s.staleFor()
	if s.status.Mending != "" {
		return
	}
	if p, ok := in.(replica.Peer); ok && p.Message.Raft != nil && st.Role.Leader != 0 {
		if c.latest = now; st.Commit > was.Commit && !s.machine.Raft().Starved() {
			c.earliest = now
		}
	}
	if s.machine.Raft().Members().Alone(s.id) {
		c.latest = now
	}
	calls, _ := in.(replica.Calls)
	for i := range calls.List {
		call := &calls.List[i]
		if !call.Stale || limit == 0 {
			continue
		}
		r := s.replyTo(call)
		refused := r != nil && r.Code == string(replica.Unavailable) && r.Why != ""
		k.w.markIf(refused, StaleRefused, s.name)
		switch {
		case refused && now-c.earliest <= limit:
			k.fail(ofFreshness, "n%d refuses a stale read %v after it heard from a majority; the limit is %v", s.id, now-c.earliest, limit)
		case (r == nil || r.Class != session.NotApplied) && now-c.latest > limit:
			k.fail(ofFreshness, "n%d takes a stale read %v after it last heard from a majority; the limit is %v", s.id, now-c.latest, limit)
		}
	}
}

// replyTo finds the reply to a call in the last step's output.
func (s *server) replyTo(c *replica.Call) *replica.Reply {
	for i := range s.out.Replies {
		if r := &s.out.Replies[i]; r.Conn == c.Conn && r.ID == c.ID {
			return r
		}
	}
	return nil
}
