package sim

import (
	"cmp"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
)

// What the shell of a replica does about members. It keeps the newest committed configuration that it knows, over all lives. The
// ends of a new link tell each other theirs, and their own address. Nobody links with a removed server, and one that learns of
// its removal ends for good.

// membership is a server's part in that.
type membership struct {
	self   raft.Server     // address and key
	moved  bool            // from its first address
	view   *raft.Members   // nil: it has not joined
	joined *replica.Change // what a spare joined with
}

// Why a server that is no member does not run.
const (
	notJoined  = "it has not joined"
	wasRemoved = "it was removed"
)

// members are the servers of the committed configuration.
func (w *world) members() []*server {
	if !w.operators.active {
		return w.servers
	}
	return slices.DeleteFunc(slices.Clone(w.servers), func(s *server) bool { return !s.member() })
}

func (s *server) member() bool { return s.w.checks.members().Has(s.id) && s.halted != notJoined }

// joining says that a newcomer waits for its first rows.
func (s *server) joining() bool { return s.joined != nil && s.status.Applied == 0 }

// voting are those of a list that vote.
func (w *world) voting(list []*server) []*server {
	return slices.DeleteFunc(slices.Clone(list), func(s *server) bool { return !w.checks.members().Votes(s.id) })
}

// learn takes a committed configuration, if it is news.
func (s *server) learn(c *raft.Members) {
	w := s.w
	if c.Index <= s.view.Index {
		return
	}
	if s.view = c; c.Removed(s.id) {
		w.after(0, "removed", uint64(s.id), s.retire)
		return
	}
	r := w.dice.roll(diceShell, 1<<61|uint64(c.Index)<<8|uint64(s.id))
	s.later(r.between(0, time.Second), "dial", func() { w.greet(s) }) // newcomers are dialled, and who has lost its link dials again
}

func (s *server) retire() {
	s.w.say(node(s.id), "ends: %s", wasRemoved)
	s.halted = wasRemoved
	s.crash()
}

// finds says that s knows where to dial another.
func (s *server) finds(o *server) bool {
	// When all heals, a server that has moved is told where its peers are, as by parleyd serve --peer.
	return s.moved && s.w.healed || s.knows(o.id).address == o.self.Address ||
		s.view.Has(o.id) && cmp.Or(s.view.Server(o.id).Address, machineNumber(int(o.id)).Address) == o.self.Address
}

// admitted says whether two servers have a link, as far as members, addresses and versions decide that.
func (w *world) admitted(a, b *server) bool {
	if !w.operators.active {
		return true
	}
	if !a.finds(b) && !b.finds(a) || a.older && b.view.Level > a.knowsLevel() || b.older && a.view.Level > b.knowsLevel() {
		return false
	}
	apart := func() bool { return a.view.Removed(b.id) || b.view.Removed(a.id) }
	ab, ba := a.knows(b.id), b.knows(a.id)
	if (ab.linked != said{a.life, b.life} || apart()) && a.up && !a.paused && !b.paused && w.open(a.id, b.id) && w.open(b.id, a.id) {
		ab.linked, ab.address = said{a.life, b.life}, b.self.Address
		ba.linked, ba.address = said{b.life, a.life}, a.self.Address
		a.learn(b.view)
		b.learn(a.view)
	}
	return !apart()
}

// takes says that a message gets as far as the replica.
func (s *server) takes(p *packet) bool {
	m, w := p.msg, s.w
	if r := m.Change; r != nil && r.Change.Kind != replica.Announce {
		// A late copy would begin a change while the second phase counts elections. Streams, which production has, carry none.
		return !w.healed || w.living == nil && p.which != late && r.Change.Kind != replica.Lead
	}
	if !w.operators.active || !s.older {
		return true
	}
	unknown := func(e raft.Entry) bool { return e.Kind == raft.Configuration } // it ends the link of an older version
	return (m.Raft == nil || !slices.ContainsFunc(m.Raft.Entries, unknown)) && (m.Entries == nil || !slices.ContainsFunc(m.Entries.List, unknown))
}

// beforeMembers is how many feature levels the last version is behind whose members were fixed.
const beforeMembers = chat.NewestLevel - chat.Members + 1

// keepFounders leaves the machines that a restored cluster begins with. Its members stay.
func (w *world) keepFounders() { w.servers, w.operators = w.servers[:w.plan.Voters], operators{} }
