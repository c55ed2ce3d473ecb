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

// The checker "freshness" also counts the quorum behind each read (Raft dissertation §6.4). A leader may answer a read
// only when a majority of each half of its configuration was still in its term after the read was asked. The evidence
// is the time at which each answer left its follower: the rounds that leaders number are under test. A read with too
// small a quorum fails here at once, even if no other leader has written anything yet. The answers to an operator's
// changes are reads, too.

// readFacts is what the packets that one server has got prove.
type readFacts struct {
	followed [plan.MaxMachines + 1]inTerm // by peer: the newest answer that has arrived here
	covered  time.Duration                // a quorum is behind all reads that were asked until then
}

// inTerm says that a server was in a term at a time.
type inTerm struct {
	term raft.Term
	at   time.Duration
}

// question is a request of a follower to its leader: for a read index, or for a change of members.
type question struct {
	from   raft.ID
	number uint64
	change bool
}

// asking is the moment at which a question left.
type asking struct {
	at        time.Duration
	committed raft.Index
}

// Arriving is called when a message of raft reaches a server, with the time at which it was sent. An answer of a later
// term proves nothing, and must not replace those that a paused leader will take before it.
func (k *Checks) Arriving(s *view.Server, m *raft.Message, sent time.Duration) {
	k.timeTransit(m, sent)
	was := &k.facts[s.ID].reads.followed[m.From]
	isNewer := m.Term > was.term || (m.Term == was.term && sent > was.at)
	if showsTerm(m) && m.Term <= s.Status.Raft.Role.Term && isNewer {
		*was = inTerm{m.Term, sent}
	}
}

// showsTerm says that a message is one of a follower to its leader. Its sender was in its term when it left.
func showsTerm(m *raft.Message) bool { return m.Kind == raft.AppendReply || m.Kind == raft.ReadIndex }

// followersSince are the server and those that have answered it in its term since a time.
func (k *Checks) followersSince(s *view.Server, since time.Duration) Group {
	g := GroupOf(s.ID)
	for id, f := range &k.facts[s.ID].reads.followed {
		if f.term == s.Status.Raft.Role.Term && f.at >= since {
			g |= 1 << id
		}
	}
	return g
}

// coverReads moves a leader's time on as far as a quorum of a configuration allows.
func (k *Checks) coverReads(s *view.Server, c *raft.Members) {
	r := &k.facts[s.ID].reads
	if GroupOf(s.ID).Decides(c) {
		r.covered = k.w.Now()
		return
	}
	for i := range c.Servers {
		if f := r.followed[c.Servers[i].ID]; f.at > r.covered && f.term == s.Leads() &&
			k.followersSince(s, f.at).Decides(c) {
			r.covered = f.at
		}
	}
}

// readsStepped looks at the questions and the grants of a step.
func (k *Checks) readsStepped(step view.Step) {
	s := step.Server
	f := &k.facts[s.ID]
	m := raftMessage(step)
	if m != nil && m.Kind == raft.ReadIndexReply && !m.Reject {
		f.reads.covered = max(f.reads.covered, k.questions[question{s.ID, m.ReadID, false}].at)
	}
	if s.Leads() != 0 {
		c := s.InForce()
		if (m != nil && showsTerm(m)) || c != f.members || len(c.Voters) == 1 {
			k.coverReads(s, c)
		}
		if c != f.members && f.members != nil { // the step may have granted reads before it appended a configuration
			k.coverReads(s, f.members)
		}
	}
	for i := range s.Out.Sends {
		now := asking{k.w.Now(), raft.Index(len(k.Log))}
		switch p := &s.Out.Sends[i]; {
		case p.Change != nil && p.Change.Change.Kind != replica.Announce:
			k.questions[question{s.ID, p.Change.Nonce, true}] = now
		case p.Changed != nil && conclusive(p.Changed.Class):
			k.quorumBehind(s, "the change that "+p.To.String()+" has passed on",
				k.questions[question{p.To, p.Changed.Nonce, true}].at)
		case p.Raft == nil:
		case p.Raft.Kind == raft.ReadIndex:
			k.questions[question{s.ID, p.Raft.ReadID, false}] = now
		case p.Raft.Kind == raft.ReadIndexReply && !p.Raft.Reject:
			asked := k.questions[question{p.To, p.Raft.ReadID, false}]
			k.quorumBehind(s, "a follower's read", asked.at)
			if p.Raft.Commit < asked.committed {
				k.fail(ofFreshness, "n%d gives n%d the read index %d, but %d entries were committed when it asked",
					s.ID, p.To, p.Raft.Commit, asked.committed)
			}
		}
	}
}

func conclusive(c session.Class) bool { return c == session.Applied || c == session.Rejected }

// readAnswered looks at an answer, if it is one that rests on a read.
func (k *Checks) readAnswered(a Answer) {
	s := a.Server
	c := a.Call
	r := a.Reply
	refused := r.Code == string(session.NoSession) || r.Code == string(replica.BadPassword)
	switch c.Query.(type) {
	case nil: // a command is refused by a read, or by its entry
		if !refused || s.Status.Applied != k.facts[s.ID].applied {
			return
		}
	case replica.Operate:
		return
	case replica.Change:
		// Any step may also give up a change whose time is over. That answer is Unknown, which no leader says.
		if p, ok := k.facts[s.ID].in.(replica.Peer); ok && p.Message.Changed != nil && r.Class != session.Unknown {
			if asked := k.questions[question{s.ID, p.Message.Changed.Nonce, true}]; asked.at != c.came {
				k.fail(ofFreshness, "n%d gives an operator the leader's answer to another change", s.ID)
			}
		} else if conclusive(r.Class) {
			k.quorumBehind(s, "an operator's change", c.came)
		}
		return
	default:
		if isStale(&c.Call) || (!refused && !conclusive(r.Class)) {
			return
		}
	}
	if q, ok := c.Query.(replica.Post); ok && q.Command != nil && k.appliesPost(s, q) {
		return // like a device's command, it rests on its entry
	}
	k.quorumBehind(s, "a read", c.came)
	_, post := c.Query.(replica.Post)
	// that has the position of its message
	if stored := post && r.Class == session.Applied; r.Pos.Index < c.committed && !stored {
		k.fail(ofFreshness,
			"n%d answers a read from a state of %d entries, but %d were committed when it was asked\nit is %s",
			s.ID, r.Pos.Index, c.committed, c)
	}
}

// appliesPost says that a server's present step has applied a post with that token and key.
func (k *Checks) appliesPost(s *view.Server, q replica.Post) bool {
	for at := k.facts[s.ID].applied + 1; at <= s.Status.Applied; at++ {
		cmd, _ := k.Ledger.Model.Decided(uint64(at))
		bot := k.Ledger.Model.Holder(q.Hash, uint64(at))
		if c, ok := cmd.(chat.Post); ok && c.Hash == q.Hash && bot.TakesAsOne(c.Key, q.Key, uint64(at)) {
			return true
		}
	}
	return false
}

// quorumBehind demands that a server may answer what was asked at a time.
func (k *Checks) quorumBehind(s *view.Server, what string, asked time.Duration) {
	k.Looked(ofFreshness)
	switch {
	case k.facts[s.ID].reads.covered >= asked:
		k.markOn(s.Leads() != 0 && s.InForce().Joint(), coverage.ReadWhileJoint, s.Name)
	case s.Leads() == 0:
		k.fail(ofFreshness,
			"n%d answers %s, but no leader has confirmed a question that left after it came\nit came at %v",
			s.ID, what, asked)
	default:
		k.fail(ofFreshness,
			"n%d answers %s, but no quorum has followed it since that was asked\nsince %v it has heard from %v, itself included; it counts by %v",
			s.ID, what, asked, k.followersSince(s, asked).IDs(), s.InForce())
	}
}
