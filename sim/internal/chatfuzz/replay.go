package chatfuzz

import (
	"fmt"
	"slices"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/proofs"
	"parley/sim/internal/valuereuse"
)

// callHistory holds the fuzzer's past calls. The fuzzer replays them, both immediately and much later: unchanged, as
// another user, or with a value from another call.

type callHistory struct {
	values   valuereuse.Pool
	commands []Request
	queries  []Request
}

func (c *fuzzer) recordCalls(requests, queries []Request) {
	if !c.cluster.ReusesValues() {
		return
	}
	for _, o := range requests {
		// Don't save a call that enrols a new 2FA method. It includes the method's secret, so replaying it could
		// legitimately succeed. See proofFromEnrolment.
		if o.Proof != nil && o.Proof.Method == chat.ByNewFactor {
			continue
		}
		operated, _ := o.Query.(replica.Operate)
		_, post := o.Query.(replica.Post)
		if post || valuereuse.Repeatable(o.Command) || valuereuse.Repeatable(operated.Command) {
			c.history.values.Remember(o)
			c.history.commands = append(c.history.commands, o)
		}
	}
	c.history.queries = append(c.history.queries, queries...)
}

// replayOldCall commits the current round, and then a round with an old command and an old query.
func (c *fuzzer) replayOldCall() {
	m := &c.history
	if len(m.commands) == 0 {
		return
	}
	c.commitRound()
	o := valuereuse.Pick(m.commands, c.randIntn)
	if _, common := o.Command.(chat.Send); common {
		o = valuereuse.Pick(m.commands, c.randIntn)
	}
	c.addCommand(c.mutateOldRequest(o))
	if len(m.queries) > 0 {
		c.pendingQueries = append(c.pendingQueries,
			valuereuse.WithText(valuereuse.Pick(m.queries, c.randIntn), fmt.Sprint("w", c.nextSerial())))
	}
	c.commitRound()
}

// mutateOldRequest returns a variation of an earlier request. A device's first command is replayed on a new device,
// with its old token, code and proof.
func (c *fuzzer) mutateOldRequest(o Request) Request {
	o = valuereuse.WithText(o, c.uniqueText())
	if c.oneIn(3) {
		o = valuereuse.WithOldValue(&c.history.values, o, c.randIntn)
	}
	switch info, d := chat.InfoOf(o.Command), c.pickDevice(c.anyUserName()); {
	case info.FirstContact:
		o.Device = c.newDeviceID()
		o.Token = info.Token
	case o.Command != nil && d != nil && c.oneIn(4):
		o.Device = d.ID
	}
	return o
}

// replayProof presents one of the user's earlier credentials, such as a 2FA code, again in any command that accepts it.
func (c *signInFuzzer) replayProof(name string) {
	if len(c.sentProofs[name]) == 0 {
		return
	}
	p := c.proofFromEnrolment(valuereuse.Pick(c.sentProofs[name], c.randIntn))
	id := c.newDeviceID()
	if c.oneIn(8) {
		name = c.anyUserName()
	}
	takers := slices.DeleteFunc(chat.Commands(), func(cmd chat.Command) bool {
		return !chat.InfoOf(cmd).Ways.Has(p.Method)
	})
	switch cmd := pick(c.fuzzer, append(takers, chat.Login{})...).(type) {
	case chat.Login, chat.SignIn:
		c.signInWith(name, p)
	case chat.Signup:
		c.commitRequests(Request{Device: id, Command: chat.Signup{Name: c.newDeviceLabel(), Token: TokenOf(id)}, Proof: p})
	case chat.UseReset:
		code := chatmodel.HashOf(c.nextSerial())
		c.commitAsOperator(chat.CreateReset{Name: name, Hash: code, LifeNs: hour})
		c.commitRequests(Request{Device: id, Command: chat.UseReset{Name: name, Token: TokenOf(id)}, Invite: code, Proof: p})
	default:
		if d := c.pickDevice(name); d != nil {
			c.commitRequests(Request{Device: d.ID, Command: cmd, Proof: p})
		}
	}
}

// proofFromEnrolment turns a 2FA enrolment into a proof that reuses one of its secrets: its code, its signature, a
// recovery code or its passkey. It returns other proofs unchanged.
func (c *signInFuzzer) proofFromEnrolment(old *proofs.Proof) *proofs.Proof {
	if old.Method != chat.ByNewFactor {
		return old
	}
	p := *old
	switch {
	case p.Recovery != "" && c.oneIn(4):
		p.Method = chat.ByRecoveryCode
		p.Recovery = p.Recovery[:len(p.Recovery)/chat.RecoveryCodes]
	case p.Seed != "":
		p.Method = chat.ByCode
	case c.oneIn(3):
		p = *proofs.Enrolment(c.nextSerial(), true, c.logPosition())
		p.Passkey = old.Passkey
	default:
		p.Method = chat.ByPasskey
	}
	return &p
}

// recordSentProofs records the credentials that were sent with commands, by account name, so that they can be replayed.
func (c *signInFuzzer) recordSentProofs(requests []Request) {
	for _, o := range requests {
		d := c.model.Device(o.Device)
		if c.sim.ReusesValues() && d != nil && o.Proof != nil && o.Proof.Method != chat.ByPassword {
			c.sentProofs[d.Account.Name] = append(c.sentProofs[d.Account.Name], o.Proof)
		}
	}
}
