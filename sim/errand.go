package sim

import (
	"encoding/binary"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	lin "parley/linearizability"
	"parley/linearizability/transcribe"
)

// errand is one thing that the client asked its machine for.
type errand struct {
	op    *operation // in the history; nil: not recorded
	cmd   chat.Command
	dseq  uint64
	bytes []byte
	after func(r *replica.Reply, code string)
	told  raft.Index // reads: the latest entry of which anybody had heard when it was asked
	burns bool       // it is a Void for the number of another
}

// errand finds the command without an answer that has a number: in the outbox, where numbers are given.
func (c *client) errand(dseq uint64, command []byte) *errand {
	i := slices.IndexFunc(c.ops, func(e *errand) bool { return e.dseq == dseq && string(e.bytes) == string(command) })
	if i < 0 {
		return nil
	}
	return c.ops[i]
}

// lineOf finds the command that a line of the outbox is for. What was never sent may get a later number than it
// had, and what is new has none. Two may say the same, two logins for example: then the later one has the later number.
func (c *client) lineOf(l session.Line) *errand {
	if e := c.errand(l.DSeq, l.Command); e != nil {
		return e
	}
	var best *errand
	for _, e := range c.ops {
		if string(e.bytes) != string(l.Command) || e.dseq > l.DSeq {
			continue
		}
		if best == nil || e.dseq == 0 || best.dseq != 0 && e.dseq > best.dseq {
			best = e
		}
	}
	return best
}

func (c *client) numbered(e *errand, dseq uint64) {
	e.dseq = dseq
	if e.op != nil {
		c.w.history.number(e.op, dseq)
	}
}

// renumbered gives a command the number of its answer. Where another that says the same stands under that number, lineOf
// took them for each other: one that goes ahead gets the number of one that was never sent.
func (c *client) renumbered(e *errand, dseq uint64) {
	if twin := c.errand(dseq, e.bytes); twin != nil && twin != e {
		c.numbered(twin, e.dseq)
	}
	c.numbered(e, dseq)
}

// submit gives a command to the machine, and records it as an operation.
func (c *client) submit(cmd chat.Command, ahead bool, after func(r *replica.Reply, code string)) {
	c.submitWithin(0, cmd, ahead, after)
}

// submitWithin does not wait for ever, if there is a limit.
func (c *client) submitWithin(limit time.Duration, cmd chat.Command, ahead bool, after func(r *replica.Reply, code string)) *errand {
	c.lastID++
	id := c.lastID
	_, isLogin := cmd.(chat.Login)
	_, isSignup := cmd.(chat.Signup)
	secret := c.w.plan.Password && needsSecret(cmd)
	c.w.tried()
	e := &errand{op: c.record(cmd), cmd: cmd, bytes: chat.EncodeCommand(cmd), after: after}
	c.open[id] = e
	c.ops = append(c.ops, e)
	c.take(session.Submit{ID: id, Command: e.bytes, First: (isLogin || isSignup) && !ahead, Alone: needsSecret(cmd),
		Secret: secret, Ahead: ahead, Persist: true, Timeout: limit})
	return e
}

func needsSecret(cmd chat.Command) bool {
	switch cmd.(type) {
	case chat.Signup, chat.Login, chat.Passwd, chat.DeleteAccount, chat.ResetPassword:
		return true
	}
	return false
}

// ask gives a read to the machine.
func (c *client) ask(q replica.Query, after func(r *replica.Reply, code string)) {
	c.lastID++
	id := c.lastID
	c.w.tried()
	c.queries[id] = q
	c.open[id] = &errand{op: c.called(transcribe.Query(q)), after: after, told: c.w.checks.fresh.told}
	c.take(session.Ask{ID: id, Query: binary.BigEndian.AppendUint64(nil, id)})
}

// proc is a process of the history: each operation under way has its own.
func (c *client) proc() uint64 {
	c.w.history.procs++
	return c.w.history.procs
}

func (c *client) record(cmd chat.Command) *operation { return c.called(transcribe.Command(cmd)) }

// called enters a call into the history. It returns nil for one that a history has no word for.
func (c *client) called(e lin.Event) *operation {
	if e.Op == "" {
		return nil
	}
	e.Dev = device(c.dev.id)
	return c.w.history.begin(c.proc(), e)
}

// done takes an Outcome of the machine: the end of an errand, or news of one given up for lost.
func (c *client) done(o *session.Outcome) {
	e := c.open[o.ID]
	delete(c.open, o.ID)
	if e == nil || e.op == nil {
		if old := c.errand(o.DSeq, o.Command); old != nil && o.DSeq != 0 {
			e = old
		}
	}
	if e == nil {
		c.repeated(o)
		return
	}
	if o.DSeq != 0 && e.cmd != nil {
		c.renumbered(e, o.DSeq)
	}
	reply := c.reply(o)
	code := o.Reply.Code
	c.forget(e)
	if e.cmd == nil && o.DSeq == 0 {
		c.w.checks.read(c, e.told, reply)
	}
	if e.op != nil {
		c.settle(e, o, reply)
	}
	if e.after != nil {
		c.later(0, "next", func() { e.after(reply, code) })
	}
}

// repeated is the answer to a command that was answered in an earlier life, before the outbox knew.
func (c *client) repeated(o *session.Outcome) {
	if was := c.w.checks.ledger.devices[c.dev.id].decided(o.DSeq); o.Reply.Code == string(session.Voided) && was != nil &&
		was.fingerprint != chat.Fingerprint(o.Command) {
		return
	}
	reply := c.reply(o)
	if reply == nil {
		c.w.fail("client", "c%d: an outcome for nothing asked: %+v", c.n, *o)
		return
	}
	c.w.checks.answered(c.dev.id, o.DSeq, reply)
}

func (c *client) reply(o *session.Outcome) *replica.Reply {
	if len(o.Reply.Body) != 8 {
		return nil
	}
	return &c.replies[binary.BigEndian.Uint64(o.Reply.Body)]
}

func (c *client) forget(e *errand) {
	c.ops = slices.DeleteFunc(c.ops, func(x *errand) bool { return x == e })
}

func (c *client) settle(e *errand, o *session.Outcome, reply *replica.Reply) {
	h := &c.w.history
	if e.burns {
		c.burnt(e, o, reply)
		return
	}
	overtaken := false // by the Void of an earlier life
	if reply != nil && reply.Code == string(session.SeqReused) {
		reply, overtaken = decided(reply), !c.voids[o.Reply.ID]
	}
	switch {
	case o.Reply.Code == string(session.Voided), overtaken:
		h.never(e.op)
		c.w.mark(NumberVoided, c.name)
	case o.Reply.Class == session.NotApplied:
		if e.op.info {
			h.never(e.op)
		} else {
			h.fail(e.op, o.Reply.Code)
		}
	case reply == nil || o.Reply.Class == session.Unknown:
		h.unknown(e.op, o.Reply.Code)
		c.ops = append(c.ops, e)
	default:
		c.heard(e, reply)
	}
}

// heard takes an answer that the log has decided, and draws the conclusions.
func (c *client) heard(e *errand, reply *replica.Reply) {
	c.w.stats.Acknowledged++
	c.w.history.answer(e.op, reply)
	if e.cmd == nil {
		return
	}
	c.w.checks.answered(c.dev.id, e.dseq, reply)
	if enters(e.cmd) && reply.Code == "" {
		c.w.checks.owner(c.dev.id, reply.Result.UID, "entrance")
	}
	c.settledNow(settledCall{dev: c.dev, dseq: e.dseq, cmd: e.cmd})
	if _, signup := e.cmd.(chat.Signup); signup && reply.Result.Recreated != 0 {
		c.w.mark(NameReused, c.name)
		c.w.markIf(c.account != c.n, NameSquatted, c.name)
	}
	if reply.Code == "" {
		c.concluded(e.cmd)
	}
}

func (c *client) note(n session.ClientNote) {
	if n.Kind == session.Restored {
		c.crossed()
	}
	if n.Kind == session.Halted {
		c.entering = false                          // a login that was under way when a crash came waits with the rest
		c.later(time.Microsecond, "halted", c.next) // what was answered in the same step is heard first
	}
	if n.Kind != session.NeedsSecret || slices.Contains(c.retried, n.DSeq) {
		return
	}
	c.retried = append(c.retried, n.DSeq)
	c.later(0, "retry", func() { c.retry(n.DSeq) })
}

// retry takes up a number again, with the password it needs.
func (c *client) retry(dseq uint64) {
	c.lastID++
	c.open[c.lastID] = &errand{}
	c.take(session.Retry{ID: c.lastID, DSeq: dseq})
}

// retrySecrets takes up what a fence held back and what cannot go without a password.
func (c *client) retrySecrets() {
	for _, l := range c.machine.Outbox() {
		if l.Secret {
			c.retry(l.DSeq)
		}
	}
}
