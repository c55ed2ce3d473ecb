package world

import (
	"cmp"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/tape"
)

// What the shell of a replica does about members. It keeps the newest committed configuration that it knows, over all
// lives. The ends of a new link tell each other theirs, and their own address. Nobody links with a removed server, and
// one that learns of its removal ends for good.

// Why a server that is no member does not run.
const (
	notJoined  = "it has not joined"
	wasRemoved = "it was removed"
)

// members are the servers of the committed configuration.
func (w *World) members() []*Server {
	if !w.operators.active {
		return w.Servers
	}
	return slices.DeleteFunc(slices.Clone(w.Servers), func(s *Server) bool { return !s.member() })
}

func (s *Server) member() bool { return s.w.Checks.Members().Has(s.ID) && s.Halted != notJoined }

// voting are those of a list that vote.
func (w *World) voting(list []*Server) []*Server {
	return slices.DeleteFunc(slices.Clone(list), func(s *Server) bool { return !w.Checks.Members().Votes(s.ID) })
}

// learn takes a committed configuration, if it is news.
func (s *Server) learn(c *raft.Members) {
	w := s.w
	if c.Index <= s.view.Index {
		return
	}
	s.view = c
	if c.Removed(s.ID) {
		w.After(0, "removed", uint64(s.ID), s.retire)
		return
	}
	r := w.dice.Roll(shellPurpose, 1<<61|uint64(c.Index)<<8|uint64(s.ID))
	// newcomers are dialled, and who has lost its link dials again
	s.later(r.Between(0, time.Second), "dial", func() { w.greet(s) })
}

func (s *Server) retire() {
	s.w.say(tape.Node(s.ID), "ends: %s", wasRemoved)
	s.Halted = wasRemoved
	s.crash()
}

// finds says that s knows where to dial another.
func (s *Server) finds(o *Server) bool {
	return s.hasAddressOf(o) || s.findsByDetour(o) || (s.w.healed && s.peerFlag() == o)
}

// peerFlag returns the member that an operator names with parleyd serve --peer, or nil. The manual asks for that flag
// only if all other servers have moved.
func (s *Server) peerFlag() *Server {
	others := slices.DeleteFunc(s.w.working(), func(o *Server) bool { return o == s })
	if len(others) == 0 || slices.ContainsFunc(others, func(o *Server) bool { return !o.Moved && s.hasAddressOf(o) }) {
		return nil
	}
	return others[0]
}

func (s *Server) hasAddressOf(o *Server) bool {
	return s.knows(o.ID).address == o.Self.Address ||
		(s.view.Has(o.ID) && cmp.Or(s.view.Server(o.ID).Address, machineNumber(int(o.ID)).Address) == o.Self.Address)
}

// findsByDetour reports whether a third member can connect s to a server that has moved, as in realnet/detour.go.
func (s *Server) findsByDetour(o *Server) bool {
	return o.Moved && s.view.Has(o.ID) && slices.ContainsFunc(s.w.working(), func(relay *Server) bool {
		return relay.Up && !relay.Older && s.hasAddressOf(relay) && relay.hasAddressOf(o)
	})
}

// admitted says whether two servers have a link, as far as members, addresses and versions decide that.
func (w *World) admitted(a, b *Server) bool {
	if !w.operators.active {
		return true
	}
	tooOldFor := func(s, o *Server) bool { return s.Older && o.view.Level > s.knowsLevel() }
	if (!a.finds(b) && !b.finds(a)) || tooOldFor(a, b) || tooOldFor(b, a) {
		return false
	}
	apart := func() bool { return a.view.Removed(b.ID) || b.view.Removed(a.ID) }
	ab := a.knows(b.ID)
	ba := b.knows(a.ID)
	needsHandshake := ab.linked != said{a.Life, b.Life} || apart()
	mayShakeHands := a.Up && !a.Paused && !b.Paused
	if needsHandshake && mayShakeHands && w.open(a.ID, b.ID) && w.open(b.ID, a.ID) {
		ab.linked = said{a.Life, b.Life}
		ab.address = b.Self.Address
		ba.linked = said{b.Life, a.Life}
		ba.address = a.Self.Address
		a.learn(b.view)
		b.learn(a.view)
	}
	return !apart()
}

// takes says that a message gets as far as the replica.
func (s *Server) takes(p *packet) bool {
	m := p.msg
	w := s.w
	if r := m.Change; r != nil && r.Change.Kind != replica.Announce {
		// A late copy would begin a change while the second phase counts elections. Streams, which
		// production has, carry none.
		harmless := w.living == nil && p.which != tape.Late && r.Change.Kind != replica.Lead
		return !w.healed || w.operators.timed || harmless
	}
	if m.Chunk != nil && w.Checks.LevelAt(m.Chunk.Mark.Index) > s.knowsLevel() {
		return false // a server with that level in force refuses the link
	}
	if !w.operators.active || !s.Older {
		return true
	}
	unknown := func(e raft.Entry) bool { return e.Kind == raft.Configuration } // it ends the link of an older version
	return (m.Raft == nil || !slices.ContainsFunc(m.Raft.Entries, unknown)) &&
		(m.Entries == nil || !slices.ContainsFunc(m.Entries.List, unknown))
}

// beforeMembers is how many feature levels the last version is behind whose members were fixed.
const beforeMembers = chat.NewestLevel - chat.Members + 1

// keepFounders leaves the machines that a restored cluster begins with. Its members stay.
func (w *World) keepFounders() {
	w.Servers = w.Servers[:w.Plan.Voters]
	w.operators = operators{}
}
