package chatfuzz

import (
	"fmt"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/proofs"
)

// returnAfterLeaving offboards an administrator who is not linked to SSO. Users then sign in through the provider: with
// the barred address, with another name, and with a reset link.
func (c *signInFuzzer) returnAfterLeaving(stays string) {
	name := fmt.Sprint("L", c.nextSerial())
	code := chatmodel.HashOf(c.nextSerial())
	c.commitAsOperator(chat.ImportAccount{Source: name, Name: name, Role: chat.AsMember})
	a := c.account(name)
	if a == nil {
		return
	}
	address := name + ".berg@" + proofs.Domain
	for _, cmd := range []chat.Command{
		chat.SetRole{Name: stays, Admin: true}, chat.SetRole{Name: name, Admin: true},
		chat.Warn{Topic: name, Text: "full"}, chat.Warn{Topic: name}, chat.SetRole{Name: name, Admin: c.oneIn(2)},
		chat.Offboard{Name: name, UID: a.UID, Refuse: pick(c.fuzzer, address, address, "a@b,"+address, "berg")},
	} {
		c.commitAsOperator(cmd)
	}
	c.commitRequests(c.unknownUserSignIn(name + ".berg"))
	c.commitRequests(c.unknownUserSignIn(name + ".other"))
	c.commitAsOperator(chat.Resume{Name: name})
	c.commitAsOperator(chat.CreateReset{Name: name, Hash: code, LifeNs: int64(time.Hour)})
	back := c.unknownUserSignIn(name + ".berg")
	back.Invite = code
	c.commitRequests(back)
}

// moveProvider switches the provider to its other issuer. The operator may run the move only after a user has already
// signed in there.
func (c *signInFuzzer) moveProvider(name string) {
	p := c.model.Provider()
	who := c.providerIdentity(name)
	if p.Issuer == "" {
		return
	}
	from := p.Issuer
	p.Issuer = "https://other.example"
	if from == p.Issuer {
		p.Issuer = "https://id.example"
	}
	p.Epoch, _ = c.sim.Position()
	if c.oneIn(3) {
		c.commitAsOperator(chat.SetProvider{Provider: p})
		c.commitRequests(c.signInRequest("", c.newDeviceID(), c.sim.Provider().Authorize(who, p.Issuer)))
	}
	c.commitAsOperator(chat.MoveProvider{Provider: p, From: pick(c.fuzzer, from, from, from, from, p.Issuer)})
	c.signInWith(name, c.validProof(name))
	c.queryAs(name, replica.Whoami{})
}
