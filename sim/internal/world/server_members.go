package world

import (
	"cmp"
	"slices"
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/tape"
)

// This file simulates a server's handling of membership. Each server persists the newest committed configuration that
// it knows. The two ends of a new link exchange their configurations and addresses. Servers reject links with a removed
// server, which stops permanently once it learns of its removal.

// Values of Server.Halted for servers that are not members.
const (
	notJoined  = "it has not joined"
	wasRemoved = "it was removed"
)

// members returns the servers in the committed configuration.
func (w *World) members() []*Server {
	if !w.operators.active {
		return w.Servers
	}
	return slices.DeleteFunc(slices.Clone(w.Servers), func(s *Server) bool { return !s.member() })
}

func (s *Server) member() bool { return s.w.Checks.Members().Has(s.ID) && s.Halted != notJoined }

// voting returns the voters in list.
func (w *World) voting(list []*Server) []*Server {
	return slices.DeleteFunc(slices.Clone(list), func(s *Server) bool { return !w.Checks.Members().Votes(s.ID) })
}

// adoptMembers adopts a committed configuration if it is newer than the one that the server knows.
func (s *Server) adoptMembers(c *raft.Members) {
	w := s.w
	if c.Index <= s.knownMembers.Index {
		return
	}
	s.knownMembers = c
	if c.Removed(s.ID) {
		w.After(0, "removed", uint64(s.ID), s.retire)
		return
	}
	r := w.dice.Roll(shellPurpose, 1<<61|uint64(c.Index)<<8|uint64(s.ID))
	// Dial any new members, and redial lost links.
	s.later(r.Between(0, time.Second), "dial", func() { w.greet(s) })
}

func (s *Server) retire() {
	s.w.say(tape.Node(s.ID), "ends: %s", wasRemoved)
	s.Halted = wasRemoved
	s.crash()
}

// canDial reports whether s has a way to reach o's current address.
func (s *Server) canDial(o *Server) bool {
	return s.hasAddressOf(o) || s.canDialByDetour(o) || (s.w.healed && s.peerFlag() == o)
}

// peerFlag returns the member that an operator names with parleyd serve --peer, or nil. The manual asks for that flag
// only if all other servers have moved.
func (s *Server) peerFlag() *Server {
	others := slices.DeleteFunc(s.w.healthyMembers(), func(o *Server) bool { return o == s })
	if len(others) == 0 || slices.ContainsFunc(others, func(o *Server) bool { return !o.Moved && s.hasAddressOf(o) }) {
		return nil
	}
	return others[0]
}

func (s *Server) hasAddressOf(o *Server) bool {
	return s.knows(o.ID).address == o.Self.Address ||
		(s.knownMembers.Has(o.ID) &&
			cmp.Or(s.knownMembers.Server(o.ID).Address, machineIdentity(int(o.ID)).Address) == o.Self.Address)
}

// canDialByDetour reports whether a third member can connect s to a server that has moved, as in realnet/peer_detour.go.
func (s *Server) canDialByDetour(o *Server) bool {
	return o.Moved && s.knownMembers.Has(o.ID) && slices.ContainsFunc(s.w.healthyMembers(), func(relay *Server) bool {
		return relay.Up && s.hasAddressOf(relay) && relay.hasAddressOf(o)
	})
}

// admitted reports whether membership and addresses allow a link between two servers. It performs their
// handshake if one is due.
func (w *World) admitted(a, b *Server) bool {
	if !w.operators.active {
		return true
	}
	if !a.canDial(b) && !b.canDial(a) {
		return false
	}
	apart := func() bool { return a.knownMembers.Removed(b.ID) || b.knownMembers.Removed(a.ID) }
	ab := a.knows(b.ID)
	ba := b.knows(a.ID)
	needsHandshake := ab.linked != said{a.Life, b.Life} || apart()
	mayShakeHands := a.Up && !a.Paused && !b.Paused
	if needsHandshake && mayShakeHands && w.open(a.ID, b.ID) && w.open(b.ID, a.ID) {
		ab.linked = said{a.Life, b.Life}
		ab.address = b.Self.Address
		ba.linked = said{b.Life, a.Life}
		ba.address = a.Self.Address
		a.adoptMembers(b.knownMembers)
		b.adoptMembers(a.knownMembers)
	}
	return !apart()
}

// takes reports whether a packet is delivered to the replica.
func (s *Server) takes(p *packet) bool {
	m := p.msg
	w := s.w
	if r := m.Change; r != nil && r.Change.Kind != replica.Announce {
		// A late copy would start a membership change while the liveness phase is counting elections. Production uses
		// streams, which never deliver late copies.
		harmless := w.living == nil && p.which != tape.Late && r.Change.Kind != replica.Lead
		return !w.healed || w.operators.timed || harmless
	}
	// A server would reject the link to a peer at a feature level that it doesn't support.
	return m.Chunk == nil || w.Checks.LevelAt(m.Chunk.Mark.Index) <= s.supportedLevel()
}

// keepFounders drops the spare machines before a restore. The restored cluster's membership doesn't change.
func (w *World) keepFounders() {
	w.Servers = w.Servers[:w.Plan.Voters]
	w.operators = operators{}
}
