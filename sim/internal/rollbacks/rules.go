package rollbacks

import (
	"slices"
	"strings"

	"parley/core/replica"
	"parley/core/session"
)

// past is what the rules must remember. It is part of the state, so the search never merges two pasts
// that differ for a rule.
type past struct {
	facts     [maxCommands]fact
	boundTo   session.Anchor // the client's, when Scope.bound was given
	follows   uint8          // origin.losses of the history to which the client has crossed in this life
	crossings uint8          // in this life
	stops     uint8          // with E_OTHER_HISTORY, in this life
	waits     uint8
	warned    bool // the user was told of a loss
	resumed   bool
}

// fact is a set of things that are true of a command.
type fact uint8

const (
	owed       fact = 1 << iota // it was given, and has no final outcome
	stored                      // the outbox has held it
	voided                      // the user has asked for a Void
	ranOnce                     // in some history
	applied                     // the user was told so
	notApplied                  // the user was told so
)

func (p *past) hash() hash {
	h := hash(0).add(p.boundTo.Index, p.boundTo.Check, bit(p.warned), bit(p.resumed))
	return h.text(
		string([]byte{byte(p.facts[0]), byte(p.facts[1]), byte(p.facts[2]), p.follows, p.crossings, p.stops, p.waits}),
	)
}

// forgetAtCrash releases the client from the commands that never reached its outbox.
func (p *past) forgetAtCrash() {
	p.follows = 0
	p.crossings = 0
	p.stops = 0
	for i, f := range p.facts {
		if f&stored == 0 {
			p.facts[i] &^= owed
		}
	}
}

// checkReply looks at what a server, as it was before, has done with a request.
func (s *step) checkReply(v *server, q *request, r *session.Reply) {
	foreign := (q.pos.Epoch != 0 && q.pos.Epoch != v.epoch) || !s.servers.has(v, q.anchor)
	recorded := r.Replayed || r.Code == string(session.Window) // such an answer changes nothing
	switch refused := r.Code == string(replica.WrongEpoch); {
	case foreign && !refused && !recorded:
		s.fail("anchor", "the cluster lacks entry %d of epoch %d, which the request shows, and does not say so",
			q.anchor.Index, q.pos.Epoch)
	case refused && !foreign && q.pos.Index <= v.pos().Index:
		s.fail("false-alarm", "the cluster refuses a request that shows nothing lost")
	}
	i, ok := commandIndex(q.what)
	if !ok || !executed(r) {
		return
	}
	switch s.facts[i] |= ranOnce; {
	case v.ran[i] != 0:
		s.fail("once", "%c runs twice, as entries %d and %d", q.what, v.ran[i], r.Pos.Index)
	case slices.Max(v.ran[i:]) != 0:
		s.fail("order", "%c runs after a command that was given later", q.what)
	case s.facts[i]&notApplied != 0 && v == s.cluster:
		s.fail("outcome", "%c runs, and the user was told that it never will", q.what)
	case q.what == s.scope.bound && !s.servers.has(v, s.boundTo):
		s.fail("bound", "%c was given after entry %d, and runs in a history that lacks it", q.what, s.boundTo.Index)
	}
}

// checkNote allows one crossing and one stop for each loss.
func (s *step) checkNote(n session.ClientNote) {
	switch n.Kind {
	case session.WentBack:
		s.say("the client reports a rollback")
		if s.cluster.rollbacks == 0 {
			s.fail("false-alarm", "the client reports a rollback, and there was none")
		}
	case session.Restored:
		s.say("the client crosses")
		s.follows = s.sender.losses
		s.crossings++
	case session.Halted:
		s.say("the client stops with %s", n.Code)
		s.stops += uint8(bit(n.Code == string(replica.WrongEpoch)))
		if !s.mayStop(n.Code) {
			s.fail("progress", "the client stops with %s, and should go on", n.Code)
		}
	default:
		return
	}
	s.warned = true
	if max(s.crossings, s.stops) > s.cluster.losses {
		s.fail("false-alarm", "the client leaves its history more often than the cluster has lost one")
	}
}

func (s *step) mayStop(code string) bool {
	if code == string(session.NoSession) {
		return s.scope.newDevice && s.sender.ran[0] == 0
	}
	return s.scope.stops && s.cluster.losses > 0
}

// checkOutcome looks at what the user is told of a command.
func (s *step) checkOutcome(o *session.Outcome) {
	if len(o.Command) == 0 || o.Command[0] == void {
		return
	}
	r := &o.Reply
	name := o.Command[0]
	i := o.Command[0] - 'a'
	class := r.Class
	f := &s.facts[i]
	switch {
	case *f&voided != 0 && r.Code == string(session.SeqReused): // the command came before its Void
		class = session.Applied
	case o.ID >= firstVoidID && class == session.Applied:
		class = session.NotApplied
	}
	if s.narrate {
		words := [...]string{session.Unknown: "unknown", session.Applied: "applied", session.Rejected: "rejected",
			session.NotApplied: "not applied"}
		s.say("the user is told of %c: %s", name, strings.TrimSpace(words[class]+" "+r.Code))
	}
	outdated := r.Code == string(session.Outdated)
	if class != session.Unknown || outdated {
		*f &^= owed
	}
	switch {
	case class == session.Rejected, r.Code == string(session.Window):
		s.fail("outcome", "%c ends with %s, although nothing is wrong with it", name, r.Code)
	case class == session.Applied && s.sender.ran[i] != r.Pos.Index:
		s.fail("outcome", "%c is reported as applied, and entry %d is something else", name, r.Pos.Index)
	case class == session.Applied && s.sender.losses < s.follows:
		s.fail("outcome", "%c is reported as applied by a history that the client has left", name)
	case class == session.Applied:
		*f |= applied
	case class != session.NotApplied:
	case *f&voided != 0 && !outdated: // a Void is a command, so it holds only as long as its history does
		if s.sender != nil && s.sender.ran[i] != 0 {
			s.fail("outcome", "%c is reported as voided, and it has run", name)
		}
	case s.cluster.ran[i] != 0, *f&ranOnce != 0 && !outdated:
		s.fail("outcome", "%c is reported as not applied, and it has run", name)
	default:
		*f |= notApplied
	}
}

// maxWaits is how often the client may need its timer although nothing is on its way.
const maxWaits = 3

// checkState looks at the state after a move.
func (s *step) checkState() {
	for _, l := range s.outbox.Add {
		if i, ok := commandIndex(l.Command[0]); ok {
			s.facts[i] |= stored
		}
	}
	switch {
	case s.waits > maxWaits:
		s.fail("progress", "the client gets all its answers, and never finishes")
	case s.scope.stops && !s.resumed && s.client.Pos().Epoch > 1:
		s.fail("stop", "the client goes on in a new epoch without Resume")
	case s.quiet() && s.client.Idle():
		s.checkAtRest()
	}
	s.checkFeed()
}

func (s *step) checkAtRest() {
	pos, anchor := s.client.Shown()
	known := !s.scope.newDevice || s.cluster.ran[0] != 0
	unaware := !s.warned && known && pos.Epoch == s.cluster.epoch && s.servers.has(s.cluster, anchor)
	for i, f := range s.facts {
		switch {
		case f&owed != 0:
			s.fail("progress", "the client has dropped %c without an outcome", letter(i))
		case f&applied != 0 && s.cluster.ran[i] == 0 && unaware:
			s.fail("warning",
				"%c was acknowledged and is lost; the user was not told, and the next request will not show it",
				letter(i))
		}
	}
}

// checkFeed demands that a feed which the cluster grants now could go on after a crash. Otherwise its reader would take
// the refusal for another rollback, and get its events again.
func (s *step) checkFeed() {
	pos := s.client.FeedPos()
	saved := s.outbox.Pos
	if s.cluster.rollbacks == 0 || pos == saved || pos.Epoch != saved.Epoch {
		return
	}
	_, anchor := s.client.Shown()
	grant := &s.servers.ask(s.cluster, request{what: attach, pos: pos, anchor: anchor}).reply
	again := request{what: attach, pos: saved, anchor: session.Anchor{Index: grant.Pos.Index, Check: grant.Check}}
	switch {
	case grant.Class != session.Applied:
	case !s.servers.has(s.cluster, anchor):
		s.fail("anchor", "the cluster grants a feed that shows the lost entry %d", anchor.Index)
	case s.servers.ask(s.cluster, again).reply.Class != session.Applied:
		s.fail("feed",
			"a feed can begin at entry %d, and is refused after a crash, because the outbox has the lost entry %d",
			pos.Index, saved.Index)
	}
}
