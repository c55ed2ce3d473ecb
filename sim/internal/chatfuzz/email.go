package chatfuzz

import (
	"fmt"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/proofs"
)

// This file exercises the commands of docs/internals/rules/email.md. Once email is set up, the fuzzer's other commands
// also queue and cancel emails.

// MailRelay returns the configuration of the simulated relay.
func MailRelay() chat.MailRelay {
	return chat.MailRelay{Server: "relay.example.org:587", From: "chat@example.org",
		PublicURL: "https://chat.example.org", DelayNs: int64(time.Second)}
}

// MailLink returns a link whose code is determined by a number.
func MailLink(n uint64) chat.MailLink {
	hash := chatmodel.HashOf(n)
	hash[31] = '@'
	return chat.MailLink{Seed: chatmodel.HashOf(n), Hash: hash}
}

func (c *fuzzer) setMailRelay() {
	relay := MailRelay()
	relay.NoResets = c.oneIn(8)
	c.commitAsOperator(chat.SetMailRelay{Relay: pick(c, relay, relay, relay, relay, chat.MailRelay{}), Epoch: 1})
}

func (c *fuzzer) someAddress() string {
	return pick(c, "home", "home", "work", "work", "unknown", "two words") + "@example.org"
}

func (c *fuzzer) useEmail(name string) {
	a := c.account(name)
	if a == nil {
		return
	}
	c.setMailRelay()
	if !c.oneIn(5) {
		c.sendAs(name, chat.Prove{})
		c.commitRound()
	}
	link := MailLink(c.nextSerial())
	c.sendAs(name, chat.SetEmail{Address: c.someAddress(), Link: link})
	c.sendAs(pick(c, name, name, c.anyUserName()), chat.ConfirmEmail{Hash: link.Hash})
	c.sendTexts(c.anyUserName(), name, 1)
	code := c.requestReset(a)
	switch c.randIntn(6) {
	case 0:
		c.sendAs(pick(c, c.anyUserName(), c.administrator()), chat.RemoveEmail{Name: pick(c, "", name, c.anyName())})
	case 1:
		c.sendAs(name, chat.SetEmailNotify{On: c.oneIn(2)}, chat.Passwd{})
	case 2:
		c.commitAsOperator(chat.StopMail{Account: a.UID, Version: a.Email(chatmodel.Now).Version + uint64(c.randIntn(2))})
	case 3:
		c.queryAs(name, replica.ListMailFailures{})
		c.queryAs(c.administrator(), replica.ListMailFailures{})
		c.commitAsOperator(chat.ResumeMail{})
	}
	c.sendAdminCommand(name, chat.MailInvite{Address: c.someAddress(), Name: pick(c, "", c.anyAccount().Name),
		LifeNs: int64(time.Hour), Guest: c.oneIn(3), KeepOpen: c.oneIn(2), Link: MailLink(c.nextSerial())})
	c.queryAs(name, replica.ShowEmail{})
	c.commitRound()
	for range c.randIntn(3) {
		id := c.newDeviceID()
		c.addCommand(Request{Device: id,
			Command: chat.UseReset{Name: name, Token: TokenOf(id), Label: c.newDeviceLabel()}, Invite: code})
	}
	c.useInvitation(name)
}

func (c *fuzzer) requestReset(a *chatmodel.Account) chat.InviteHash {
	link := MailLink(c.nextSerial())
	c.commitAsOperator(chat.RequestReset{Account: a.UID, Address: a.Email(chatmodel.Now).Address, Link: link})
	return link.Hash
}

// resetByEmail tries an emailed link against 2FA and SSO.
func (c *signInFuzzer) resetByEmail(name string) {
	a := c.account(name)
	c.setMailRelay()
	link := MailLink(c.nextSerial())
	c.sendWithProof(name, chat.SetEmail{Address: c.someAddress(), Link: link}, chat.ByPassword)
	c.sendAs(name, chat.ConfirmEmail{Hash: link.Hash})
	c.queryAs(name, replica.ShowEmail{})
	c.commitRound()
	c.tryResetCode(name, c.requestReset(a))
	link = MailLink(c.nextSerial())
	c.commitAsOperator(chat.MailInvite{Address: c.someAddress(), LifeNs: int64(time.Hour), Link: link})
	o := c.signInRequest(name, c.newDeviceID(), c.unknownUserSignIn(c.anyName()).Proof)
	o.Invite = link.Hash
	c.commitRequests(o)
}

// signInByAddress creates two accounts, which may ask for the same address. Before and after each confirms its address,
// somebody signs in with that address instead of a name.
func (c *signInFuzzer) signInByAddress() {
	c.commitAsOperator(chat.SetMailRelay{Relay: MailRelay(), Epoch: 1})
	for _, set := range []chat.Set{{Name: "registration", Value: "open"}, {Name: "company-sign-in", Value: "optional"},
		{Name: "second-factor", Value: "optional"}} {
		c.commitAsOperator(set)
	}
	address := ""
	for range 2 {
		name := fmt.Sprint("e", c.nextSerial())
		id := c.newDeviceID()
		c.commitRequests(Request{Device: id, Command: chat.Signup{Name: name, Token: TokenOf(id)}, Proof: &proofs.Proof{}})
		if address == "" || c.oneIn(2) {
			address = name + "@example.org"
		}
		link := MailLink(c.nextSerial())
		c.sendWithProof(name, chat.SetEmail{Address: address, Link: link}, chat.ByPassword)
		c.signInWith(address, &proofs.Proof{})
		c.sendAs(name, chat.ConfirmEmail{Hash: link.Hash})
		c.commitRound()
		if c.oneIn(3) {
			c.commitAsOperator(chat.Suspend{Name: name})
		}
		c.sim.Interrupt([]Request{c.signInRequest(c.varyCase(address), c.newDeviceID(), &proofs.Proof{})}, nil)
		c.signInWith(address, &proofs.Proof{})
	}
}
