package cluster

import (
	"encoding/binary"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/check"
	"parley/sim/internal/coverage"
	"parley/sim/internal/timing"
	"parley/sim/plan"
)

// This file creates join tokens, and starts the machines that the cluster admits.

// NewJoinToken returns the change that creates a unique join token.
func (o *Operators) NewJoinToken(life time.Duration, insteadOf raft.ID, uses int) replica.Change {
	o.tokens++
	t := raft.Ticket{UntilMs: timing.WallClockStart + (o.now + life).Milliseconds(),
		InsteadOf: insteadOf, Uses: uint8(uses)}
	binary.LittleEndian.PutUint64(t.Hash[:], o.tokens)
	return replica.Change{Kind: replica.Invite, Ticket: t}
}

// NewMachine returns a join request from a new machine that presents the given token.
func (o *Operators) NewMachine(token replica.Change) replica.Change {
	o.machines++
	return replica.Change{Kind: replica.Join, Ticket: raft.Ticket{Hash: token.Ticket.Hash}, Level: chat.NewestLevel,
		Server: machineIdentity(o.Plan.Voters + o.machines)}
}

// Join retries a join request until it is accepted or rejected, and starts the machine if it is accepted.
func (o *Operators) Join(f plan.Fault, join replica.Change) *changeRequest {
	o.joins = append(o.joins, join)
	return o.RequestMembershipChange(f, join, func(c *raft.Members) { o.startJoinedServer(c, &join) })
}

func (o *Operators) startJoinedServer(c *raft.Members, join *replica.Change) {
	s := o.Server(check.KeyOwner(c, join.Server.Key))
	if s.Halted != NotJoined {
		return
	}
	s.Self = c.Server(s.ID)
	s.knownMembers = c
	s.Halted = ""
	s.Joined = join
	s.Self.ID = 0
	s.Self.InsteadOf = 0
	if join.Level < chat.NewestLevel && !o.healed {
		o.Upgrades.InstallOlder(s, chat.NewestLevel-join.Level)
	}
	o.After(0, "birth", uint64(s.ID), s.Start)
	o.Mark(coverage.NewcomerStarts, s.Name)
}

// startAdmittedServer is called when a configuration adds a server. It starts the machine even if its operator gave up,
// or saw a later retry rejected.
func (o *Operators) startAdmittedServer(c *raft.Members, id raft.ID) {
	key := c.Server(id).Key
	o.After(4*ChangeRetryInterval, "admitted", uint64(id), func() {
		if o.Server(id).Halted != NotJoined {
			return
		}
		if slices.ContainsFunc(o.requests, func(q *changeRequest) bool { return q.change.Server.Key == key }) {
			o.startAdmittedServer(c, id)
			return
		}
		for _, join := range slices.Backward(o.joins) {
			if join.Server.Key == key {
				o.startJoinedServer(c, &join)
				return
			}
		}
	})
}

// cancelJoinIfNoServerLeft reports whether an input would make a leader admit a server although the run has no spare
// left. If so, it cancels the operator's request.
func (o *Operators) cancelJoinIfNoServerLeft(s *Server, in replica.Input) bool {
	if !o.active || s.LeaderTerm() == 0 || int(s.InForce().Next) <= o.Plan.Voters+o.Plan.Spares ||
		o.timed {
		return false
	}
	c := check.WouldAdmit(&s.Server, in)
	if c == nil {
		return false
	}
	o.requests = slices.DeleteFunc(o.requests, func(q *changeRequest) bool {
		return q.change.Server.Key == c.Server.Key
	})
	return true
}
