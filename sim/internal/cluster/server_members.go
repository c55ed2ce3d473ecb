package cluster

import (
	"cmp"
	"encoding/binary"
	"fmt"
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
	NotJoined  = "it has not joined"
	WasRemoved = "it was removed"
)

// Members returns the servers in the committed configuration.
func (cl *Cluster) Members() []*Server {
	if !cl.Operators.active {
		return cl.Servers
	}
	return slices.DeleteFunc(slices.Clone(cl.Servers), func(s *Server) bool { return !s.Member() })
}

// Member reports whether the server has joined and is in the committed configuration.
func (s *Server) Member() bool { return s.cluster.Checks.Members().Has(s.ID) && s.Halted != NotJoined }

// Voting returns the voters in list.
func (cl *Cluster) Voting(list []*Server) []*Server {
	return slices.DeleteFunc(slices.Clone(list), func(s *Server) bool { return !cl.Checks.Members().Votes(s.ID) })
}

// adoptMembers adopts a committed configuration if it is newer than the one that the server knows.
func (s *Server) adoptMembers(c *raft.Members) {
	cl := s.cluster
	if c.Index <= s.knownMembers.Index {
		return
	}
	s.knownMembers = c
	if c.Removed(s.ID) {
		cl.After(0, "removed", uint64(s.ID), s.stopAfterRemoval)
		return
	}
	r := cl.Dice.Roll(shellPurpose, 1<<61|uint64(c.Index)<<8|uint64(s.ID))
	// Dial any new members, and redial lost links.
	s.Later(r.Between(0, time.Second), "dial", func() { cl.greet(s) })
}

func (s *Server) stopAfterRemoval() {
	s.cluster.Say(tape.Node(s.ID), "ends: %s", WasRemoved)
	s.Halted = WasRemoved
	s.Crash()
}

// canDial reports whether s has a way to reach o's current address.
func (s *Server) canDial(o *Server) bool {
	return s.hasAddressOf(o) || s.canDialThroughRelay(o) || (s.cluster.healed && s.peerNamedByOperator() == o)
}

// peerNamedByOperator returns the member that an operator names with parleyd serve --peer, or nil. The manual asks for
// that flag only if all other servers have moved.
func (s *Server) peerNamedByOperator() *Server {
	others := slices.DeleteFunc(s.cluster.HealthyMembers(), func(o *Server) bool { return o == s })
	if len(others) == 0 || slices.ContainsFunc(others, func(o *Server) bool { return !o.Moved && s.hasAddressOf(o) }) {
		return nil
	}
	return others[0]
}

func (s *Server) hasAddressOf(o *Server) bool {
	return s.Knows(o.ID).address == o.Self.Address ||
		(s.knownMembers.Has(o.ID) &&
			cmp.Or(s.knownMembers.Server(o.ID).Address, machineIdentity(int(o.ID)).Address) == o.Self.Address)
}

// canDialThroughRelay reports whether a third member can connect s to a server that has moved, as in
// realnet/peer_detour.go.
func (s *Server) canDialThroughRelay(o *Server) bool {
	return o.Moved && s.knownMembers.Has(o.ID) && slices.ContainsFunc(s.cluster.HealthyMembers(), func(relay *Server) bool {
		return relay.Up && s.hasAddressOf(relay) && relay.hasAddressOf(o)
	})
}

// admitted reports whether membership and addresses allow a link between two servers. If either has restarted or been
// removed, the two first exchange their addresses and configurations, provided that they can reach each other.
func (cl *Cluster) admitted(a, b *Server) bool {
	if !cl.Operators.active {
		return true
	}
	if !a.canDial(b) && !b.canDial(a) {
		return false
	}
	apart := func() bool { return a.knownMembers.Removed(b.ID) || b.knownMembers.Removed(a.ID) }
	ab := a.Knows(b.ID)
	ba := b.Knows(a.ID)
	needsHandshake := ab.linked != said{a.Life, b.Life} || apart()
	mayShakeHands := a.Up && !a.Paused && !b.Paused
	if needsHandshake && mayShakeHands && cl.Open(a.ID, b.ID) && cl.Open(b.ID, a.ID) {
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
	cl := s.cluster
	if r := m.Change; r != nil && r.Change.Kind != replica.Announce {
		// A late copy would start a membership change while the liveness phase is counting elections. Production uses
		// streams, which never deliver late copies.
		harmless := cl.Overrides.Monitor == nil && p.which != tape.Late && r.Change.Kind != replica.Lead
		return !cl.healed || cl.Operators.timed || harmless
	}
	// A server would reject the link to a peer at a feature level that it doesn't support.
	return m.Chunk == nil || cl.Checks.LevelAt(m.Chunk.Mark.Index) <= s.supportedLevel()
}

// machineIdentity returns the initial address and the key of machine n. The cluster assigns a spare's ID.
func machineIdentity(n int) raft.Server {
	s := raft.Server{Address: fmt.Sprintf("host%d:2056", n)}
	binary.BigEndian.PutUint64(s.Key[:], uint64(n))
	return s
}
