package check

import (
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	"parley/sim/internal/coverage"
	"parley/sim/internal/describe"
	"parley/sim/internal/view"
)

// The "freshness" checker verifies that a read is served from a state which includes every entry that any client had
// learned of when the read was requested. It catches a stale read immediately, even if the read's result happens to be
// unaffected.

const ofFreshness = "freshness"

func freshnessChecker() Checker {
	return Checker{
		Name:   ofFreshness,
		Demand: "a read reflects everything committed before it started, and a quorum confirms the leader after it started",
		Begin: func(k *Checks) Hooks {
			return Hooks{
				Stepped:  k.checkReadIndexMessages,
				Replying: func(step view.Step) { k.checkStaleReads(step.Server, step.In, step.Before) },
				Answered: k.checkLinearizableResponse,
			}
		},
	}
}

type freshnessCheck struct {
	clientKnownIndex raft.Index // the latest entry that any client has learned of
}

// ReplyHeard records the log position that a client has learned from a response.
func (k *Checks) ReplyHeard(r *replica.Reply) {
	if r.Class == session.Applied || r.Class == session.Rejected {
		k.ClientLearnedEntry(r.Pos.Index)
	}
}

// ClientLearnedEntry records that a client has received a response or an event for the entry i.
func (k *Checks) ClientLearnedEntry(i raft.Index) {
	k.freshness.clientKnownIndex = max(k.freshness.clientKnownIndex, i)
}

// CheckReadIsFresh verifies that the response to a read is not stale. It must reflect the log up to the index asked,
// which is the latest entry that any client had learned of when the read was requested.
func (k *Checks) CheckReadIsFresh(client int, q replica.Query, asked raft.Index, r *replica.Reply) {
	if r == nil || r.Class == session.NotApplied || r.Class == session.Unknown {
		return
	}
	k.Looked(ofFreshness)
	if r.Pos.Index < asked {
		k.fail(ofFreshness, "c%d got a stale read: it saw %d entries, but entry %d had been acknowledged before it started\n"+
			"request: %s\nresponse: %s", client, r.Pos.Index, asked, describe.Query(q), describe.Reply(r))
	}
}

// The "freshness" checker also verifies that stale reads are served within Knobs.StaleFor and rejected after it. It
// doesn't ask the replica when it last had contact with a majority. That time is no earlier than the last message that
// raised its commit index, and no later than the last message that it received while it knew a leader.

// quorumContactBounds brackets the time at which a server last had contact with a majority, on the clock of its current
// incarnation.
type quorumContactBounds struct{ earliest, latest time.Duration }

// ClockShifted converts a server's contact bounds to the clock of its new incarnation, which is ahead of the previous
// clock by the given duration.
func (k *Checks) ClockShifted(s *view.Server, by time.Duration) {
	k.quorumContact[s.ID].earliest += by
	k.quorumContact[s.ID].latest += by
}

// checkStaleReads checks whether a step was right to serve or reject stale reads. was is the Raft status before the
// step.
func (k *Checks) checkStaleReads(s *view.Server, in replica.Input, was *raft.Status) {
	c := &k.quorumContact[s.ID]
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
		if !isStaleRead(call) || limit == 0 {
			continue
		}
		r := findReply(s, call)
		refused := r != nil && r.Code == string(replica.Unavailable) && r.Why != ""
		k.markOn(refused, coverage.StaleRefused, s.Name)
		switch {
		case refused && now-c.earliest <= limit:
			k.fail(ofFreshness,
				"n%d rejected a stale read only %v after hearing from a majority, although it may serve one for %v",
				s.ID, now-c.earliest, limit)
		case r == nil && s.Status.Level < chat.FloorLevel: // the server decides only once it has reached the minimum feature level
		case (r == nil || r.Class != session.NotApplied) && now-c.latest > limit:
			k.fail(ofFreshness, "n%d served a stale read %v after last hearing from a majority, but the limit is %v",
				s.ID, now-c.latest, limit)
		}
	}
}

// isStaleRead reports whether a server should respond to a call from its local state, without asking the leader.
func isStaleRead(c *replica.Call) bool {
	_, typing := c.Query.(replica.Typing)
	return c.Stale || typing
}

// findReply returns the response to a call in the output of the server's last step, or nil.
func findReply(s *view.Server, c *replica.Call) *replica.Reply {
	for i := range s.Out.Replies {
		if r := &s.Out.Replies[i]; r.Conn == c.Conn && r.ID == c.ID {
			return r
		}
	}
	return nil
}

// ClientKnownIndex returns the latest entry that any client has learned of.
func (k *Checks) ClientKnownIndex() raft.Index { return k.freshness.clientKnownIndex }
