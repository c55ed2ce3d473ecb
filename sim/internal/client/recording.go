package client

import (
	"encoding/binary"
	"fmt"
	"strings"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	"parley/sim/internal/coverage"
	"parley/sim/internal/describe"
	"parley/sim/internal/tape"
)

// This file describes a client for the tape, for coverage points and for failure reports.

// recordStep records the input and output of a client's session machine.
func (c *Client) recordStep(in session.ClientInput) {
	t := c.Cluster.Tape
	if t == nil {
		return
	}
	c.outlineStep(in)
	on := tape.Client(c.Number)
	switch in := in.(type) {
	case session.Submit:
		t.Tell(tape.Fact{Kind: tape.FactAsked, On: on, Text: describe.EncodedCommand(in.Command)})
	case session.Ask:
		t.Tell(tape.Fact{Kind: tape.FactAsked, On: on, Text: describe.Query(c.queries[in.ID])})
	case session.Answered:
		t.Tell(tape.Fact{Kind: tape.FactHeard, On: on, To: tape.Node(raft.ID(in.Server + 1)), N: in.Reply.Pos.Index,
			Text: describe.Reply(&c.replies[binary.BigEndian.Uint64(in.Reply.Body)])})
	case session.ServerDown:
		t.Tell(tape.Fact{Kind: tape.FactNote, On: on, Text: fmt.Sprintf("loses its connection to n%d", in.Server+1)})
	}
	for i := range c.out.Sends {
		s := &c.out.Sends[i]
		t.Tell(tape.Fact{Kind: tape.FactCall, On: on, To: tape.Node(raft.ID(s.Server + 1)), N: s.DSeq,
			Text: c.describeAttempt(s)})
	}
}

// recordDevice records a readable name for a client's device, because the history identifies only devices.
func (c *Client) recordDevice() {
	if t := c.Cluster.Tape; t != nil {
		name := fmt.Sprintf("c%d.%d", c.Number, c.dev.count)
		t.NameDevice(describe.Device(c.dev.id), name)
		t.Tell(tape.Fact{Kind: tape.FactNote, On: tape.Client(c.Number), Text: "switches to a new device, " + name})
	}
}

func (c *Client) recordPush(from *stream, p *replica.Push) {
	if t := c.Cluster.Tape; t != nil {
		t.Tell(tape.Fact{Kind: tape.FactHeard, On: tape.Client(c.Number), To: tape.Node(from.server.ID),
			N: p.Event.Index, Text: describe.Push(p)})
		c.Cluster.Outliner.Delivered(tape.Client(c.Number), tape.Node(from.server.ID), p)
	}
}

func (c *Client) describeAttempt(s *session.ClientSend) string {
	if s.Command == nil {
		return describe.Query(c.queries[binary.BigEndian.Uint64(s.Query)])
	}
	return describe.EncodedCommand(s.Command)
}

// moments records the coverage points for a step of the client's session machine.
func (c *Client) moments(out *session.ClientOutput) {
	cl := c.Cluster
	cl.MarkIf(out.Save != nil, coverage.OutboxWriting, c.Name)
	cl.MarkIf(len(out.Sends) > 0 && out.Sends[0].DSeq != 0, coverage.CommandSent, c.Name)
	for i := range out.Done {
		switch o := &out.Done[i]; {
		case o.DSeq == 0:
		case o.Reply.Code == string(session.Window) && o.DSeq >= c.forgottenBefore:
			cl.Fail("answers",
				"c%d lost the response to command %d, because it acknowledged the response while the command was still in its outbox",
				c.Number, o.DSeq)
		case o.Reply.Class == session.NotApplied:
			cl.Mark(coverage.GivenUp, c.Name)
		case o.Reply.Class != session.Unknown:
			cl.Mark(coverage.AnswerUnsaved, c.Name)
		}
	}
}

// State describes what a client is doing or waiting for, and its last response.
func (c *Client) State() string {
	text := fmt.Sprintf("c%d ", c.Number)
	switch {
	case !c.up:
		return text + "is down"
	case c.finished:
		return text + "has finished all its operations"
	case len(c.ops) > 0:
		text += "is waiting for the response to: " + describe.Command(c.ops[0].cmd)
	case c.uploading:
		return text + "is waiting for an upload"
	case c.asking && c.queries[c.lastID] != nil:
		text += "is waiting for the response to: " + describe.Query(c.queries[c.lastID])
	case !c.member:
		text += "cannot sign in"
	default:
		text += fmt.Sprintf("is at operation %d of %d", c.item, len(c.script))
	}
	if c.machine != nil && c.machine.Stopped() != "" {
		text += "; it has stopped for " + c.machine.Stopped()
	}
	if n := len(c.replies); n > 0 {
		r := &c.replies[n-1]
		text += "; its last response was " + strings.TrimSpace(describe.Reply(r)+" "+r.Why)
	}
	return text
}

// DescribeFeed says which server delivers the client's feed, and how far that server is.
func (c *Client) DescribeFeed() string {
	if c.feed.sub == 0 {
		return "no server has granted its feed"
	}
	s := c.feed.stream.server
	return fmt.Sprintf("its feed is on n%d, which has applied %d of %d entries", s.ID, s.Status.Applied, len(c.Cluster.Checks.Log))
}

// outlineStep records the progress of calls in one step of the session machine.
func (c *Client) outlineStep(in session.ClientInput) {
	o := c.Cluster.Outliner
	by := tape.Client(c.Number)
	switch in := in.(type) {
	case session.Submit:
		if e := c.open[in.ID]; e != nil {
			e.call = o.BeginCall(by, e.cmd, describe.EncodedCommand(in.Command))
		}
	case session.Ask:
		if e := c.open[in.ID]; e != nil {
			e.call = o.BeginCall(by, e.cmd, describe.Query(c.queries[in.ID]))
		}
	case session.Answered:
		o.ResponseArrived(by, c.dev.id, in)
	}
	for i := range c.out.Sends {
		s := &c.out.Sends[i]
		o.Attempt(c.outlinedCall(s.For, s.DSeq, s.Command), c.dev.id, s)
	}
	for _, done := range c.out.Done {
		if call := c.outlinedCall(done.ID, done.DSeq, done.Command); call != nil {
			o.EndCall(call, &done.Reply, c.reply(&done))
		}
	}
}

// outlinedCall finds a call by its request ID or, after a client crash, by its command and sequence number.
func (c *Client) outlinedCall(id, dseq uint64, command []byte) *tape.Call {
	if e := c.open[id]; e != nil && (e.call != nil || e.isVoid) {
		return e.call
	}
	if e := c.findPending(dseq, command); e != nil {
		return e.call
	}
	return nil
}

// DumpClients returns a human-readable description of all clients.
func (pool *Pool) DumpClients() string {
	var b strings.Builder
	for _, c := range pool.Clients {
		state := c.State()
		fmt.Fprintf(&b, "c%d: %s\n", c.Number, strings.TrimPrefix(state, string(c.Name)+" "))
		for _, l := range c.box.Lines {
			fmt.Fprintf(&b, "   outbox %d: %s\n", l.DSeq, describe.EncodedCommand(l.Command))
		}
		fmt.Fprintf(&b, "   feed at %d, attached %t, account u%d, device %s\n",
			c.cursor, c.feed.sub != 0, c.Account, describe.ShortDevice(c.dev.id))
	}
	return b.String()
}
