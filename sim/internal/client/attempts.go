package client

import (
	"slices"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/sim/internal/describe"
)

// "Not applied" tells the user that it is safe to send a command again. A client may say so only if it knows that none
// of the command's attempts can take effect. This file tracks that knowledge, so that a wrong claim fails the run even
// if the attempt happened to be lost.

// openAttempt is an attempt of a command that the client can't rule out.
type openAttempt struct {
	id     uint64
	of     *pending
	stream *stream
	// isQueued is true if the attempt waits for a connection that will never be established.
	isQueued bool
}

// noteAttempt records an attempt that was passed to a stream.
func (c *Client) noteAttempt(s *session.ClientSend, t *stream) {
	if e := c.open[s.For]; e != nil && e.cmd != nil {
		c.attempts = append(c.attempts, openAttempt{id: s.ID, of: e, stream: t, isQueued: t.gap && !t.isConnected})
	}
}

// noteRejection rules out an attempt that a server has reported as not applied. If another command has the attempt's
// number, no attempt under that number can take effect.
func (c *Client) noteRejection(r *replica.Reply) {
	switch {
	case r.Code == string(session.SeqReused):
		c.ruleOut(func(a openAttempt) bool { return c.numbers[a.id] == c.numbers[r.ID] })
	case r.Class == session.NotApplied, r.Code == string(session.Window):
		c.ruleOut(func(a openAttempt) bool { return a.id == r.ID })
	}
}

// ruleOut removes the selected attempts, and returns their IDs.
func (c *Client) ruleOut(which func(openAttempt) bool) (ids []uint64) {
	for _, a := range c.attempts {
		if which(a) {
			ids = append(ids, a.id)
		}
	}
	c.attempts = slices.DeleteFunc(c.attempts, which)
	return ids
}

// recallOverdue drops the queued attempts of commands whose time is up, as the Go client does before each step.
func (c *Client) recallOverdue() {
	if !slices.ContainsFunc(c.attempts, func(a openAttempt) bool { return a.isQueued }) {
		return
	}
	now := c.clock.Local(c.Cluster.Now())
	overdue := c.machine.Overdue(now)
	if ids := c.ruleOut(func(a openAttempt) bool { return a.isQueued && slices.Contains(overdue, a.id) }); ids != nil {
		c.Cluster.Mark(AttemptRecalled, c.Name)
		c.machine.Step(now, session.Recalled{Attempts: ids}, &c.out)
	}
}

// checkOutcome fails the run if the client reports a command as not applied while one of its attempts is still open, or
// while a crash would make it send the command again. A command that the user withdrew, or that the client gave up on
// its own, is decided by its Void instead.
func (c *Client) checkOutcome(o *session.Outcome) {
	e := c.open[o.ID]
	open := c.ruleOut(func(a openAttempt) bool { return a.of == e })
	if e == nil || e.cmd == nil || o.Reply.Class != session.NotApplied || e.withdrawal != notWithdrawn {
		return
	}
	isLine := func(l session.Line) bool { return l.DSeq == o.DSeq && !l.Void && string(l.Command) == string(e.bytes) }
	hasOtherNumber := func(attempt uint64) bool { return c.numbers[attempt] != o.DSeq }
	switch {
	case c.wasVoided(o) && !slices.ContainsFunc(open, hasOtherNumber):
	case len(open) > 0:
		c.Cluster.Fail("client",
			"c%d reported command %d as not applied (%s), although no server had rejected %d of its attempts\nthe command is: %s",
			c.Number, o.DSeq, o.Reply.Code, len(open), describe.Command(e.cmd))
	case slices.ContainsFunc(c.box.Lines, isLine):
		c.Cluster.Fail("client",
			"c%d reported command %d as not applied (%s), although a crash would bring it back from the outbox\nthe command is: %s",
			c.Number, o.DSeq, o.Reply.Code, describe.Command(e.cmd))
	}
}

// wasVoided reports whether an outcome says that a command was voided, and the log has a Void under that number.
func (c *Client) wasVoided(o *session.Outcome) bool {
	was := c.Cluster.Checks.Ledger.Devices[c.dev.id].Decided(o.DSeq)
	return o.Reply.Code == string(session.Voided) && was != nil &&
		was.Fingerprint == chat.Fingerprint(chat.EncodeCommand(chat.Void{}))
}
