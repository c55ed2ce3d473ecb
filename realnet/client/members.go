package client

import (
	"slices"
	"time"

	"parley/core/raft"
	"parley/core/session"
	"parley/core/watch"
	"parley/realnet/internal/socket"
	"parley/realnet/wire"
)

// This file tracks changes in the cluster's membership.
//
// Servers resend their hello whenever a member is added, removed or moved, and a client keeps one connection open to
// receive it. The client has a fixed number of server slots (of type place), one for each configured address.
// Additional members are spares, which take over the slot of a server that has become unusable.

// learnMembers adopts the member list in a server's hello, unless the client already has a newer one.
func (c *Client) learnMembers(l *clientLink, h *wire.ServerHello) {
	before := c.hello
	was := c.members
	newer := c.machine.Supersedes(h.GetEpoch(), before.GetEpoch())
	if before.GetEpoch() == 0 || h.GetEpoch() == before.GetEpoch() {
		newer = h.GetEpoch() > before.GetEpoch() || h.GetMembersIndex() >= before.GetMembersIndex()
	}
	if !newer || (c.cfg.FollowRestore && c.watcher.Outdated(h.GetEpoch())) {
		return
	}
	c.hello = h
	c.members = nil
	for _, m := range before.GetMembers() {
		if id := raft.ID(m.GetId()); addressIn(h, id) != m.GetAddress() {
			delete(c.nodes, id)
		}
	}
	c.unlearn(l.server)
	c.nodes[raft.ID(h.GetId())] = l.server
	for _, m := range h.GetMembers() {
		c.learnMember(raft.ID(m.GetId()), m.GetAddress())
		if m.GetAddress() != "" {
			c.members = append(c.members, m.GetAddress())
		}
	}
	for _, address := range slices.Concat(c.cfg.Servers, c.members) {
		socket.Prefetch(c.cfg.Network, address)
	}
	if before == nil || slices.Equal(was, c.members) {
		return
	}
	// A server may announce a new address on a connection to its old one.
	if own := addressIn(h, raft.ID(h.GetId())); !slices.Contains(was, own) {
		c.addSpare(own)
	}
	c.former = slices.DeleteFunc(append(c.former, was...), func(a string) bool { return slices.Contains(c.members, a) })
	c.spare = slices.DeleteFunc(c.spare, func(a string) bool { return slices.Contains(c.former, a) })
	for i, s := range c.servers {
		if s.link == nil && slices.Contains(c.former, s.address) {
			c.replace(i)
		}
	}
	if c.cfg.MembersChanged != nil {
		c.cfg.MembersChanged(slices.Clone(c.members))
	}
}

func addressIn(h *wire.ServerHello, node raft.ID) string {
	for _, m := range h.GetMembers() {
		if raft.ID(m.GetId()) == node {
			return m.GetAddress()
		}
	}
	return ""
}

// learnMember records a member of the cluster. A member that isn't in one of the client's fixed server slots becomes a
// spare, to be used when a slot's server fails.
func (c *Client) learnMember(node raft.ID, address string) {
	if i := c.placeOf(address); i >= 0 {
		c.nodes[node] = i
	}
	if _, ok := c.nodes[node]; !ok {
		c.addSpare(address)
	}
}

func (c *Client) addSpare(address string) {
	if address != "" && c.placeOf(address) < 0 && !slices.Contains(c.spare, address) {
		c.spare = append(c.spare, address)
	}
}

// replace gives one of the client's server slots to the next spare server, if there is one. The slot must have no
// open link.
func (c *Client) replace(place int) {
	if len(c.spare) == 0 {
		return
	}
	old := c.servers[place].address
	c.servers[place].address = c.spare[0]
	c.spare = c.spare[1:]
	c.unlearn(place)
	if slices.Contains(c.former, old) {
		delete(c.reach.failed, old)
	} else {
		c.addSpare(old)
	}
}

// spareFailed counts a failed spare server, and reports an outage once all spares have failed too. The session state
// machine can't do this, because it knows only the servers that have slots.
func (c *Client) spareFailed() {
	if c.untried == 1 {
		kept := slices.DeleteFunc(c.machine.Outbox(), func(line session.Line) bool { return line.Void })
		c.note(&session.ClientNote{Kind: session.NoMajority, Kept: len(kept)})
	}
	c.untried = max(c.untried-1, 0)
}

// redial reconnects an idle client that has lost its last connection.
func (c *Client) redial(now time.Duration) {
	if c.redialAt == 0 || now < c.redialAt {
		return
	}
	c.redialAt = 0
	if len(c.feeds) == 0 && c.machine.Idle() && !slices.ContainsFunc(c.servers, func(s place) bool {
		return s.link != nil
	}) {
		c.redials++
		c.useLink(c.machine.Server())
	} else if len(c.feeds) > 0 || !c.machine.Idle() {
		c.redialLater()
	}
}

// redialLater schedules redial with backoff, unless the client has a connection or has never had one.
func (c *Client) redialLater() {
	if c.hello != nil && !slices.ContainsFunc(c.servers, func(s place) bool { return s.link != nil }) {
		c.redialAt = c.owner.clock() + watch.BackOff(1+c.redials/len(c.servers))
	}
}
