package check

import (
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	"parley/sim/internal/coverage"
	"parley/sim/internal/view"
)

// The checker "freshness": a read is served from a state that has all that anybody had been told of when
// it was asked. It catches a stale read at once, whatever the read happened to be about.

const ofFreshness = "freshness"

func freshnessChecker() Checker {
	return Checker{
		Name:   ofFreshness,
		Demand: "a read knows of all that was committed before it was asked, and a quorum has followed its leader since",
		Begin: func(k *Checks) Hooks {
			return Hooks{
				Stepped:  k.readsStepped,
				Replying: func(step view.Step) { k.staleReads(step.Server, step.In, step.Was) },
				Answered: k.readAnswered,
			}
		},
	}
}

type freshCheck struct {
	told raft.Index // the latest entry of which anybody has heard
}

// ReplyHeard notes what a client is told by an answer.
func (k *Checks) ReplyHeard(r *replica.Reply) {
	if r.Class == session.Applied || r.Class == session.Rejected {
		k.EntryHeard(r.Pos.Index)
	}
}

// EntryHeard notes that a client has been answered, or shown an event, of that entry.
func (k *Checks) EntryHeard(i raft.Index) { k.fresh.told = max(k.fresh.told, i) }

// ReadAnswered demands that the answer to a read knows of all that had been told when it was asked.
func (k *Checks) ReadAnswered(client int, asked raft.Index, r *replica.Reply) {
	if r == nil || r.Class == session.NotApplied || r.Class == session.Unknown {
		return
	}
	k.Looked(ofFreshness)
	if r.Pos.Index < asked {
		k.fail(ofFreshness, "c%d reads a state of %d entries; when it asked, %d had been answered for",
			client, r.Pos.Index, asked)
	}
}

// The checker "freshness" also holds stale reads to Knobs.StaleFor, in both directions. It does not ask the replica
// when it last had contact with a majority. That was no earlier than when a message last raised its commit index, and
// no later than when it last took a message while it knew a leader.

// contact bounds when a server last had contact with a majority, on the clock of its present life.
type contact struct{ earliest, latest time.Duration }

// ClockShifted moves the bounds to the clock of a server's new life, which is so much ahead of the last one's.
func (k *Checks) ClockShifted(s *view.Server, by time.Duration) {
	k.contact[s.ID].earliest += by
	k.contact[s.ID].latest += by
}

// staleReads looks at a step of a server, which was as given before.
func (k *Checks) staleReads(s *view.Server, in replica.Input, was *raft.Status) {
	c := &k.contact[s.ID]
	now := k.w.LocalTime(s)
	st := &s.Status.Raft
	limit := time.Duration(k.w.Plan().Knobs.StaleFor)
	if s.Status.Mending != "" {
		return
	}
	if p, ok := in.(replica.Peer); ok && p.Message.Raft != nil && st.Role.Leader != 0 {
		c.latest = now
		if st.Commit > was.Commit && !s.Machine.Raft().Starved() {
			c.earliest = now
		}
	}
	if SoleVoter(s.InForce(), s.ID) {
		c.latest = now
	}
	calls, _ := in.(replica.Calls)
	for i := range calls.List {
		call := &calls.List[i]
		if !isStale(call) || limit == 0 || s.Older { // the version before has no limit
			continue
		}
		r := replyTo(s, call)
		refused := r != nil && r.Code == string(replica.Unavailable) && r.Why != ""
		k.markOn(refused, coverage.StaleRefused, s.Name)
		switch {
		case refused && now-c.earliest <= limit:
			k.fail(ofFreshness, "n%d refuses a stale read %v after it heard from a majority; the limit is %v",
				s.ID, now-c.earliest, limit)
		case (r == nil || r.Class != session.NotApplied) && now-c.latest > limit:
			k.fail(ofFreshness, "n%d takes a stale read %v after it last heard from a majority; the limit is %v",
				s.ID, now-c.latest, limit)
		}
	}
}

// isStale says that a server is to answer a call from what it has, without asking the leader.
func isStale(c *replica.Call) bool {
	_, typing := c.Query.(replica.Typing)
	return c.Stale || typing
}

// replyTo finds the reply to a call in the last step's output.
func replyTo(s *view.Server, c *replica.Call) *replica.Reply {
	for i := range s.Out.Replies {
		if r := &s.Out.Replies[i]; r.Conn == c.Conn && r.ID == c.ID {
			return r
		}
	}
	return nil
}

// Told is the latest entry of which any client has heard.
func (k *Checks) Told() raft.Index { return k.fresh.told }
