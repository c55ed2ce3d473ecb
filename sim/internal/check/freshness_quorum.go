package check

import (
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	"parley/sim/internal/coverage"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

// The "freshness" checker also verifies the quorum behind each read (Raft dissertation §6.4). A leader may respond to a
// read only if a quorum of its configuration was still in its term after the read was requested. The evidence is the
// time at which each follower sent its response, because the leader's numbered read rounds are under test. A read with
// too small a quorum fails immediately, even if no other leader has written anything yet. Responses to operators'
// membership changes count as reads too.

// readFacts records when peers last confirmed a server's leadership, which determines the linearizable reads that it
// may serve.
type readFacts struct {
	newestResponses [plan.MaxMachines + 1]termObservation // the newest response from each peer
	confirmedUntil  time.Duration                         // a quorum has confirmed all reads that were requested up to this time
}

// termObservation records that a server was in a term at a given time.
type termObservation struct {
	term raft.Term
	at   time.Duration
}

// leaderRequest identifies a follower's request to its leader for a read index or a membership change.
type leaderRequest struct {
	from   raft.ID
	number uint64
	change bool
}

// leaderRequestSent records the time and the cluster's commit index when a leaderRequest was sent.
type leaderRequestSent struct {
	at        time.Duration
	committed raft.Index
}

// Arriving is called when a Raft message reaches a server, with the time at which it was sent. A response from a later
// term proves nothing, and must not replace earlier responses that a paused leader has yet to process.
func (k *Checks) Arriving(s *view.Server, m *raft.Message, sent time.Duration) {
	k.measureTransitTime(m, sent)
	was := &k.facts[s.ID].reads.newestResponses[m.From]
	isNewer := m.Term > was.term || (m.Term == was.term && sent > was.at)
	if provesFollowerTerm(m) && m.Term <= s.Status.Raft.Role.Term && isNewer {
		*was = termObservation{m.Term, sent}
	}
}

// provesFollowerTerm reports whether a Raft message is one that a follower sends to its leader, which proves that the
// sender was in the message's term when it sent it.
func provesFollowerTerm(m *raft.Message) bool {
	return m.Kind == raft.AppendReply || m.Kind == raft.ReadIndex
}

// followersSince returns s and the peers that have sent it a response in its current term since the given time.
func (k *Checks) followersSince(s *view.Server, since time.Duration) ServerSet {
	g := GroupOf(s.ID)
	for id, f := range &k.facts[s.ID].reads.newestResponses {
		if f.term == s.Status.Raft.Role.Term && f.at >= since {
			g |= 1 << id
		}
	}
	return g
}

// advanceConfirmedReadTime advances a leader's readFacts.confirmedUntil to the latest time at which a quorum of the
// given configuration still followed it.
func (k *Checks) advanceConfirmedReadTime(s *view.Server, c *raft.Members) {
	r := &k.facts[s.ID].reads
	if GroupOf(s.ID).Decides(c) {
		r.confirmedUntil = k.w.Now()
		return
	}
	for i := range c.Servers {
		if f := r.newestResponses[c.Servers[i].ID]; f.at > r.confirmedUntil && f.term == s.LeaderTerm() &&
			k.followersSince(s, f.at).Decides(c) {
			r.confirmedUntil = f.at
		}
	}
}

// checkReadIndexMessages records the requests that a step sends to the leader, and checks the read indexes and change results
// that it grants.
func (k *Checks) checkReadIndexMessages(step view.Step) {
	s := step.Server
	f := &k.facts[s.ID]
	m := raftMessage(step)
	if m != nil && m.Kind == raft.ReadIndexReply && !m.Reject {
		f.reads.confirmedUntil = max(f.reads.confirmedUntil, k.leaderRequests[leaderRequest{s.ID, m.ReadID, false}].at)
	}
	if s.LeaderTerm() != 0 {
		c := s.InForce()
		if (m != nil && provesFollowerTerm(m)) || c != f.members || len(c.Voters) == 1 {
			k.advanceConfirmedReadTime(s, c)
		}
		// The step may have granted reads before it appended the new configuration.
		if c != f.members && f.members != nil {
			k.advanceConfirmedReadTime(s, f.members)
		}
	}
	for i := range s.Out.Sends {
		now := leaderRequestSent{k.w.Now(), raft.Index(len(k.Log))}
		switch p := &s.Out.Sends[i]; {
		case p.Change != nil && p.Change.Change.Kind != replica.Announce:
			k.leaderRequests[leaderRequest{s.ID, p.Change.Nonce, true}] = now
		case p.Changed != nil && isFinalClass(p.Changed.Class):
			k.checkReadQuorum(s, "the membership change that "+p.To.String()+" forwarded",
				k.leaderRequests[leaderRequest{p.To, p.Changed.Nonce, true}].at)
		case p.Raft == nil:
		case p.Raft.Kind == raft.ReadIndex:
			k.leaderRequests[leaderRequest{s.ID, p.Raft.ReadID, false}] = now
		case p.Raft.Kind == raft.ReadIndexReply && !p.Raft.Reject:
			asked := k.leaderRequests[leaderRequest{p.To, p.Raft.ReadID, false}]
			k.checkReadQuorum(s, "a follower's read", asked.at)
			if p.Raft.Commit < asked.committed {
				k.fail(ofFreshness,
					"n%d gave n%d the read index %d, but %d entries were committed when it was requested",
					s.ID, p.To, p.Raft.Commit, asked.committed)
			}
		}
	}
}

func isFinalClass(c session.Class) bool { return c == session.Applied || c == session.Rejected }

// checkLinearizableResponse checks a response if it depends on a linearizable read.
func (k *Checks) checkLinearizableResponse(a Response) {
	s := a.Server
	c := a.Call
	r := a.Reply
	refused := r.Code == string(session.NoSession) || r.Code == string(replica.BadPassword)
	switch c.Query.(type) {
	case nil:
		// A call without a query is a command. Its rejection comes either from a linearizable read, which is checked
		// below, or from applying its log entry.
		if !refused || s.Status.Applied != k.facts[s.ID].applied {
			return
		}
	case replica.Operate:
		return
	case replica.Change:
		// Any step may also time out a change. That response has the class Unknown, which never comes from the leader.
		if p, ok := k.facts[s.ID].stepInput.(replica.Peer); ok && p.Message.Changed != nil && r.Class != session.Unknown {
			if asked := k.leaderRequests[leaderRequest{s.ID, p.Message.Changed.Nonce, true}]; asked.at != c.arrivedAt {
				k.fail(ofFreshness, "n%d gave an operator the leader's response to a different membership change", s.ID)
			}
		} else if isFinalClass(r.Class) {
			k.checkReadQuorum(s, "an operator's membership change", c.arrivedAt)
		}
		return
	default:
		if isStaleRead(&c.Call) || (!refused && !isFinalClass(r.Class)) {
			return
		}
	}
	if q, ok := c.Query.(replica.Post); ok && q.Command != nil && k.appliesPost(s, q) {
		// As with a device's command, the response to a bot's command comes from its log entry, not from a read.
		return
	}
	k.checkReadQuorum(s, "a read", c.arrivedAt)
	_, post := c.Query.(replica.Post)
	// The response to a stored post has the position of its message, which may be older.
	if stored := post && r.Class == session.Applied; r.Pos.Index < c.commitAtArrival && !stored {
		k.fail(ofFreshness,
			"n%d served a stale read from a state of %d entries, but %d were committed when the read arrived\nrequest: %s",
			s.ID, r.Pos.Index, c.commitAtArrival, c)
	}
}

// appliesPost reports whether a server's current step has applied a post with the token and key of q.
func (k *Checks) appliesPost(s *view.Server, q replica.Post) bool {
	for at := k.facts[s.ID].applied + 1; at <= s.Status.Applied; at++ {
		cmd, _ := k.Ledger.Model.CommandAt(uint64(at))
		bot := k.Ledger.Model.TokenOwner(q.Hash, uint64(at))
		if c, ok := cmd.(chat.Post); ok && c.Hash == q.Hash && bot.IsSamePost(c.Key, q.Key, uint64(at)) {
			return true
		}
	}
	return false
}

// checkReadQuorum verifies that a quorum has confirmed the leader since a request was made, which a server needs before
// it may respond to a linearizable read.
func (k *Checks) checkReadQuorum(s *view.Server, what string, asked time.Duration) {
	k.Looked(ofFreshness)
	switch {
	case k.facts[s.ID].reads.confirmedUntil >= asked:
		k.markOn(s.LeaderTerm() != 0 && s.InForce().Joint(), coverage.ReadWhileJoint, s.Name)
	case s.LeaderTerm() == 0:
		k.fail(ofFreshness,
			"n%d responded to %s without requesting and receiving a leader's confirmation after it arrived\nit arrived at %v",
			s.ID, what, asked)
	default:
		k.fail(ofFreshness,
			"n%d responded to %s without a quorum confirming its leadership after it arrived\nsince %v it has heard from %v (including itself); its configuration is %v",
			s.ID, what, asked, k.followersSince(s, asked).IDs(), s.InForce())
	}
}
