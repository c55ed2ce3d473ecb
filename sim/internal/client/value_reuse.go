package client

import (
	"fmt"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatfuzz"
	"parley/sim/internal/check"
	"parley/sim/internal/valuereuse"
	"parley/sim/plan"
)

// Coverage points of reused values.
const (
	CommandReused   plan.Mark = "old command given again"
	OldDeviceReused plan.Mark = "read on a device that was given up"
)

// sharedUserState is the state that all clients and operators share. It survives a restore.
type sharedUserState struct {
	focus                 chatfuzz.Focus
	operatorsStalledUntil time.Duration // operator commands are delayed until this time

	reusesValues bool
	values       valuereuse.Pool
	commands     []sentCommand
	queries      []replica.Query
	draws        uint64
}

type sentCommand struct {
	by *Client // the sender, or nil for an operator
	chat.Command
}

// ReusesValues reports whether users reuse old values.
func (pool *Pool) ReusesValues() bool { return pool.userState.reusesValues }

// reusesValues reports whether this client reuses old values. The liveness probe never does, because it must make
// progress.
func (c *Client) reusesValues() bool {
	return c.Pool.ReusesValues() && c.Number < c.Cluster.Plan.Clients
}

// remember stores a command for later reuse. It skips commands that open or close the client's own device, which only
// the script may send, and plain direct messages, which would outnumber everything else.
func (p *sharedUserState) remember(by *Client, cmd chat.Command) {
	send, isSend := cmd.(chat.Send)
	isDirect := isSend && !chat.IsRoom(send.To)
	plain := isDirect && send.Files == "" && send.ToUID == 0 && send.Placement == chat.InConversation
	if _, logout := cmd.(chat.Logout); valuereuse.Repeatable(cmd) && !check.NeedsSecret(cmd) && !logout && !plain {
		p.values.Remember(cmd)
		p.commands = append(p.commands, sentCommand{by, cmd})
	}
}

// AskServer sends an operator command to a random server. Only the checkers observe the response.
func (pool *Pool) AskServer(r *plan.Roll, cmd chat.Command) {
	if pool.ReusesValues() {
		pool.userState.remember(nil, cmd)
	}
	s := pool.Servers[r.UpTo(len(pool.Servers))]
	if wait := pool.userState.operatorsStalledUntil - pool.Now(); wait > 0 {
		pool.After(wait, "late-operator", uint64(s.ID), func() { s.Operate(r, cmd) })
	} else {
		s.Operate(r, cmd)
	}
}

// maybeReuseOldCall occasionally repeats an old call instead of performing op, and reports whether it did.
func (c *Client) maybeReuseOldCall(op plan.Op) bool {
	p := &c.Pool.userState
	r := c.Roll("recall", op.ID)
	switch n := r.UpTo(24); {
	case !c.reusesValues():
	case n < 2 && len(p.commands) > 0:
		return c.resendOldCommand(r, fmt.Sprintf("m%d.%d.0", c.Number, op.ID))
	case n == 2 && len(p.queries) > 0:
		dev := c.drawDevice(c.dev.count + 1 - uint64(r.LogUpTo(int(c.dev.count))))
		c.Cluster.MarkIf(dev != c.dev, OldDeviceReused, c.Name)
		c.sendUnmanaged(r.UpTo(len(c.Cluster.Servers)), replica.Call{Device: dev.id, Token: dev.token, Stale: r.UpTo(2) == 0,
			Query: valuereuse.WithText(valuereuse.Pick(p.queries, r.UpTo), fmt.Sprint("old", op.ID))})
		return true
	}
	return false
}

// resendOldCommand sends a remembered command again, preferring one from this client or an operator. It reports whether
// it sent one.
func (c *Client) resendOldCommand(r *plan.Roll, text string) bool {
	pool := c.Pool
	p := &c.Pool.userState
	old := valuereuse.Pick(p.commands, r.UpTo)
	for tries := pool.Plan.Clients; tries > 0 && old.by != nil && old.by != c; tries-- {
		old = valuereuse.Pick(p.commands, r.UpTo)
	}
	cmd := valuereuse.WithText(old.Command, text)
	if r.UpTo(3) == 0 {
		cmd = valuereuse.WithOldValue(&p.values, cmd, r.UpTo)
	}
	if chat.InfoOf(cmd).Level > pool.Model().Level() { // a real client knows the level from the server's hello
		return false
	}
	pool.Mark(CommandReused, c.Name)
	if old.by == nil {
		pool.AskServer(r, cmd)
	} else {
		c.Send(cmd)
	}
	return true
}

// maybeReuseCode usually returns code, the code of an invite or a reset link. Occasionally it substitutes a secret that
// was used earlier in the run.
func (c *Client) maybeReuseCode(code chat.InviteHash) chat.InviteHash {
	p := &c.Pool.userState
	p.draws++
	if r := c.Roll("old code", p.draws); c.reusesValues() && r.UpTo(5) == 0 {
		return valuereuse.WithOldValue(&p.values, struct{ Code chat.InviteHash }{code}, r.UpTo).Code
	}
	return code
}

// BeginReusingValues makes users remember the values in their calls from now on, and reuse them.
func (pool *Pool) BeginReusingValues() { pool.userState.reusesValues = true }

// SetFocus directs most later commands at one account, room or message.
func (pool *Pool) SetFocus(focus chatfuzz.Focus) { pool.userState.focus = focus }

// Focused randomly decides whether a command should target the run's focus of this kind. The focused message is in the
// focused room.
func (pool *Pool) Focused(on chatfuzz.Focus, r *plan.Roll) bool {
	return (pool.userState.focus == on || (on == chatfuzz.OneRoom && pool.userState.focus == chatfuzz.OneMessage)) && r.UpTo(5) > 0
}
