package world

import (
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	lin "parley/linearizability"
	"parley/linearizability/transcribe"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/check"
	"parley/sim/internal/coverage"
	"parley/sim/internal/describe"
	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// pending is one thing that the client asked its machine for.
type pending struct {
	op    *operation // in the history; nil: not recorded
	cmd   chat.Command
	dseq  uint64
	bytes []byte
	after func(r *replica.Reply, code string)
	told  raft.Index // reads: the latest entry of which anybody had heard when it was asked
	burns bool       // it is a Void for the number of another

	withdrawal withdrawal
}

// errand finds the command without an answer that has a number: in the outbox, where numbers are given.
func (c *Client) errand(dseq uint64, command []byte) *pending {
	i := slices.IndexFunc(c.ops, func(e *pending) bool { return e.dseq == dseq && string(e.bytes) == string(command) })
	if i < 0 {
		return nil
	}
	return c.ops[i]
}

// lineOf finds the command that a line of the outbox is for. What was never sent may get a later number than it
// had, and what is new has none. Two may say the same, two logins for example: then the later one has the later number.
func (c *Client) lineOf(l session.Line) *pending {
	if e := c.errand(l.DSeq, l.Command); e != nil {
		return e
	}
	var best *pending
	for _, e := range c.ops {
		if string(e.bytes) != string(l.Command) || e.dseq > l.DSeq {
			continue
		}
		if best == nil || e.dseq == 0 || (best.dseq != 0 && e.dseq > best.dseq) {
			best = e
		}
	}
	return best
}

func (c *Client) numbered(e *pending, dseq uint64) {
	e.dseq = dseq
	if e.op != nil {
		c.World.history.number(e.op, dseq)
	}
}

// renumbered gives a command the number of its answer. Where another that says the same stands under that number,
// lineOf took them for each other: one that goes ahead gets the number of one that was never sent.
func (c *Client) renumbered(e *pending, dseq uint64) {
	if twin := c.errand(dseq, e.bytes); twin != nil && twin != e {
		c.numbered(twin, e.dseq)
	}
	c.numbered(e, dseq)
}

// Submit gives a command to the machine, and records it as an operation.
func (c *Client) Submit(cmd chat.Command, ahead bool, after func(r *replica.Reply, code string)) {
	c.submitWithin(0, cmd, ahead, after)
}

// submitWithin does not wait for ever, if there is a limit.
func (c *Client) submitWithin(
	limit time.Duration, cmd chat.Command, ahead bool, after func(r *replica.Reply, code string),
) *pending {
	c.lastID++
	id := c.lastID
	secret := c.World.Plan.Password && check.NeedsSecret(cmd)
	c.World.tried()
	e := &pending{op: c.record(cmd), cmd: cmd, bytes: chat.EncodeCommand(cmd), after: after}
	c.open[id] = e
	c.ops = append(c.ops, e)
	c.take(session.Submit{ID: id, Command: e.bytes, First: check.IsLogin(cmd) && !ahead, Alone: check.NeedsSecret(cmd),
		Secret: secret, Ahead: ahead, Persist: true, Timeout: limit})
	return e
}

// ask gives a read to the machine.
func (c *Client) ask(q replica.Query, after func(r *replica.Reply, code string)) {
	c.lastID++
	id := c.lastID
	c.World.tried()
	c.queries[id] = q
	c.open[id] = &pending{op: c.called(transcribe.Query(q)), after: after, told: c.World.Checks.Told()}
	c.take(session.Ask{ID: id, Query: binary.BigEndian.AppendUint64(nil, id)})
}

// proc is a process of the history: each operation under way has its own.
func (c *Client) proc() uint64 {
	c.World.history.procs++
	return c.World.history.procs
}

func (c *Client) record(cmd chat.Command) *operation { return c.called(describe.Call(cmd)) }

// called enters a call into the history. It returns nil for one that a history has no word for.
func (c *Client) called(e lin.Event) *operation {
	if e.Op == "" {
		return nil
	}
	e.Dev = describe.Device(c.dev.id)
	return c.World.history.begin(c.proc(), e)
}

// done takes an Outcome of the machine: the end of an operation, or news of one given up for lost.
func (c *Client) done(o *session.Outcome) {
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
		c.World.Checks.ReadAnswered(c.Number, e.told, reply)
	}
	if e.op != nil {
		c.settle(e, o, reply)
	}
	if e.after != nil {
		c.Later(0, "next", func() { e.after(reply, code) })
	}
}

// repeated is the answer to a command that was answered in an earlier life, before the outbox knew.
func (c *Client) repeated(o *session.Outcome) {
	if was := c.World.Checks.Ledger.Devices[c.dev.id].Decided(o.DSeq); o.Reply.Code == string(session.Voided) &&
		was != nil &&
		was.Fingerprint != chat.Fingerprint(o.Command) {
		return
	}
	reply := c.reply(o)
	if reply == nil {
		c.World.fail("client", "c%d: an outcome for nothing asked: %s", c.Number, describe.Value(o))
		return
	}
	if o.Withdrawn {
		reply = decided(reply)
	}
	c.World.Checks.OutcomeHeard(c.dev.id, o.DSeq, reply)
}

func (c *Client) reply(o *session.Outcome) *replica.Reply {
	if len(o.Reply.Body) != 8 {
		return nil
	}
	return &c.replies[binary.BigEndian.Uint64(o.Reply.Body)]
}

func (c *Client) forget(e *pending) {
	c.ops = slices.DeleteFunc(c.ops, func(x *pending) bool { return x == e })
}

func (c *Client) settle(e *pending, o *session.Outcome, reply *replica.Reply) {
	h := &c.World.history
	if e.burns {
		c.burnt(e, o, reply)
		return
	}
	overtaken := false // by the Void of an earlier life
	if reply != nil && reply.Code == string(session.SeqReused) {
		reply = decided(reply)
		overtaken = !c.voids[o.Reply.ID]
	}
	switch {
	case o.Reply.Code == string(session.Voided), overtaken:
		h.never(e.op)
		c.World.Mark(coverage.NumberVoided, c.Name)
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
func (c *Client) heard(e *pending, reply *replica.Reply) {
	c.World.stats.Acknowledged++
	c.World.history.answer(e.op, reply)
	if e.cmd == nil {
		return
	}
	c.World.Checks.OutcomeHeard(c.dev.id, e.dseq, reply)
	if check.IsLogin(e.cmd) && reply.Code == "" {
		c.World.Checks.OwnerTold(c.dev.id, reply.Result.UID, "entrance")
	}
	c.settledNow(settledCall{dev: c.dev, dseq: e.dseq, cmd: e.cmd})
	if _, signup := e.cmd.(chat.Signup); signup && reply.Result.Recreated != 0 {
		c.World.Mark(coverage.NameReused, c.Name)
		c.World.MarkIf(c.Account != c.Number, coverage.NameSquatted, c.Name)
	}
	if reply.Code == "" {
		c.concluded(e.cmd)
	}
}

func (c *Client) note(n session.ClientNote) {
	if n.Kind == session.Restored {
		c.crossed()
	}
	if n.Kind == session.Halted {
		c.entering = false                          // a login that was under way when a crash came waits with the rest
		c.Later(time.Microsecond, "halted", c.next) // what was answered in the same step is heard first
	}
	if n.Kind != session.NeedsSecret || slices.Contains(c.retried, n.DSeq) {
		return
	}
	if !c.member && c.hasNoPassword() { // an import has made the account since the login began
		c.Later(guessAgain, "give up", c.giveUpLogin)
		return
	}
	c.retried = append(c.retried, n.DSeq)
	wait := time.Duration(0)
	if last := len(c.replies) - 1; last >= 0 && c.replies[last].Code == string(replica.Guesses) {
		wait = guessAgain
		c.World.lastHeldUp = c.World.now
	}
	c.Later(wait+c.stalled(), "retry", func() { c.retry(n.DSeq) })
}

// hasNoPassword says that no login to the client's present account can succeed.
func (c *Client) hasNoPassword() bool {
	m := c.World.Checks.Ledger.Model
	a := m.Named(AccountName(c.Account), chatmodel.Now)
	return a != nil && !m.HasCredential(a)
}

// giveUpLogin has a person begin anew, with their own account.
func (c *Client) giveUpLogin() {
	if !c.member && (c.Account != c.Number || c.hasNoPassword()) {
		if c.Account == c.Number { // enter may wait for an invite, and the open login would hold up all else
			c.newDevice()
		}
		c.entering = false
		c.Account = c.Number
		c.member = false
		c.relogin = false
		c.signup = false
		c.takeover = true
		c.enter()
	}
}

// retry takes up a number again, with the password it needs.
func (c *Client) retry(dseq uint64) {
	c.lastID++
	c.open[c.lastID] = &pending{}
	c.take(session.Retry{ID: c.lastID, DSeq: dseq})
}

// retrySecrets takes up what a fence held back and what cannot go without a password.
func (c *Client) retrySecrets() {
	for _, l := range c.machine.Outbox() {
		if l.Secret {
			c.retry(l.DSeq)
		}
	}
}

// People who do not wait. They give a command so long; if nobody can say what became of it, they take it up
// again, or have a Void take its number, which settles it either way.

// Hurry sends a message, with little patience.
func (c *Client) Hurry(r *plan.Roll, op plan.Op) {
	patience := time.Duration(r.LogUpTo(1500)) * time.Millisecond
	burn := r.UpTo(3) > 0
	var e *pending
	e = c.submitWithin(patience,
		chat.Send{To: AccountName(op.To), Body: fmt.Sprintf("m%d.%d.0", c.Number, op.ID)}, false,
		func(reply *replica.Reply, code string) {
			switch {
			case e.dseq == 0 || !slices.Contains(c.ops, e), // it is decided …
				c.machine.Stopped() != "": // … or waits, with all that is left, for a login
				c.Answered(reply, code)
			case burn:
				c.withdraw(e)
			default:
				c.retry(e.dseq)
			}
		})
}

// void asks for the number of a command.
func (c *Client) void(e *pending) {
	c.lastID++
	c.open[c.lastID] = &pending{burns: true,
		op: c.World.history.begin(c.proc(), lin.Event{Op: lin.OpVoid, Dev: describe.Device(c.dev.id), Dseq: e.dseq})}
	c.take(session.Void{ID: c.lastID, DSeq: e.dseq, Withdraw: true})
}

// burnt takes the answer to a Void. If nobody waited for the command any more, it is the answer to that, too.
func (c *Client) burnt(v *pending, o *session.Outcome, reply *replica.Reply) {
	h := &c.World.history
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
	i := slices.IndexFunc(c.ops, func(e *pending) bool { return e.dseq == o.DSeq })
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
		c.World.Mark(coverage.NumberVoided, c.Name)
	}
	c.Later(0, "next", c.next)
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

// What a client says beside its machine, on any server: commands once more that were answered long ago
// or are under way, and reads of whatever a server has. A correct machine does not do all of that; a
// network, a proxy or an old process may.

// settledCall is a command that was answered, for asking once more.
type settledCall struct {
	dev  identity
	dseq uint64
	cmd  chat.Command
}

// Where the ids of calls begin that the machine knows nothing of.
const (
	repeatsFrom = 1 << 63
	keepSettled = 200 // more than a window of numbers
)

// settledNow keeps a command for asking once more; of many, any older one goes.
func (c *Client) settledNow(s settledCall) {
	if len(c.settled) == keepSettled {
		c.settled = c.settled[:copy(c.settled, c.settled[1:])]
	}
	c.settled = append(c.settled, s)
}

// Repeat asks once more what was answered already, now or much later.
func (c *Client) Repeat(r *plan.Roll) {
	if len(c.settled) == 0 {
		return
	}
	want := c.settled[len(c.settled)-1]
	if r.UpTo(2) == 0 {
		want = c.settled[r.UpTo(len(c.settled))]
	}
	in := replica.Call{Device: want.dev.id, Token: want.dev.token, DSeq: want.dseq, Command: want.cmd,
		Secret: c.World.Plan.Password && check.NeedsSecret(want.cmd)}
	place := r.UpTo(len(c.World.Servers))
	wait := time.Duration(0)
	if r.UpTo(2) == 0 {
		wait = time.Duration(r.LogUpTo(20_000)) * time.Millisecond
	}
	c.World.After(wait, "repeat", uint64(c.Number), func() {
		if c.up {
			if wait > time.Second {
				c.World.Mark(coverage.RepeatedLate, c.Name)
			}
			c.World.say(tape.Client(c.Number), "repeats no. %d to n%d: %s",
				in.DSeq, place+1, describe.Command(want.cmd))
			c.aside(place, in)
		}
	})
}

// Double sends what lies in the outbox to other servers as well, the last first: numbers overtake each other.
func (c *Client) Double(r *plan.Roll) {
	for i := len(c.box.Lines) - 1; i >= 0; i-- {
		l := c.box.Lines[i]
		cmd, err := chat.DecodeCommand(l.Command)
		if _, send := cmd.(chat.Send); err != nil || !send {
			continue
		}
		in := replica.Call{Device: c.dev.id, Token: c.dev.token, DSeq: l.DSeq, Through: c.box.Through,
			Pos: replica.Pos{Epoch: c.box.Pos.Epoch}, Command: cmd}
		c.World.Mark(coverage.Doubled, c.Name)
		c.aside(r.UpTo(len(c.World.Servers)), in)
	}
}

// Peek reads whatever a server has, however old.
func (c *Client) Peek(r *plan.Roll) {
	in := replica.Call{Device: c.dev.id, Token: c.dev.token, Stale: true, Query: replica.Whoami{}}
	c.aside(r.UpTo(len(c.World.Servers)), in)
}

// AskAside sends a query to some server, as a stale read or not. Nobody waits for the answer, and the
// judge does not see it.
func (c *Client) AskAside(r *plan.Roll, q replica.Query) {
	c.aside(r.UpTo(len(c.World.Servers)),
		replica.Call{Device: c.dev.id, Token: c.dev.token, Stale: r.UpTo(2) == 0, Query: q})
}

// aside puts a call on a stream that the machine knows nothing of.
func (c *Client) aside(place int, in replica.Call) {
	c.repeats++
	t := c.stream(place)
	in.Conn = t.id
	in.ID = repeatsFrom + c.repeats
	in.Origin = "sim"
	c.World.stats.Repeats++
	t.toServer(func() replica.Input {
		if in.Secret {
			t.server.passwords[call{in.Conn, in.ID}] = c.typed(&in, nil)
		}
		in.Date = t.server.date()
		return replica.Calls{List: []replica.Call{in}}
	})
}

// asideAnswered counts the answer to such a call. The checker "answers" has seen to its truth.
func (c *Client) asideAnswered(r *replica.Reply) {
	c.World.stats.Replayed += bit(r.Replayed)
	c.World.MarkIf(r.Replayed, coverage.RepeatAnswered, c.Name)
	c.World.MarkIf(r.Identity != nil, coverage.StaleRead, c.Name)
}
