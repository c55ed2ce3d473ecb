package world

import (
	"fmt"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/check"
	"parley/sim/internal/crowd"
	"parley/sim/internal/recall"
	"parley/sim/plan"
)

// oldValues has people keep all that their calls have named, and show it again from then on: see package recall.
const oldValues plan.FaultKind = "old-values"

const (
	oldCommand plan.Mark = "old command given again"
	oldDevice  plan.Mark = "read on a device that was given up"
)

// people is what clients and operators have in common. It outlasts a restore.
type people struct {
	focus          crowd.Focus
	focusCommands  int
	operatorsStall time.Duration // until then

	recalls  bool
	values   recall.Memory
	commands []givenCommand
	queries  []replica.Query
	draws    uint64
}

type givenCommand struct {
	by *Client // nil: an operator
	chat.Command
}

// OldValues is the feature of people who show old values again. Two plans in three have it.
func OldValues() Feature {
	spec := plan.FaultSpec{Kind: oldValues, Aim: nobody, ByHand: true, Mixed: true}
	return Feature{Name: "old values", Marks: []plan.Mark{oldCommand, oldDevice},
		Faults: []FaultType{{spec, func(w *World, _ plan.Fault) { w.people.recalls = true }}},
		Mix: func(p *plan.Plan, r *plan.Roll) {
			if r.UpTo(3) > 0 {
				p.Faults = append(p.Faults, plan.Fault{ID: 1 << 26, Kind: oldValues})
			}
		}}
}

// Recalls says that people show old values again.
func (w *World) Recalls() bool { return w.people.recalls }

func (c *crowdCluster) Recalls() bool { return c.w.Recalls() }

// recalls leaves out the probe of the liveness phase, which has to get on.
func (c *Client) recalls() bool { return c.World.Recalls() && c.Number < c.World.Plan.Clients }

// keep leaves out what opens or closes the client's own device, which only its script may do, and plain direct
// messages, which would crowd out all else.
func (p *people) keep(by *Client, cmd chat.Command) {
	send, isSend := cmd.(chat.Send)
	isDirect := isSend && !chat.IsRoom(send.To)
	plain := isDirect && send.Files == "" && send.ToUID == 0 && send.Placement == chat.InConversation
	if _, logout := cmd.(chat.Logout); recall.Repeatable(cmd) && !check.NeedsSecret(cmd) && !logout && !plain {
		p.values.Keep(cmd)
		p.commands = append(p.commands, givenCommand{by, cmd})
	}
}

// AskServer gives an operator's command to some server. Only the checkers wait for the answer.
func (w *World) AskServer(r *plan.Roll, cmd chat.Command) {
	if w.Recalls() {
		w.people.keep(nil, cmd)
	}
	s := w.Servers[r.UpTo(len(w.Servers))]
	if wait := w.people.operatorsStall - w.now; wait > 0 {
		w.After(wait, "late-operator", uint64(s.ID), func() { s.Operate(r, cmd) })
	} else {
		s.Operate(r, cmd)
	}
}

// showsOldValues now and then makes an old call in the place of an operation, and says whether it has.
func (c *Client) showsOldValues(op plan.Op) bool {
	p := &c.World.people
	r := c.Roll("recall", op.ID)
	switch n := r.UpTo(24); {
	case !c.recalls():
	case n < 2 && len(p.commands) > 0:
		return c.giveAgain(r, fmt.Sprintf("m%d.%d.0", c.Number, op.ID))
	case n == 2 && len(p.queries) > 0 && len(c.World.Plan.Older) == 0:
		dev := c.drawDevice(c.dev.count + 1 - uint64(r.LogUpTo(int(c.dev.count))))
		c.World.MarkIf(dev != c.dev, oldDevice, c.Name)
		c.aside(r.UpTo(len(c.World.Servers)), replica.Call{Device: dev.id, Token: dev.token, Stale: r.UpTo(2) == 0,
			Query: recall.WithText(recall.Pick(p.queries, r.UpTo), fmt.Sprint("old", op.ID))})
		return true
	}
	return false
}

// giveAgain mostly takes a command of the client's own, or of an operator.
func (c *Client) giveAgain(r *plan.Roll, text string) bool {
	w := c.World
	p := &c.World.people
	old := recall.Pick(p.commands, r.UpTo)
	for tries := w.Plan.Clients; tries > 0 && old.by != nil && old.by != c; tries-- {
		old = recall.Pick(p.commands, r.UpTo)
	}
	cmd := recall.WithText(old.Command, text)
	if r.UpTo(3) == 0 {
		cmd = recall.WithOldValue(&p.values, cmd, r.UpTo)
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

// someCode is the code of an invite or a reset link, or now and then any secret that was ever made.
func (c *Client) someCode(code chat.InviteHash) chat.InviteHash {
	p := &c.World.people
	p.draws++
	if r := c.Roll("old code", p.draws); c.recalls() && r.UpTo(5) == 0 {
		return recall.WithOldValue(&p.values, struct{ Code chat.InviteHash }{code}, r.UpTo).Code
	}
	return code
}
