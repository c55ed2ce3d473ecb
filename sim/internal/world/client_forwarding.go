package world

import (
	"slices"
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	"parley/sim/internal/tape"
	"parley/sim/internal/timing"
	"parley/sim/plan"
)

// A client that can't reach the leader asks a follower to forward its commands. The follower opens one upstream
// connection to the leader for each client connection, and relays the replies. If the upstream connection breaks, the
// follower can't know what became of the commands, and says so. This file simulates both sides, in place of
// realnet/client/forward.go and realnet/session_forward.go.

// leaderUnreachable keeps a client from reaching the current leader while its user sends messages with short timeouts.
// Connections are refused if the lowest bit of Arg is set, and otherwise hang.
const leaderUnreachable plan.FaultKind = "leader-unreachable"

const (
	commandForwarded plan.Mark = "follower relays the leader's reply to a command"
	forwardingFailed plan.Mark = "follower reports a forwarded command as unconfirmed"
	attemptRecalled  plan.Mark = "client recalls an attempt that never left"
)

// Forwarding returns the feature in which followers forward commands.
func Forwarding() Feature {
	aim := func(r *plan.Roll, p *plan.Plan, f *plan.Fault) {
		aimRandomClient(r, p, f)
		f.Arg = uint64(r.UpTo(2))
	}
	spec := plan.FaultSpec{Kind: leaderUnreachable, Aim: aim, ByHand: true, Mixed: true}
	return Feature{
		Name:   "forwarding",
		Faults: []FaultType{{spec, (*World).hideLeader}},
		Marks:  []plan.Mark{commandForwarded, forwardingFailed, attemptRecalled},
		// The cluster stays available, so these faults don't count against a lite plan's budget.
		Mix: func(p *plan.Plan, r *plan.Roll) {
			if p.Voters == 1 || r.UpTo(3) > 0 {
				return
			}
			for i := range uint64(3) {
				f := plan.Fault{ID: 1<<28 + 1<<22 + i, Kind: leaderUnreachable,
					At:  plan.Span(r.Between(time.Second, time.Duration(p.Chaos)*3/4)),
					For: plan.Span(r.Between(time.Second, 3*time.Second))}
				aim(r, p, &f)
				p.Faults = append(p.Faults, f)
			}
		},
	}
}

func (w *World) hideLeader(f plan.Fault) {
	c := w.clientOf(f)
	lead := w.leader()
	if lead == nil {
		return
	}
	place := int(lead.ID) - 1
	refuses := int(f.Arg & 1)
	c.cut[place]++
	c.refused[place] += refuses
	w.After(time.Duration(f.For), "relief", f.ID, func() {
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
func (w *World) cutsClients() bool { return !w.healed || w.isLeaderHidden }

// sendPastLeader is an incident in which the leader is unreachable for a client that does nothing but send.
func (n *incident) sendPastLeader() {
	w := n.w
	c := n.client
	f := plan.Fault{ID: n.r.Next() >> 8, Kind: leaderUnreachable, On: c.Name, Arg: n.variant, For: plan.Span(3 * time.Second)}
	w.announce("c%d cannot reach the leader", c.Number)
	w.Plan.Faults = []plan.Fault{f}
	w.Plan.Knobs.Outbox = plan.Span(n.r.Between(0, timing.Heartbeat))
	w.isLeaderHidden = true
	c.crash()
	c.finished = false
	w.hideLeader(f)
	c.restart()
	w.runUntil(time.Duration(f.For), func() bool { return c.finished })
	w.isLeaderHidden = false
	c.HangUp()
	if !w.runUntil(time.Minute, func() bool { return c.finished }) {
		w.fail("liveness", "a client is stuck although it can reach the leader again: %s", c.state())
	}
	w.Plan.Faults = nil
	w.Plan.Knobs.Outbox = 0
}

// silence returns how long this incarnation of the client waits for a server before it tries the next one. Short waits
// leave several attempts of a command open.
func (c *Client) silence() time.Duration {
	if !c.World.Plan.Expects(leaderUnreachable) {
		return timing.ClientSilence
	}
	return timing.ClientSilence >> c.Roll("silence", uint64(c.life)).UpTo(5)
}

// noteLeader remembers the leader that a redirect names, until a command succeeds without forwarding.
func (c *Client) noteLeader(r *replica.Reply, forwarded bool) {
	switch {
	case !c.World.Plan.Expects(leaderUnreachable):
	case r.Code == string(replica.NotLeader) && r.Leader != 0:
		c.forwardTo = r.Leader
	case !forwarded && r.Class == session.Applied && c.numbers[r.ID] != 0:
		c.forwardTo = 0
	}
}

// forwardedCall is a command that a follower may forward, or has forwarded.
type forwardedCall struct {
	call     replica.Call
	typed    passwords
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
		t.upstream = t.w.dial(t.client, int(f.leader)-1)
		t.upstream.downstream = t
	}
	f.upstream = t.upstream
	f.redirect = *r
	t.w.say(tape.Node(t.server.ID), "forwards command %d of c%d to n%d", f.call.DSeq, t.client.Number, f.leader)
	t.upstream.sendCall(f.call, f.typed, 0)
	return true
}

// relay passes the leader's reply on an upstream connection to the client.
func (t *stream) relay(r replica.Reply) {
	down := t.downstream
	t.toClient(func(*Client) {
		down.forwarded = slices.DeleteFunc(down.forwarded, func(f forwardedCall) bool { return f.call.ID == r.ID })
		t.w.Mark(commandForwarded, down.server.Name)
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
			t.w.Mark(forwardingFailed, down.server.Name)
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
	w := t.w
	lead := t.server
	follower := t.downstream.server.ID
	if t.isConnected && w.now >= lead.unreachableUntil && t.roll.UpTo(4) == 0 {
		lead.unreachableUntil = w.now + t.roll.Between(0, 2*timing.ClientSilence)
	}
	isServing := !w.cutsClients() || w.now >= lead.unreachableUntil
	if isServing && w.open(follower, lead.ID) && w.open(lead.ID, follower) {
		return false
	}
	keepalive := time.Duration(bit(t.isConnected)) * t.roll.Between(0, timing.ClientSilence)
	w.After(keepalive, "keepalive", uint64(follower), t.breakOff)
	return true
}
