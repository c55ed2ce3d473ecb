package rollbacks

import (
	"slices"
	"strings"

	"parley/core/replica"
	"parley/core/session"
)

// ruleState is what the rules must remember about the path to a state. It is part of the state, so the search never
// merges two paths that a rule would treat differently.
type ruleState struct {
	commandFlags    [maxCommands]commandFlags
	boundAnchor     session.Anchor // the client's anchor when the command Scope.historyBoundCommand was submitted
	followedHistory uint8          // historyOrigin.dataLosses of the history that the client has switched to since it started
	historySwitches uint8          // history switches since the client started
	stops           uint8          // stops with E_OTHER_HISTORY since the client started
	idleRetries     uint8
	notifiedOfLoss  bool // the user was notified of a data loss
	resumed         bool
}

// commandFlags is a bit set that records what has happened to a command.
type commandFlags uint8

const (
	awaitsOutcome commandFlags = 1 << iota // submitted, and without a final outcome
	stored                                 // it has been saved in the outbox
	voided                                 // the user has cancelled it
	ranOnce                                // it has run in some history
	applied                                // the user was told that it was applied
	notApplied                             // the user was told that it was not applied
)

func (p *ruleState) hash() hash {
	h := hash(0).add(p.boundAnchor.Index, p.boundAnchor.Check, boolToBit(p.notifiedOfLoss), boolToBit(p.resumed))
	return h.text(
		string([]byte{byte(p.commandFlags[0]), byte(p.commandFlags[1]), byte(p.commandFlags[2]), p.followedHistory,
			p.historySwitches, p.stops, p.idleRetries}),
	)
}

// forgetAtCrash resets the counters for a restarted client, and stops expecting outcomes for commands that never
// reached its outbox.
func (p *ruleState) forgetAtCrash() {
	p.followedHistory = 0
	p.historySwitches = 0
	p.stops = 0
	for i, f := range p.commandFlags {
		if f&stored == 0 {
			p.commandFlags[i] &^= awaitsOutcome
		}
	}
}

// checkReply checks a server's response to a request. v is the server's state before the request.
func (s *step) checkReply(v *server, q *request, r *session.Reply) {
	foreign := (q.pos.Epoch != 0 && q.pos.Epoch != v.epoch) || !s.servers.hasAnchor(v, q.anchor)
	recorded := r.Replayed || r.Code == string(session.Window) // such a response changes nothing
	switch refused := r.Code == string(replica.WrongEpoch); {
	case foreign && !refused && !recorded:
		s.fail("anchor",
			"the cluster has lost entry %d of epoch %d, which the request refers to, but did not report a rollback",
			q.anchor.Index, q.pos.Epoch)
	case refused && !foreign && q.pos.Index <= v.pos().Index:
		s.fail("false-alarm", "the cluster rejected a request that refers to no lost entry")
	}
	i, ok := commandIndex(q.kind)
	if !ok || !executed(r) {
		return
	}
	switch s.commandFlags[i] |= ranOnce; {
	case v.executedAt[i] != 0:
		s.fail("once", "command %c was applied twice, as entries %d and %d", q.kind, v.executedAt[i], r.Pos.Index)
	case slices.Max(v.executedAt[i:]) != 0:
		s.fail("order", "command %c was applied after a command that was submitted later", q.kind)
	case s.commandFlags[i]&notApplied != 0 && v == s.cluster:
		s.fail("outcome", "command %c was applied, although the user was told that it never would be", q.kind)
	case q.kind == s.scope.historyBoundCommand && !s.servers.hasAnchor(v, s.boundAnchor):
		s.fail("bound", "command %c was submitted after entry %d, but was applied to a log without that entry",
			q.kind, s.boundAnchor.Index)
	}
}

// checkClientEvent checks an event that the client reports. Each data loss allows one history switch and one stop.
func (s *step) checkClientEvent(n session.ClientNote) {
	switch n.Kind {
	case session.WentBack:
		s.tracef("the client reports a rollback")
		if s.cluster.rollbacks == 0 {
			s.fail("false-alarm", "the client reported a rollback, but there was none")
		}
	case session.Restored:
		s.tracef("the client crosses")
		s.followedHistory = s.sender.dataLosses
		s.historySwitches++
	case session.Halted:
		s.tracef("the client stops with %s", n.Code)
		s.stops += uint8(boolToBit(n.Code == string(replica.WrongEpoch)))
		if !s.mayStop(n.Code) {
			s.fail("progress", "the client stopped with %s, but should have continued", n.Code)
		}
	default:
		return
	}
	s.notifiedOfLoss = true
	if max(s.historySwitches, s.stops) > s.cluster.dataLosses {
		s.fail("false-alarm", "the client reported more rollbacks than the cluster has had")
	}
}

func (s *step) mayStop(code string) bool {
	if code == string(session.NoSession) {
		return s.scope.newDevice && s.sender.executedAt[0] == 0
	}
	return s.scope.stopsOnRollback && s.cluster.dataLosses > 0
}

// checkOutcome checks the outcome that the user receives for a command.
func (s *step) checkOutcome(o *session.Outcome) {
	if len(o.Command) == 0 || o.Command[0] == cancelRequest {
		return
	}
	r := &o.Reply
	name := o.Command[0]
	i := o.Command[0] - 'a'
	class := r.Class
	f := &s.commandFlags[i]
	switch {
	case *f&voided != 0 && r.Code == string(session.SeqReused): // the command arrived before its cancellation
		class = session.Applied
	case o.ID >= firstVoidID && class == session.Applied:
		class = session.NotApplied
	}
	if s.isTracing {
		words := [...]string{session.Unknown: "unknown", session.Applied: "applied", session.Rejected: "rejected",
			session.NotApplied: "not applied"}
		s.tracef("the user is told of %c: %s", name, strings.TrimSpace(words[class]+" "+r.Code))
	}
	outdated := r.Code == string(session.Outdated)
	if class != session.Unknown || outdated {
		*f &^= awaitsOutcome
	}
	switch {
	case class == session.Rejected, r.Code == string(session.Window):
		s.fail("outcome", "command %c should have succeeded, but failed with %s", name, r.Code)
	case class == session.Applied && s.sender.executedAt[i] != r.Pos.Index:
		s.fail("outcome", "command %c was reported as applied, but entry %d is a different command", name, r.Pos.Index)
	case class == session.Applied && s.sender.dataLosses < s.followedHistory:
		s.fail("outcome", "command %c was reported as applied, based on a log that the client has abandoned", name)
	case class == session.Applied:
		*f |= applied
	case class != session.NotApplied:
	case *f&voided != 0 && !outdated:
		// A cancellation is itself a command, so it is valid only in its own history.
		if s.sender != nil && s.sender.executedAt[i] != 0 {
			s.fail("outcome", "command %c was reported as voided, but was applied", name)
		}
	case s.cluster.executedAt[i] != 0, *f&ranOnce != 0 && !outdated:
		s.fail("outcome", "command %c was reported as not applied, but was applied", name)
	default:
		*f |= notApplied
	}
}

// maxWaits is how often the client may need its retry timer although no packet is in flight.
const maxWaits = 3

// checkState checks the invariants after a move.
func (s *step) checkState() {
	for _, l := range s.outbox.Add {
		if i, ok := commandIndex(l.Command[0]); ok {
			s.commandFlags[i] |= stored
		}
	}
	switch {
	case s.idleRetries > maxWaits:
		s.fail("progress", "the client received all its responses, but never finished")
	case s.scope.stopsOnRollback && !s.resumed && s.client.Pos().Epoch > 1:
		s.fail("stop", "the client continued in a new epoch without Resume")
	case s.isIdle() && s.client.Idle():
		s.checkWhenIdle()
	}
	s.checkFeed()
}

func (s *step) checkWhenIdle() {
	pos, anchor := s.client.Shown()
	known := !s.scope.newDevice || s.cluster.executedAt[0] != 0
	unaware := !s.notifiedOfLoss && known && pos.Epoch == s.cluster.epoch && s.servers.hasAnchor(s.cluster, anchor)
	for i, f := range s.commandFlags {
		switch {
		case f&awaitsOutcome != 0:
			s.fail("progress", "the client dropped command %c without an outcome", commandLetter(i))
		case f&applied != 0 && s.cluster.executedAt[i] == 0 && unaware:
			s.fail("warning",
				"command %c was acknowledged and then lost, but the user was not told, and the next request will not reveal the loss",
				commandLetter(i))
		}
	}
}

// checkFeed verifies that a feed which the cluster grants now could resume after a client crash. Otherwise its reader
// would mistake the rejection for another rollback, and receive its events again.
func (s *step) checkFeed() {
	pos := s.client.FeedPos()
	saved := s.outbox.Pos
	if s.cluster.rollbacks == 0 || pos == saved || pos.Epoch != saved.Epoch {
		return
	}
	_, anchor := s.client.Shown()
	grant := &s.servers.sendRequest(s.cluster, request{kind: attach, pos: pos, anchor: anchor}).reply
	again := request{kind: attach, pos: saved, anchor: session.Anchor{Index: grant.Pos.Index, Check: grant.Check}}
	switch {
	case grant.Class != session.Applied:
	case !s.servers.hasAnchor(s.cluster, anchor):
		s.fail("anchor", "the cluster accepted a feed that refers to the lost entry %d", anchor.Index)
	case s.servers.sendRequest(s.cluster, again).reply.Class != session.Applied:
		s.fail("feed",
			"a feed can start at entry %d, but would be rejected after a crash, because the outbox refers to the lost entry %d",
			pos.Index, saved.Index)
	}
}
