package client

import (
	"slices"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/cluster"
	"parley/sim/internal/coverage"
	"parley/sim/plan"
)

// This file makes clients falsely claim to have events, messages, responses, a log position or a device.

// SendFalseClaim makes the client tell a server one lie, such as acknowledging events that don't exist or presenting a wrong
// token, to check that servers don't trust it.
func (c *Client) SendFalseClaim(r *plan.Roll) {
	c.Cluster.Mark(coverage.ClientAckedTooMuch, c.Name)
	switch place := r.UpTo(len(c.Cluster.Servers)); r.UpTo(5) {
	case 0, 1:
		c.ackNonexistentEvents(uint64(r.LogUpTo(1000)))
	case 2:
		in := replica.Attach{Sub: forgedSub, Device: c.dev.id, Token: c.dev.token}
		switch r.UpTo(3) {
		case 0:
			in.After = cluster.HugeNumber
		case 1:
			in.Pos = replica.Pos{Epoch: c.Cluster.Epoch(), Index: cluster.HugeNumber}
		default:
			in.Token[0]++
		}
		t := c.stream(place)
		in.Conn = t.id
		t.toServer(func() replica.Input { return in })
	case 3:
		c.overconfirms = true
	default:
		in := replica.Call{Device: c.dev.id, Token: c.dev.token, Query: replica.Whoami{}}
		if n := len(c.settled); n > 0 && r.UpTo(2) == 0 {
			last := &c.settled[n-1]
			in = replica.Call{Device: last.dev.id, Token: last.dev.token, DSeq: last.dseq, Command: last.cmd}
		}
		in.Token[0]++
		c.sendUnmanaged(place, in)
	}
}

// ackNonexistentEvents acknowledges events and messages that don't exist yet. A server can't detect a false acknowledgement
// of events that are still in flight to the client, so the client doesn't lie while there are any.
func (c *Client) ackNonexistentEvents(by uint64) {
	if c.feed.sub == 0 {
		return
	}
	t := c.feed.stream
	dev := chat.DeviceID(c.dev.id)
	in := replica.Ack{Conn: t.id, Sub: c.feed.lastAttach.Sub, N: c.cursor, Marks: slices.Clone(c.feed.marks), Now: true}
	t.toServer(func() replica.Input {
		if a, code := c.Cluster.Checks.Ledger.Chat.Attach(dev); code == chat.OK && a.Length == in.N && !t.server.Paused {
			in.N += by
			for i := range in.Marks {
				in.Marks[i].Seq += by
			}
		}
		return in
	})
}

// forgedSub is the ID of a subscription that must never be granted.
const forgedSub = secondFeedBaseID - 1
