package client

import (
	"errors"
	"slices"
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	"parley/realnet/trust"
)

// forwarding is the state of a client that was redirected. While the leader is silent or connections to it fail, the
// client asks followers to forward its commands (Call.forward_to), and tries the leader in the background. To
// core/session, such a follower is the leader.
type forwarding struct {
	// leader is the server that the last redirect named, or one that is not responding. It is reset to 0 when a server
	// applies a command that was not forwarded.
	leader  raft.ID
	address string // the leader's address as this client dials it

	// leaderProbe is the last background stream that was opened to test whether the leader is reachable again, or nil.
	leaderProbe *trunk
	nextProbeAt time.Duration
	// reachedAddress is the address at which leaderProbe has succeeded, until core/session has been told.
	reachedAddress string
}

const (
	leaderProbeInterval = 5 * time.Second
	leaderProbeTimeout  = 15 * time.Second // longer than any step of a connection may take
)

// forwardTo returns the ID of the leader to which followers should forward this client's commands, or 0 for no
// forwarding. A leader that has rejected this client, or that the client distrusts, is not bypassed, because the user
// needs to see that error.
func (c *Client) forwardTo() raft.ID {
	f := &c.forwarding
	if f.leaderProbe != nil && f.leaderProbe.hello != nil {
		f.reachedAddress = f.leaderProbe.key.Address
		delete(c.reach.failed, f.reachedAddress)
		f.leaderProbe = nil
	}
	switch err := c.reach.failed[f.address]; {
	case err == nil, errors.Is(err, ErrOlderEpoch):
		return 0
	case errors.As(err, new(*trust.TLSError)), errors.As(err, new(*LimitError)), errors.As(err, new(*VersionError)):
		return 0
	}
	return f.leader
}

// forwardVia returns the ID of the leader to which a command sent on link l should be forwarded, or 0. Unlike
// forwardTo, it also bypasses a server that has left a command unanswered, because a connection through a hung proxy
// stays open until its keepalive expires. If that server is not the leader, the follower responds with a redirect as
// usual.
func (c *Client) forwardVia(l *clientLink) raft.ID {
	f := &c.forwarding
	for i := range c.servers {
		s := &c.servers[i]
		if s.link == nil || s.link == l || !slices.ContainsFunc(s.link.sent, sentCall.isPendingCommand) {
			continue
		}
		if f.leader == 0 {
			f.leader = raft.ID(s.link.trunk.hello.GetId())
			f.address = s.address
		}
		if f.address == s.address && c.reach.failed[s.address] == nil {
			return f.leader
		}
	}
	return c.forwardTo()
}

func (s sentCall) isPendingCommand() bool { return s.dseq != 0 && !s.answered }

// redirectTarget returns the index of the server to try after a redirect, or -1 if the leader could not be dialled a
// moment ago. The next attempt then goes to another follower, in case this one can't forward either.
func (c *Client) redirectTarget(l *clientLink, node raft.ID, address string) int {
	if node != 0 {
		f := &c.forwarding
		f.leader = node
		f.address = address
		if i, ok := c.nodes[node]; ok && c.placeOf(address) < 0 && address == addressIn(c.hello, node) {
			f.address = c.servers[i].address
		}
		if c.forwardTo() != 0 && c.undialable == f.address && c.owner.clock() < c.owner.shunnedUntil[f.address] {
			return -1
		}
		c.reportReachedLeader()
	}
	return c.leader(l, node, address)
}

// reportReachedLeader ends the backoff for a leader that the probe has reached. Followers no longer forward to it, so
// commands would otherwise wait for the rest of that backoff.
func (c *Client) reportReachedLeader() {
	f := &c.forwarding
	if f.reachedAddress == "" {
		return
	}
	server := c.placeOf(f.reachedAddress)
	f.reachedAddress = ""
	if server >= 0 {
		c.step(session.ServerUp{Server: server})
	}
}

// commandAnswered stops forwarding through followers once the leader has applied a command directly. After a forwarded
// reply, it periodically tests whether the leader is reachable again.
func (c *Client) commandAnswered(r *replica.Reply, forwarded bool) {
	f := &c.forwarding
	switch {
	case !forwarded && r.Class == session.Applied && !r.Replayed:
		*f = forwarding{}
	case forwarded && c.forwardTo() != 0 && c.owner.clock() >= f.nextProbeAt:
		now := c.owner.clock()
		f.nextProbeAt = now + leaderProbeInterval
		f.leaderProbe = c.owner.trunk(c.pool, trunkKey{c.target(f.address), c.cfg.Agent}, helloOrigin(c.hello))
		f.leaderProbe.probing.probeUntil = now + leaderProbeTimeout
		f.leaderProbe.watch()
	}
}
