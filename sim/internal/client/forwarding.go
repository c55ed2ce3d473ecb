package client

import (
	"slices"
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	"parley/sim/internal/cluster"
	"parley/sim/internal/tape"
	"parley/sim/internal/timing"
	"parley/sim/plan"
)

// A client that can't reach the leader asks a follower to forward its commands. The follower opens one upstream
// connection to the leader for each client connection, and relays the replies. If the upstream connection breaks, the
// follower can't know what became of the commands, and says so. This file simulates both sides, in place of
// realnet/client/forward.go and realnet/session_forward.go.

// LeaderUnreachable keeps a client from reaching the current leader while its user sends messages with short timeouts.
// Connections are refused if the lowest bit of Arg is set, and otherwise hang.
const LeaderUnreachable plan.FaultKind = "leader-unreachable"

// Coverage points of forwarded commands.
const (
	CommandForwarded plan.Mark = "follower relays the leader's reply to a command"
	ForwardingFailed plan.Mark = "follower reports a forwarded command as unconfirmed"
	AttemptRecalled  plan.Mark = "client recalls an attempt that never left"
)

// CutClientFromLeader keeps a client from reaching the current leader, and makes its user send messages with short
// timeouts.
func (pool *Pool) CutClientFromLeader(f plan.Fault) {
	c := pool.ClientOf(f)
	lead := pool.Leader()
	if lead == nil {
		return
	}
	place := int(lead.ID) - 1
	refuses := int(f.Arg & 1)
	c.cut[place]++
	c.refused[place] += refuses
	pool.After(time.Duration(f.For), "relief", f.ID, func() {
		c.cut[place]--
		c.refused[place] -= refuses
		if !c.up || c.machine == nil {
			return
		}
		if t := c.streams[place]; t != nil && t.gap {
			t.breakOff()
		}
		c.take(session.ServerUp{Server: place}) // the client's background probe has succeeded
	})
	for i := range uint64(6) {
		c.insertedSteps = append(c.insertedSteps, func() {
			r := c.Roll("impatient", f.ID<<4+i)
			patience := r.Between(timing.Heartbeat, 2*timing.ClientSilence)
			for j := range uint64(1 + r.UpTo(2)) { // concurrent messages time out at about the same time
				c.sendWithTimeout(patience+r.Between(0, timing.Heartbeat), r, plan.Op{ID: f.ID<<6 + i<<1 + j, To: c.Account})
			}
		})
	}
}

// cutsClients reports whether faults on the connections of clients have an effect now.
func (pool *Pool) cutsClients() bool { return !pool.Healed() || pool.isLeaderHidden }

// silence returns how long this incarnation of the client waits for a server before it tries the next one. Short waits
// leave several attempts of a command open.
func (c *Client) silence() time.Duration {
	if !c.Cluster.Plan.IsSetUpFor(LeaderUnreachable) {
		return timing.ClientSilence
	}
	return timing.ClientSilence >> c.Roll("silence", uint64(c.life)).UpTo(5)
}

// noteLeader remembers the leader that a redirect names, until a command succeeds without forwarding.
func (c *Client) noteLeader(r *replica.Reply, forwarded bool) {
	switch {
	case !c.Cluster.Plan.IsSetUpFor(LeaderUnreachable):
	case r.Code == string(replica.NotLeader) && r.Leader != 0:
		c.forwardTo = r.Leader
	case !forwarded && r.Class == session.Applied && c.numbers[r.ID] != 0:
		c.forwardTo = 0
	}
}

// forwardedCall is a command that a follower may forward, or has forwarded.
type forwardedCall struct {
	call     replica.Call
	typed    cluster.Passwords
	leader   raft.ID // the only server that the client wants it forwarded to
	upstream *stream // nil until the follower's replica redirects the call
	redirect replica.Reply
}

// forward sends a command to the leader if r redirects the client there and the client asked for that. It reports
// whether the leader's reply replaces r.
func (t *stream) forward(r *replica.Reply) bool {
	i := slices.IndexFunc(t.forwarded, func(f forwardedCall) bool { return f.call.ID == r.ID })
	if i < 0 {
		return false
	}
	f := &t.forwarded[i]
	if r.Code != string(replica.NotLeader) || r.Leader != f.leader {
		t.forwarded = slices.Delete(t.forwarded, i, i+1)
		return false
	}
	if t.upstream != nil && t.upstream.server.ID != f.leader {
		t.upstream.breakOff()
	}
	if t.upstream == nil || t.upstream.broken {
		t.upstream = t.pool.dial(t.client, int(f.leader)-1)
		t.upstream.downstream = t
	}
	f.upstream = t.upstream
	f.redirect = *r
	t.pool.Say(tape.Node(t.server.ID), "forwards command %d of c%d to n%d", f.call.DSeq, t.client.Number, f.leader)
	t.upstream.sendCall(f.call, f.typed, 0)
	return true
}

// relay passes the leader's reply on an upstream connection to the client.
func (t *stream) relay(r replica.Reply) {
	down := t.downstream
	t.toClient(func(*Client) {
		down.forwarded = slices.DeleteFunc(down.forwarded, func(f forwardedCall) bool { return f.call.ID == r.ID })
		t.pool.Mark(CommandForwarded, down.server.Name)
		down.toClient(func(c *Client) { c.answered(down, r, true) })
	})
}

// failForwarded responds to the commands on an upstream connection that has broken. If the connection was never
// established, the commands have not left, and the original redirect is still true.
func (t *stream) failForwarded() {
	down := t.downstream
	isLost := func(f forwardedCall) bool { return f.upstream == t }
	for _, f := range down.forwarded {
		if !isLost(f) {
			continue
		}
		r := f.redirect
		if t.isConnected {
			t.pool.Mark(ForwardingFailed, down.server.Name)
			r = replica.Reply{ID: f.call.ID, Class: session.Unknown, Code: string(replica.Unavailable)}
		}
		down.toClient(func(c *Client) { c.answered(down, r, true) })
	}
	down.forwarded = slices.DeleteFunc(down.forwarded, isLost)
}

// isUpstreamDown reports whether an upstream connection loses what is sent now, because the link between its servers
// is cut or because the leader has stopped serving connections for a while. A new connection then fails immediately,
// and an established one when its keepalive expires.
func (t *stream) isUpstreamDown() bool {
	pool := t.pool
	lead := t.server
	follower := t.downstream.server.ID
	if t.isConnected && pool.Now() >= pool.endAt(lead).unreachableUntil && t.roll.UpTo(4) == 0 {
		pool.endAt(lead).unreachableUntil = pool.Now() + t.roll.Between(0, 2*timing.ClientSilence)
	}
	isServing := !pool.cutsClients() || pool.Now() >= pool.endAt(lead).unreachableUntil
	if isServing && pool.Open(follower, lead.ID) && pool.Open(lead.ID, follower) {
		return false
	}
	keepalive := time.Duration(cluster.Bit(t.isConnected)) * t.roll.Between(0, timing.ClientSilence)
	pool.After(keepalive, "keepalive", uint64(follower), t.breakOff)
	return true
}
