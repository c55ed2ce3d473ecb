package sim

import (
	"time"

	"parley/core/chat"
	"parley/core/session"
)

// ClientCrashWhen has a client die between two steps of its outbox or its feed.
const ClientCrashWhen FaultKind = "client-crash-when"

// ClientDie is Die for a client: the save of its outbox is there if Arg is AllThere, and else gone.
const ClientDie FaultKind = "client-die"

// The moments of a client.
const (
	OutboxWriting Mark = "outbox being written"
	OutboxUntold  Mark = "outbox written, not yet told"
	CommandSent   Mark = "command sent"
	AnswerUnsaved Mark = "answer heard, not yet in the outbox"
	GivenUp       Mark = "command given up"
	EventUnacked  Mark = "event stored, not yet acknowledged"
)

func clientMoments() []moment {
	return []moment{{OutboxWriting, 40}, {OutboxUntold, 40}, {CommandSent, 40}, {AnswerUnsaved, 40}, {GivenUp, 1}, {EventUnacked, 20}}
}

func clientFaults() []family {
	return []family{{kind: ClientCrashWhen, times: 4, longest: 300 * time.Millisecond, client: true,
		aim: func(r *roll, _ *Plan, f *Fault) {
			m := clientMoments()[r.upTo(len(clientMoments()))]
			f.On, f.When, f.Nth = ThatOne, m.mark, r.logUpTo(m.nth)
		},
		strike: func(w *world, f Fault) { w.killClient(w.clientOf(f), time.Duration(f.For)) },
	}, {kind: ClientDie, aim: aClient, byHand: true, strike: func(w *world, f Fault) {
		c := w.clientOf(f)
		if c.up && c.saving != nil && Remains(f.Arg) == AllThere {
			c.stored(*c.saving)
		}
		c.saving = nil
		w.killClient(c, time.Duration(f.For))
	}}}
}

// moments marks the moments of a step of the client's machine.
func (c *client) moments(out *session.ClientOutput) {
	w := c.w
	w.markIf(out.Save != nil, OutboxWriting, c.name)
	w.markIf(len(out.Sends) > 0 && out.Sends[0].DSeq != 0, CommandSent, c.name)
	for i := range out.Done {
		switch o := &out.Done[i]; {
		case o.DSeq == 0:
		case o.Reply.Code == string(session.Window):
			w.checks.fail(ofAnswers, "c%d has lost the answer to number %d: it was confirmed while its line was still in the outbox", c.n, o.DSeq)
		case o.Reply.Class == session.NotApplied:
			w.mark(GivenUp, c.name)
		case o.Reply.Class != session.Unknown:
			w.mark(AnswerUnsaved, c.name)
		}
	}
}

// quit sends messages and logs out without waiting for their answers. Half of the time the connections break while these are
// under way, so that it has to ask a closed device for them.
func (c *client) quit(r *roll, op Op) {
	c.w.mark(QuitEarly, c.name)
	c.sendSome(r, op)
	c.submit(chat.Logout{}, false, c.answeredOp)
	if r.upTo(2) == 0 {
		c.later(time.Duration(2+r.logUpTo(30))*time.Millisecond, "quit", c.hangUp)
	}
}
