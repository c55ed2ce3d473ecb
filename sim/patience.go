package sim

import (
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	lin "parley/linearizability"
)

// People who do not wait. They give a command so long; if nobody can say what became of it, they take it up
// again, or have a Void take its number, which settles it either way.

// hurry sends a message, with little patience.
func (c *client) hurry(r *roll, op Op) {
	patience, burn := time.Duration(r.logUpTo(1500))*time.Millisecond, r.upTo(3) > 0
	var e *errand
	e = c.submitWithin(patience, chat.Send{To: name(op.To), Body: fmt.Sprintf("m%d.%d.0", c.n, op.ID)}, false,
		func(reply *replica.Reply, code string) {
			switch {
			case e.dseq == 0 || !slices.Contains(c.ops, e), // it is decided …
				c.machine.Stopped() != "": // … or waits, with all that is left, for a login
				c.answeredOp(reply, code)
			case burn:
				c.void(e)
			default:
				c.retry(e.dseq)
			}
		})
}

// void asks for the number of a command.
func (c *client) void(e *errand) {
	c.lastID++
	c.open[c.lastID] = &errand{burns: true, op: c.w.history.begin(c.proc(), lin.Event{Op: lin.OpVoid, Dev: device(c.dev.id), Dseq: e.dseq})}
	c.take(session.Void{ID: c.lastID, DSeq: e.dseq})
}

// burnt takes the answer to a Void. If nobody waited for the command any more, it is the answer to that, too.
func (c *client) burnt(v *errand, o *session.Outcome, reply *replica.Reply) {
	h := &c.w.history
	stood := o.Reply.Code == string(session.SeqReused)
	switch o.Reply.Class {
	case session.Applied, session.Rejected:
		h.burnt(v.op, o.Reply.Code, o.Reply.Pos.Index)
		if sent := h.void(c.dev.id, o.DSeq); sent != nil {
			sent.answered = true
		}
	case session.Unknown:
		h.unknown(v.op, o.Reply.Code)
		return
	default:
		h.fail(v.op, o.Reply.Code)
		if o.Reply.Code != string(session.NoSession) {
			return
		}
	}
	i := slices.IndexFunc(c.ops, func(e *errand) bool { return e.dseq == o.DSeq })
	switch {
	case i < 0:
		return
	case stood:
		e := c.ops[i]
		c.forget(e)
		c.heard(e, decided(reply))
	default:
		h.never(c.ops[i].op)
		c.forget(c.ops[i])
		c.w.mark(NumberVoided, c.name)
	}
	c.later(0, "next", c.next)
}

// decided is what the log made of a command: the answer to a Void that came too late for it brings the
// command's own.
func decided(reply *replica.Reply) *replica.Reply {
	if reply.Code != string(session.SeqReused) {
		return reply
	}
	d := reply.Decided()
	return &d
}
