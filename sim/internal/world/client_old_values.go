package world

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

// oldValues is a pseudo-fault. Once it is injected, users remember every value in their calls and reuse those values in
// later calls. See package valuereuse.
const oldValues plan.FaultKind = "old-values"

const (
	oldCommand plan.Mark = "old command given again"
	oldDevice  plan.Mark = "read on a device that was given up"
)

// sharedUserState is the state that all clients and operators share. It survives a restore.
type sharedUserState struct {
	focus                 chatfuzz.Focus
	focusCommands         int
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

// OldValues returns the feature that makes users reuse old values. Two plans in three have it.
func OldValues() Feature {
	spec := plan.FaultSpec{Kind: oldValues, Aim: nobody, ByHand: true, Mixed: true}
	return Feature{Name: "old values", Marks: []plan.Mark{oldCommand, oldDevice},
		Faults: []FaultType{{spec, func(w *World, _ plan.Fault) { w.userState.reusesValues = true }}},
		Mix: func(p *plan.Plan, r *plan.Roll) {
			if r.UpTo(3) > 0 {
				p.Faults = append(p.Faults, plan.Fault{ID: 1 << 26, Kind: oldValues})
			}
		}}
}

// ReusesValues reports whether users reuse old values.
func (w *World) ReusesValues() bool { return w.userState.reusesValues }

func (c *fuzzCluster) ReusesValues() bool { return c.w.ReusesValues() }

// reusesValues reports whether this client reuses old values. The liveness probe never does, because it must make
// progress.
func (c *Client) reusesValues() bool {
	return c.World.ReusesValues() && c.Number < c.World.Plan.Clients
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
func (w *World) AskServer(r *plan.Roll, cmd chat.Command) {
	if w.ReusesValues() {
		w.userState.remember(nil, cmd)
	}
	s := w.Servers[r.UpTo(len(w.Servers))]
	if wait := w.userState.operatorsStalledUntil - w.now; wait > 0 {
		w.After(wait, "late-operator", uint64(s.ID), func() { s.Operate(r, cmd) })
	} else {
		s.Operate(r, cmd)
	}
}

// maybeReuseOldCall occasionally repeats an old call instead of performing op, and reports whether it did.
func (c *Client) maybeReuseOldCall(op plan.Op) bool {
	p := &c.World.userState
	r := c.Roll("recall", op.ID)
	switch n := r.UpTo(24); {
	case !c.reusesValues():
	case n < 2 && len(p.commands) > 0:
		return c.resendOldCommand(r, fmt.Sprintf("m%d.%d.0", c.Number, op.ID))
	case n == 2 && len(p.queries) > 0:
		dev := c.drawDevice(c.dev.count + 1 - uint64(r.LogUpTo(int(c.dev.count))))
		c.World.MarkIf(dev != c.dev, oldDevice, c.Name)
		c.sendUnmanaged(r.UpTo(len(c.World.Servers)), replica.Call{Device: dev.id, Token: dev.token, Stale: r.UpTo(2) == 0,
			Query: valuereuse.WithText(valuereuse.Pick(p.queries, r.UpTo), fmt.Sprint("old", op.ID))})
		return true
	}
	return false
}

// resendOldCommand sends a remembered command again, preferring one from this client or an operator. It reports whether
// it sent one.
func (c *Client) resendOldCommand(r *plan.Roll, text string) bool {
	w := c.World
	p := &c.World.userState
	old := valuereuse.Pick(p.commands, r.UpTo)
	for tries := w.Plan.Clients; tries > 0 && old.by != nil && old.by != c; tries-- {
		old = valuereuse.Pick(p.commands, r.UpTo)
	}
	cmd := valuereuse.WithText(old.Command, text)
	if r.UpTo(3) == 0 {
		cmd = valuereuse.WithOldValue(&p.values, cmd, r.UpTo)
	}
	if chat.InfoOf(cmd).Level > w.model().Level() { // a real client knows the level from the server's hello
		return false
	}
	w.Mark(oldCommand, c.Name)
	if old.by == nil {
		w.AskServer(r, cmd)
	} else {
		c.Send(cmd)
	}
	return true
}

// maybeOldCode usually returns code, the code of an invite or a reset link. Occasionally it substitutes a secret that
// was used earlier in the run.
func (c *Client) maybeOldCode(code chat.InviteHash) chat.InviteHash {
	p := &c.World.userState
	p.draws++
	if r := c.Roll("old code", p.draws); c.reusesValues() && r.UpTo(5) == 0 {
		return valuereuse.WithOldValue(&p.values, struct{ Code chat.InviteHash }{code}, r.UpTo).Code
	}
	return code
}
