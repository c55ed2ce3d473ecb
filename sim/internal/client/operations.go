package client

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
	"parley/sim/internal/cluster"
	"parley/sim/internal/coverage"
	"parley/sim/internal/describe"
	"parley/sim/internal/record"
	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// pending is a command or read that the client has submitted to its session machine.
type pending struct {
	op    *record.Operation // its record in the history, or nil if it isn't recorded
	cmd   chat.Command
	query replica.Query
	dseq  uint64
	bytes []byte
	after func(r *replica.Reply, code string)
	// knownIndexAtStart is, for a read, the latest log index that any client had seen when the read started.
	knownIndexAtStart raft.Index
	// IsNoOpEntry is true for a Void, which cancels another command by taking its sequence number.
	isVoid bool

	withdrawal withdrawal
	call       *tape.Call // its entry in the outline, or nil if the run is not recorded
}

// findPending returns the unanswered command with this sequence number and encoding, or nil.
func (c *Client) findPending(dseq uint64, command []byte) *pending {
	i := slices.IndexFunc(c.ops, func(e *pending) bool { return e.dseq == dseq && string(e.bytes) == string(command) })
	if i < 0 {
		return nil
	}
	return c.ops[i]
}

// lineOf returns the pending command that matches an outbox line. A command that was never sent may have been given a
// later sequence number, and a new command has none yet. If two commands are identical, such as two sign-ins, the later
// one has the higher number.
func (c *Client) lineOf(l session.Line) *pending {
	if e := c.findPending(l.DSeq, l.Command); e != nil {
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
		c.Cluster.History.Number(e.op, dseq)
	}
}

// renumber gives a command the sequence number in its response. If an identical command has that number,
// lineOf confused the two and their numbers are swapped. This happens when a command jumps the queue and
// takes the number of one that was never sent.
func (c *Client) renumber(e *pending, dseq uint64) {
	if twin := c.findPending(dseq, e.bytes); twin != nil && twin != e {
		c.numbered(twin, e.dseq)
	}
	c.numbered(e, dseq)
}

// Submit passes a command to the session machine and records it in the history.
func (c *Client) Submit(cmd chat.Command, ahead bool, after func(r *replica.Reply, code string)) {
	c.submitWithin(0, cmd, ahead, after)
}

// submitWithin is like Submit, but gives up waiting after limit, unless limit is zero.
func (c *Client) submitWithin(
	limit time.Duration, cmd chat.Command, ahead bool, after func(r *replica.Reply, code string),
) *pending {
	c.lastID++
	id := c.lastID
	secret := c.Cluster.Plan.Password && check.NeedsSecret(cmd)
	c.Pool.countChaosRequest()
	e := &pending{op: c.record(cmd), cmd: cmd, bytes: chat.EncodeCommand(cmd), after: after}
	c.open[id] = e
	c.ops = append(c.ops, e)
	info := chat.InfoOf(cmd)
	c.take(session.Submit{ID: id, Command: e.bytes, First: check.IsLogin(cmd) && !ahead, Alone: check.NeedsSecret(cmd),
		Secret: secret, Again: info.ChecksPassword || info.FirstContact, Patient: id%2 == 0,
		Ahead: ahead, Persist: true, Timeout: limit})
	return e
}

// AskQuery passes a read to the session machine.
func (c *Client) AskQuery(q replica.Query, after func(r *replica.Reply, code string)) {
	c.lastID++
	id := c.lastID
	c.Pool.countChaosRequest()
	c.queries[id] = q
	c.open[id] = &pending{op: c.recordCall(transcribe.Query(q)), query: q, after: after,
		knownIndexAtStart: c.Cluster.Checks.ClientKnownIndex()}
	c.take(session.Ask{ID: id, Query: binary.BigEndian.AppendUint64(nil, id)})
}

func (c *Client) record(cmd chat.Command) *record.Operation { return c.recordCall(describe.Call(cmd)) }

// recordCall records a call in the history. It returns nil if the history has no operation for that kind of call.
func (c *Client) recordCall(e lin.Event) *record.Operation {
	if e.Op == "" {
		return nil
	}
	e.Dev = describe.Device(c.dev.id)
	return c.Cluster.History.Begin(c.Cluster.History.NewProcess(), e)
}

// done handles an Outcome from the session machine: either an operation has finished, or a result has arrived for one
// that had timed out.
func (c *Client) done(o *session.Outcome) {
	e := c.open[o.ID]
	delete(c.open, o.ID)
	if e == nil || e.op == nil {
		if old := c.findPending(o.DSeq, o.Command); old != nil && o.DSeq != 0 {
			e = old
		}
	}
	if e == nil {
		c.handleReplayedOutcome(o)
		return
	}
	if o.DSeq != 0 && e.cmd != nil {
		c.renumber(e, o.DSeq)
	}
	reply := c.reply(o)
	code := o.Reply.Code
	c.removePending(e)
	if e.cmd == nil && o.DSeq == 0 {
		c.Cluster.Checks.CheckReadIsFresh(c.Number, e.query, e.knownIndexAtStart, reply)
	}
	if e.op != nil {
		c.recordOutcome(e, o, reply)
	}
	if e.after != nil {
		c.Later(0, "next", func() { e.after(reply, code) })
	}
}

// handleReplayedOutcome handles the outcome of a command that an earlier incarnation completed but didn't remove from
// its outbox.
func (c *Client) handleReplayedOutcome(o *session.Outcome) {
	if o.Reply.Code == string(session.Window) { // from a restored outbox
		return
	}
	if was := c.Cluster.Checks.Ledger.Devices[c.dev.id].Decided(o.DSeq); o.Reply.Code == string(session.Voided) &&
		was != nil &&
		was.Fingerprint != chat.Fingerprint(o.Command) {
		return
	}
	reply := c.reply(o)
	if reply == nil {
		c.Cluster.Fail("client", "c%d received an outcome for a request that it never made: %s",
			c.Number, describe.Value(o))
		return
	}
	if o.Withdrawn {
		reply = originalReply(reply)
	}
	c.Cluster.Checks.OutcomeHeard(c.dev.id, o.DSeq, reply)
}

func (c *Client) reply(o *session.Outcome) *replica.Reply {
	if len(o.Reply.Body) != 8 {
		return nil
	}
	return &c.replies[binary.BigEndian.Uint64(o.Reply.Body)]
}

func (c *Client) removePending(e *pending) {
	c.ops = slices.DeleteFunc(c.ops, func(x *pending) bool { return x == e })
}

func (c *Client) recordOutcome(e *pending, o *session.Outcome, reply *replica.Reply) {
	h := &c.Cluster.History
	if e.isVoid {
		c.handleVoidOutcome(e, o, reply)
		return
	}
	// overtaken is set if a Void from before the client restarted took this command's sequence number.
	overtaken := false
	if reply != nil && reply.Code == string(session.SeqReused) {
		reply = originalReply(reply)
		overtaken = !c.voids[o.Reply.ID]
	}
	switch {
	case o.Reply.Code == string(session.Voided), overtaken:
		h.Never(e.op)
		c.Cluster.Mark(coverage.NumberVoided, c.Name)
	case o.Reply.Class == session.NotApplied:
		if e.op.IsUnknown() {
			h.Never(e.op)
		} else {
			h.Fail(e.op, o.Reply.Code)
		}
	case reply == nil || o.Reply.Class == session.Unknown:
		h.Unknown(e.op, o.Reply.Code)
		if o.Reply.Code != string(session.Window) { // after which the command leaves the outbox
			c.ops = append(c.ops, e)
		}
	default:
		c.recordFinalResponse(e, reply)
	}
}

// recordFinalResponse records a response that the log has decided, and updates the client's state from it.
func (c *Client) recordFinalResponse(e *pending, reply *replica.Reply) {
	c.Cluster.Stats.Acknowledged++
	c.Cluster.History.Answer(e.op, reply)
	if e.cmd == nil {
		return
	}
	c.Cluster.Checks.OutcomeHeard(c.dev.id, e.dseq, reply)
	if check.IsLogin(e.cmd) && reply.Code == "" {
		c.Cluster.Checks.CheckDeviceOwner(c.dev.id, reply.Result.UID, "entrance")
	}
	c.rememberSettled(settledCall{dev: c.dev, dseq: e.dseq, cmd: e.cmd})
	if _, signup := e.cmd.(chat.Signup); signup && reply.Result.Recreated != 0 {
		c.Cluster.Mark(coverage.NameReused, c.Name)
		c.Cluster.MarkIf(c.Account != c.Number, coverage.NameSquatted, c.Name)
	}
	if reply.Code == "" {
		c.handleSuccess(e.cmd)
	}
}

func (c *Client) note(n session.ClientNote) {
	if n.Kind == session.Restored {
		c.enteredNewEpoch()
	}
	if n.Kind == session.Halted {
		// A sign-in that was pending at a crash is halted with the other commands.
		c.entering = false
		c.Later(time.Microsecond, "halted", c.next) // process this step's responses first
	}
	if n.Kind != session.NeedsSecret || slices.Contains(c.retried, n.DSeq) {
		return
	}
	if !c.member && c.hasNoPassword() { // an import created the account after the sign-in began
		c.Later(guessRetryDelay, "give up", c.giveUpLogin)
		return
	}
	c.retried = append(c.retried, n.DSeq)
	wait := time.Duration(0)
	if last := len(c.replies) - 1; last >= 0 && c.replies[last].Code == string(replica.Guesses) {
		wait = guessRetryDelay
		c.Cluster.RecordClientDelay()
	}
	c.Later(wait+c.remainingStall(), "retry", func() { c.retry(n.DSeq) })
}

// hasNoPassword reports whether the client's current account has no credential, so that no sign-in can succeed.
func (c *Client) hasNoPassword() bool {
	m := c.Cluster.Checks.Ledger.Model
	a := m.AccountNamed(AccountName(c.Account), chatmodel.Now)
	return a != nil && !m.HasCredential(a)
}

// giveUpLogin abandons a sign-in, and starts again with the client's own account.
func (c *Client) giveUpLogin() {
	if !c.member && (c.Account != c.Number || c.hasNoPassword()) {
		// The next sign-in may have to wait for an invite, and the pending one would block other commands meanwhile.
		if c.Account == c.Number {
			c.newDevice()
		}
		c.entering = false
		c.Account = c.Number
		c.member = false
		c.needsRelogin = false
		c.signup = false
		c.takeover = true
		c.signInOrSignUp()
	}
}

// retry resumes the command with this sequence number, supplying its password if it needs one.
func (c *Client) retry(dseq uint64) {
	c.lastID++
	c.open[c.lastID] = &pending{}
	c.take(session.Retry{ID: c.lastID, DSeq: dseq})
}

// retrySecrets resumes the commands that need a password and were held back while the device was fenced.
func (c *Client) retrySecrets() {
	for _, l := range c.machine.Outbox() {
		if l.Secret {
			c.retry(l.DSeq)
		}
	}
}

// The following code simulates impatient users. They submit a command with a timeout. If its outcome is unknown, they
// either retry it or void its sequence number, and both decide the outcome.

// SendWithShortTimeout sends a message with a short timeout.
func (c *Client) SendWithShortTimeout(r *plan.Roll, op plan.Op) {
	c.sendWithTimeout(time.Duration(r.LogUpTo(1500))*time.Millisecond, r, op)
}

func (c *Client) sendWithTimeout(patience time.Duration, r *plan.Roll, op plan.Op) {
	burn := r.UpTo(3) > 0
	var e *pending
	e = c.submitWithin(patience,
		chat.Send{To: AccountName(op.To), Body: fmt.Sprintf("m%d.%d.0", c.Number, op.ID)}, false,
		func(reply *replica.Reply, code string) {
			switch {
			case e.dseq == 0 || !slices.Contains(c.ops, e), // the outcome is known
				c.machine.Stopped() != "": // all remaining commands are waiting for a sign-in
				c.Answered(reply, code)
			case burn:
				c.withdraw(e)
			default:
				c.retry(e.dseq)
			}
		})
}

// submitVoid submits a Void for a command's sequence number.
func (c *Client) submitVoid(e *pending) {
	c.lastID++
	c.open[c.lastID] = &pending{isVoid: true,
		op: c.Cluster.History.Begin(c.Cluster.History.NewProcess(), lin.Event{Op: lin.OpVoid, Dev: describe.Device(c.dev.id), Dseq: e.dseq})}
	c.take(session.Void{ID: c.lastID, DSeq: e.dseq, Withdraw: true})
}

// handleVoidOutcome handles the response to a Void. If the voided command is still unresolved, the response decides its
// outcome too.
func (c *Client) handleVoidOutcome(v *pending, o *session.Outcome, reply *replica.Reply) {
	h := &c.Cluster.History
	stood := o.Reply.Code == string(session.SeqReused)
	switch o.Reply.Class {
	case session.Applied, session.Rejected:
		h.Burnt(v.op, o.Reply.Code, o.Reply.Pos.Index)
	case session.Unknown:
		h.Unknown(v.op, o.Reply.Code)
		return
	default:
		h.Fail(v.op, o.Reply.Code)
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
		c.removePending(e)
		c.recordFinalResponse(e, originalReply(reply))
	default:
		h.Never(c.ops[i].op)
		c.removePending(c.ops[i])
		c.Cluster.Mark(coverage.NumberVoided, c.Name)
	}
	c.Later(0, "next", c.next)
}

// originalReply returns the result that the log decided for a sequence number. If a Void arrived too late, its response
// carries the original command's result.
func originalReply(reply *replica.Reply) *replica.Reply {
	if reply.Code != string(session.SeqReused) {
		return reply
	}
	d := reply.Decided()
	return &d
}

// The following code sends calls to arbitrary servers, bypassing the session machine: duplicates of old or pending
// commands, and stale reads. A correct client wouldn't send all of these, but a network, a proxy or an old process
// might.

// settledCall is a completed command, kept so that it can be sent again.
type settledCall struct {
	dev  identity
	dseq uint64
	cmd  chat.Command
}

// Calls that bypass the client's session state machine have IDs above repeatsFrom.
const (
	repeatsFrom     = 1 << 63
	maxSettledCalls = 200 // more than the server's window of sequence numbers
)

// rememberSettled stores a completed command for resending, and evicts the oldest if the list is full.
func (c *Client) rememberSettled(s settledCall) {
	if len(c.settled) == maxSettledCalls {
		c.settled = c.settled[:copy(c.settled, c.settled[1:])]
	}
	c.settled = append(c.settled, s)
}

// Repeat resends a completed command, either immediately or much later.
func (c *Client) Repeat(r *plan.Roll) {
	if len(c.settled) == 0 {
		return
	}
	want := c.settled[len(c.settled)-1]
	if r.UpTo(2) == 0 {
		want = c.settled[r.UpTo(len(c.settled))]
	}
	in := replica.Call{Device: want.dev.id, Token: want.dev.token, DSeq: want.dseq, Command: want.cmd,
		Secret: c.Cluster.Plan.Password && check.NeedsSecret(want.cmd)}
	place := r.UpTo(len(c.Cluster.Servers))
	wait := time.Duration(0)
	if r.UpTo(2) == 0 {
		wait = time.Duration(r.LogUpTo(20_000)) * time.Millisecond
	}
	c.Cluster.After(wait, "repeat", uint64(c.Number), func() {
		if c.up {
			if wait > time.Second {
				c.Cluster.Mark(coverage.RepeatedLate, c.Name)
			}
			c.Cluster.Say(tape.Client(c.Number), "repeats no. %d to n%d: %s",
				in.DSeq, place+1, describe.Command(want.cmd))
			c.sendUnmanaged(place, in)
		}
	})
}

// DuplicateOutbox sends the messages in the outbox to random servers as well. It starts with the last one, so that sequence
// numbers arrive out of order.
func (c *Client) DuplicateOutbox(r *plan.Roll) {
	for i := len(c.box.Lines) - 1; i >= 0; i-- {
		l := c.box.Lines[i]
		cmd, err := chat.DecodeCommand(l.Command)
		if _, send := cmd.(chat.Send); err != nil || !send {
			continue
		}
		in := replica.Call{Device: c.dev.id, Token: c.dev.token, DSeq: l.DSeq, Through: c.box.Through,
			Pos: replica.Pos{Epoch: c.box.Pos.Epoch}, Command: cmd}
		c.Cluster.Mark(coverage.CommandDuplicated, c.Name)
		c.sendUnmanaged(r.UpTo(len(c.Cluster.Servers)), in)
	}
}

// StaleRead makes a stale read on a random server.
func (c *Client) StaleRead(r *plan.Roll) {
	in := replica.Call{Device: c.dev.id, Token: c.dev.token, Stale: true, Query: replica.Whoami{}}
	c.sendUnmanaged(r.UpTo(len(c.Cluster.Servers)), in)
}

// QueryAsync sends a query, which may be a stale read, to a random server. Nothing waits for the response, and the
// linearizability checker doesn't see it.
func (c *Client) QueryAsync(r *plan.Roll, q replica.Query) {
	c.sendUnmanaged(r.UpTo(len(c.Cluster.Servers)),
		replica.Call{Device: c.dev.id, Token: c.dev.token, Stale: r.UpTo(2) == 0, Query: q})
}

// sendUnmanaged sends a call directly to the server with index place, bypassing the session machine.
func (c *Client) sendUnmanaged(place int, in replica.Call) {
	c.repeats++
	t := c.stream(place)
	in.Conn = t.id
	in.ID = repeatsFrom + c.repeats
	in.Origin = "sim"
	c.Cluster.Stats.Repeats++
	t.toServer(func() replica.Input {
		if in.Secret {
			t.server.SetPasswords(in.Conn, in.ID, c.typed(&in, nil))
		}
		in.Date = t.server.Date()
		return replica.Calls{List: []replica.Call{in}}
	})
}

// asideAnswered counts the response to a call from sendUnmanaged. The "answers" checker has already verified it.
func (c *Client) asideAnswered(r *replica.Reply) {
	c.Cluster.Stats.Replayed += cluster.Bit(r.Replayed)
	c.Cluster.MarkIf(r.Replayed, coverage.RepeatAnswered, c.Name)
	c.Cluster.MarkIf(r.Identity != nil, coverage.StaleRead, c.Name)
}
