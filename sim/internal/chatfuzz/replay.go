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
	values  valuereuse.Pool
	orders  []Request
	queries []Request
}

func (c *fuzzer) remember(orders, queries []Request) {
	if !c.cluster.ReusesValues() {
		return
	}
	for _, o := range orders {
		// An enrolment carries its own secrets, so a replay could legitimately succeed. See proofFromEnrolment.
		if o.Proof != nil && o.Proof.Method == chat.ByNewFactor {
			continue
		}
		operated, _ := o.Query.(replica.Operate)
		_, post := o.Query.(replica.Post)
		if post || valuereuse.Repeatable(o.Command) || valuereuse.Repeatable(operated.Command) {
			c.history.values.Keep(o)
			c.history.orders = append(c.history.orders, o)
		}
	}
	c.history.queries = append(c.history.queries, queries...)
}

// replayOldCall commits the current round, and then a round with an old command and an old query.
func (c *fuzzer) replayOldCall() {
	m := &c.history
	if len(m.orders) == 0 {
		return
	}
	c.commit()
	o := valuereuse.Pick(m.orders, c.upTo)
	if _, common := o.Command.(chat.Send); common {
		o = valuereuse.Pick(m.orders, c.upTo)
	}
	c.order(c.varyOrder(o))
	if len(m.queries) > 0 {
		c.queries = append(c.queries, valuereuse.WithText(valuereuse.Pick(m.queries, c.upTo), fmt.Sprint("w", c.next())))
	}
	c.commit()
}

// varyOrder returns a variation of an old order. A first contact is replayed on a new device, with its old token, code
// and proof.
func (c *fuzzer) varyOrder(o Request) Request {
	o = valuereuse.WithText(o, c.text())
	if c.oneIn(3) {
		o = valuereuse.WithOldValue(&c.history.values, o, c.upTo)
	}
	switch info, d := chat.InfoOf(o.Command), c.device(c.somebody()); {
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
	p := c.proofFromEnrolment(valuereuse.Pick(c.sentProofs[name], c.upTo))
	id := c.newDeviceID()
	if c.oneIn(8) {
		name = c.somebody()
	}
	takers := slices.DeleteFunc(chat.Commands(), func(cmd chat.Command) bool {
		return !chat.InfoOf(cmd).Ways.Has(p.Method)
	})
	switch cmd := pick(c.fuzzer, append(takers, chat.Login{})...).(type) {
	case chat.Login, chat.SignIn:
		c.signInWith(name, p)
	case chat.Signup:
		c.run(Request{Device: id, Command: chat.Signup{Name: c.label(), Token: TokenOf(id)}, Proof: p})
	case chat.UseReset:
		code := chatmodel.HashOf(c.next())
		c.commitAsOperator(chat.CreateReset{Name: name, Hash: code, LifeNs: hour})
		c.run(Request{Device: id, Command: chat.UseReset{Name: name, Token: TokenOf(id)}, Invite: code, Proof: p})
	default:
		if d := c.device(name); d != nil {
			c.run(Request{Device: d.ID, Command: cmd, Proof: p})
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
		p = *proofs.Enrolment(c.next(), true, c.pos())
		p.Passkey = old.Passkey
	default:
		p.Method = chat.ByPasskey
	}
	return &p
}

// keepProofs records the credentials that were sent with commands, by account name, so that they can be replayed.
func (c *signInFuzzer) keepProofs(orders []Request) {
	for _, o := range orders {
		d := c.model.Device(o.Device)
		if c.sim.ReusesValues() && d != nil && o.Proof != nil && o.Proof.Method != chat.ByPassword {
			c.sentProofs[d.Account.Name] = append(c.sentProofs[d.Account.Name], o.Proof)
		}
	}
}
