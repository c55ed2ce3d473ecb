package chatfuzz

import (
	"cmp"
	"fmt"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/proofs"
)

// This file has the sign-in fuzzer's moves that involve the identity provider.

// providerIdentity returns the identity that the named account is linked to, or else the identity with the same name at
// the provider.
func (c *signInFuzzer) providerIdentity(name string) *proofs.Person {
	return c.sim.Provider().Person(cmp.Or(c.model.Subject(c.account(name)), name))
}

// someProvider returns a random provider configuration, usually with the same issuer and client ID.
func (c *signInFuzzer) someProvider() chat.SetProvider {
	p := pick(c.fuzzer, chat.Provider{Domains: []string{proofs.Domain}}, chat.Provider{Domains: []string{proofs.Domain}},
		chat.Provider{Groups: []string{proofs.Group}}, chat.Provider{Everybody: true}, chat.Provider{})
	p.Issuer = "https://id.example"
	p.ClientID = "crowd"
	p.RefreshSec = 1
	p.Epoch, _ = c.sim.Position()
	switch c.randIntn(8) {
	case 0:
		p.Issuer = "https://other.example"
	case 1:
		p.ClientID = "other"
	case 2:
		p = chat.Provider{}
	}
	return chat.SetProvider{Provider: p}
}

// setProvider changes the provider, and then has an unknown user try the new admission rules.
func (c *signInFuzzer) setProvider() {
	c.commitAsOperator(c.someProvider())
	c.commitRequests(c.unknownUserSignIn("stranger"))
}

// linkToSSO links an account to SSO, and then tries its previous authentication method.
func (c *signInFuzzer) linkToSSO(name string) {
	old := c.validProof(name)
	c.providerIdentity(name).NoRefreshToken = c.oneIn(3)
	c.sendWithProof(name, chat.LinkProvider{}, chat.ByProvider)
	c.signInWith(name, old)
	if c.model.Provider().Issuer == "" {
		c.setProvider()
	} else if c.providerIdentity(name).NoRefreshToken {
		c.sim.AdvanceTime(25 * time.Hour)
		c.sim.SettleSignIns()
	}
}

// unknownUserSignIn returns an SSO sign-in for an identity that the cluster doesn't know, and that may be outside the
// company.
func (c *signInFuzzer) unknownUserSignIn(name string) Request {
	who := c.sim.Provider().Person(fmt.Sprint("n", c.nextSerial()))
	who.Name = name
	who.IsOutsideCompany = c.oneIn(3)
	who.Unverified = c.oneIn(4)
	return c.signInRequest(pick(c.fuzzer, name, ""), c.newDeviceID(),
		c.sim.Provider().Authorize(who, c.model.Provider().Issuer))
}

// signUpWithSSO requests a new account, with or without an invite. The name may be taken.
func (c *signInFuzzer) signUpWithSSO(name string) {
	o := c.unknownUserSignIn(name)
	if (c.account(name) == nil && !c.oneIn(4)) || c.oneIn(3) {
		if c.account(name) != nil {
			name = fmt.Sprint("n", c.nextSerial())
		}
		o.Command = chat.Signup{Name: name, Token: TokenOf(o.Device), Label: c.newDeviceLabel()}
		o.Proof = c.newProof(name, pick(c.fuzzer, chat.ByPassword, chat.ByNewFactor))
	}
	if c.oneIn(2) {
		o.Invite = chatmodel.HashOf(c.nextSerial())
		c.commitAsOperator(chat.CreateInvite{Hash: o.Invite, Uses: 1,
			LifeNs: pick(c.fuzzer, 1, int64(time.Hour), int64(time.Hour)), Guest: c.oneIn(4), Rooms: c.inviteRooms()})
	}
	c.commitRequests(o)
	if c.model.Setting("registration") == "closed" {
		c.commitAsOperator(chat.Set{Name: "registration", Value: "open"})
	}
}

// confirmName signs in a new user who wants to accept their account's name first. They ask for no name, for one that
// may be taken, and then for a free one.
func (c *signInFuzzer) confirmName() {
	provider := c.model.Provider()
	if provider.Issuer == "" {
		return
	}
	provider.Everybody = true
	provider.Domains = nil
	provider.Groups = nil
	c.commitAsOperator(chat.SetProvider{Provider: provider})
	c.commitAsOperator(chat.Set{Name: "registration", Value: "open"})
	who := c.sim.Provider().Person(fmt.Sprint("n", c.nextSerial()))
	for _, name := range []string{"", c.anyUserName(), who.Name} {
		p := c.sim.Provider().Authorize(who, provider.Issuer)
		p.Grant.ConfirmsName = true
		c.commitRequests(c.signInRequest(name, c.newDeviceID(), p))
	}
}

// replaceAdministrator suspends an administrator who is not linked to SSO, while warnings are open. A user with the
// same name then signs in through the provider, first without an invite and then with an administrator invite. Finally
// the old account is resumed.
func (c *signInFuzzer) replaceAdministrator() {
	name := fmt.Sprint("L", c.nextSerial())
	invite := chatmodel.HashOf(c.nextSerial())
	p := chat.Provider{Issuer: "https://id.example", ClientID: "crowd", Everybody: true, RefreshSec: 1}
	p.Epoch, _ = c.sim.Position()
	for _, cmd := range []chat.Command{
		chat.SetProvider{Provider: p}, chat.Set{Name: "registration", Value: "open"},
		chat.Set{Name: "max-body", Value: pick(c.fuzzer, "80", "1000")},
		chat.ImportAccount{Source: name, Name: name, Role: chat.AsMember}, chat.SetRole{Name: name, Admin: true},
		chat.Warn{Topic: "disk", Text: "full"}, chat.Warn{Topic: "backup", Text: "failing"}, chat.Suspend{Name: name},
		chat.CreateInvite{Hash: invite, Uses: 1, LifeNs: int64(time.Hour), Admin: true},
	} {
		c.commitAsOperator(cmd)
	}
	c.commitRequests(c.unknownUserSignIn(name))
	invited := c.unknownUserSignIn(name)
	invited.Invite = invite
	c.commitRequests(invited)
	c.commitAsOperator(chat.Resume{Name: name})
}

// claimImportedAccount assigns an email address to one or two imported accounts, or to an account that is already
// claimed. A user then signs in with that address.
func (c *signInFuzzer) claimImportedAccount(string) {
	local := fmt.Sprint("i", c.nextSerial())
	for range pick(c.fuzzer, 1, 1, 2) {
		name := fmt.Sprint("i", c.nextSerial())
		c.commitAsOperator(chat.ImportAccount{Source: name, Name: name, Role: chat.AsMember})
		if a := c.account(pick(c.fuzzer, name, name, name, c.anyUserName())); a != nil {
			c.commitAsOperator(chat.SetClaimAddress{Account: a.UID, Address: local + "@" + proofs.Domain})
		}
		if c.oneIn(4) {
			c.commitAsOperator(chat.SetPassword{Name: name, Hash: "0$" + name})
		}
	}
	c.commitRequests(c.unknownUserSignIn(local))
	c.commitRequests(c.unknownUserSignIn(local))
}

// removeAtProvider removes a user at the provider, or moves them out of the allowed domain and group. The provider may
// be unreachable at first, and the user may sign in again while its rejection is in flight.
func (c *signInFuzzer) removeAtProvider(name string) {
	who := c.providerIdentity(name)
	if c.model.Subject(c.account(name)) == "" {
		return
	}
	who.RevokedTokenError = pick(c.fuzzer, chat.TokenInvalid, chat.TokenAccountDisabled, chat.TokenRejected,
		chat.TokenRejected, chat.TokenExpired)
	who.TokenLifetimeSec = pick[uint64](c.fuzzer, 0, 0, 2, 600)
	c.reopenFeed(name)
	c.sendAs(name, c.newInvite())
	c.signInWith(name, c.validProof(name))
	if who.IsOutsideCompany = c.oneIn(3); !who.IsOutsideCompany {
		c.sim.Provider().Remove(who)
	}
	switch c.randIntn(5) {
	case 0:
		c.sim.Interrupt(nil, nil)
	case 1:
		c.sim.CutOffProvider(1500*time.Millisecond, false)
	case 2, 3:
		c.sim.Interrupt(nil, func() { c.signInWith(name, c.validProof(name)) })
	}
	c.sim.SettleSignIns()
}

// disruptRefresh makes a token refresh fail, lose its leader, or race with a change of provider. The user keeps
// working.
func (c *signInFuzzer) disruptRefresh(name string) {
	switch c.randIntn(4) {
	case 0:
		c.sim.Interrupt(nil, nil)
	case 1:
		c.sim.Interrupt(nil, func() { c.sim.Send(Request{Query: replica.Operate{Command: c.someProvider()}}) })
	default:
		c.sim.CutOffProvider(time.Second, c.oneIn(4))
		c.sim.Interrupt(nil, func() { c.signInWith(name, c.validProof(name)) })
	}
	c.sendAs(name, chat.Void{})
	c.commitRound()
}

// logOutAtProvider ends one of the user's sessions at the provider, or all sessions up to that one.
func (c *signInFuzzer) logOutAtProvider(name string) {
	cmd := chat.EndProviderSession{Version: c.model.Provider().Version - uint64(c.randIntn(8)/7)}
	for _, p := range c.createdProofs[name] {
		if g := p.Grant; g != nil && !c.oneIn(3) {
			cmd.Subject = pick(c.fuzzer, g.Person.Subject, g.Person.Subject, "")
			cmd.Session = pick(c.fuzzer, g.Session, "")
			cmd.IssuedAt = g.IssuedAt
		}
	}
	c.commitAsOperator(cmd)
}
