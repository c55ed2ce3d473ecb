package crowd

import (
	"fmt"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/proofs"
)

// employeeName is the dedicated user for these moves. If they linked the other users to SSO, few accounts would keep a
// second factor.
const employeeName = "vic"

// employee signs a user in through SSO, linking the account first if necessary. It returns nil if that yields no
// refresh token.
func (c *signInCrowd) employee(name string) *chatmodel.Account {
	c.getIn(name)
	if c.account(name) == nil {
		return nil
	}
	who := c.person(name)
	who.NoRefreshToken = false
	who.Outsider = false
	if c.model.Subject(c.account(name)) == "" {
		c.proved(name, chat.LinkProvider{}, chat.ByProvider)
	}
	c.enter(name, c.proof(name, chat.ByProvider))
	if a := c.account(name); a != nil && a.HasRefreshToken() {
		return a
	}
	return nil
}

// rejectAllTokens has the provider reject every refresh token. Meanwhile a user tries to approve a device, and may
// really leave. The leader may change, and the outage may outlast unconfirmed-max.
func (c *signInCrowd) sufferRefusals(string) {
	const name = employeeName
	c.run(c.newcomer(fmt.Sprint("w", c.next())))
	a := c.employee(name)
	if a == nil {
		return
	}
	c.operate(chat.Set{Name: "unconfirmed-max", Value: pick(c.crowd, "3d", "2m")})
	c.world.RefuseAllTokens(2*time.Minute, pick(c.crowd, chat.TokenInvalid, chat.TokenInvalid, chat.TokenRefused))
	c.world.Await(2*time.Second, a.InDoubt)
	// Otherwise the outage ends while the leader is still checking other users' tokens.
	if !c.oneIn(4) {
		c.do(name, chat.CreateSinglePassword{Hash: chatmodel.HashOf(c.next())})
		c.ask(c.administrator(), replica.ListAccounts{})
		c.commit()
		c.world.Leap(pick(c.crowd, time.Minute, 3*time.Minute, 3*time.Minute))
		if c.oneIn(2) {
			c.world.Interrupt(nil, nil)
		}
		c.world.SettleSignIns()
		c.world.Await(time.Second, func() bool { return !a.InDoubt() })
	}
	if c.oneIn(3) {
		c.world.Provider().Remove(c.person(name))
	}
	c.world.RefuseAllTokens(0, 0)
	c.world.Await(2*time.Second, func() bool { return !a.InDoubt() })
	c.world.SettleSignIns()
}

// endNewestSession revokes the token of a user's latest sign-in, with or without a logout. Their other sessions
// continue.
func (c *signInCrowd) endNewestSession(string) {
	const name = employeeName
	if c.employee(name) == nil {
		return
	}
	p := c.proof(name, chat.ByProvider)
	c.enter(name, p)
	p.Grant.Revoked = true
	if c.oneIn(3) {
		c.operate(chat.EndProviderSession{Version: c.model.Provider().Version, Session: p.Grant.Session,
			IssuedAt: p.Grant.IssuedAt})
	}
	c.world.SettleSignIns()
}

// renameGroup has one of several users leave, and then renames the others' domain and group. The leader may die while
// it checks the other users' tokens. Finally the old name is restored, a user signs in again, and the warning is
// resolved.
func (c *signInCrowd) renameGroup() {
	p := c.model.Provider()
	if p.Issuer == "" {
		return
	}
	p.Everybody = false
	p.Domains = pick(c.crowd, nil, []string{proofs.Domain})
	p.Groups = nil
	if p.Domains == nil {
		p.Groups = []string{proofs.Group}
	}
	c.operate(chat.SetProvider{Provider: p})
	c.operate(chat.Set{Name: "registration", Value: "open"})
	provider := c.world.Provider()
	signIn := func(who *proofs.Person) { c.run(c.entry("", c.stranger(), provider.Authorize(who, p.Issuer))) }
	var colleagues []*proofs.Person
	for range 2 + c.upTo(3) {
		colleagues = append(colleagues, provider.Person(fmt.Sprint("g", c.next())))
		signIn(colleagues[len(colleagues)-1])
	}
	if leaver := colleagues[0]; c.oneIn(2) {
		leaver.Outsider = true
	} else {
		leaver.Refusal = chat.TokenDisowned
		provider.Remove(leaver)
	}
	c.world.SettleSignIns()
	c.world.Await(pick(c.crowd, 0, time.Second), func() bool { return false })
	provider.Rename("renamed.example")
	if c.oneIn(2) {
		c.world.Interrupt(nil, nil)
	}
	c.world.SettleSignIns()
	provider.Rename("")
	signIn(colleagues[1])
	c.operate(chat.Warn{Topic: chat.RuleWarningTopic})
}
