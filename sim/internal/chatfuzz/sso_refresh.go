package chatfuzz

import (
	"fmt"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/proofs"
)

// employeeName is the user whom the token refresh scenarios link to SSO. Linking the other users would leave few
// accounts with a second factor.
const employeeName = "vic"

// signInSSOUser signs a user in through SSO, linking the account first if necessary. It returns nil if that yields no
// refresh token.
func (c *signInFuzzer) signInSSOUser(name string) *chatmodel.Account {
	c.ensureSignedIn(name)
	if c.account(name) == nil {
		return nil
	}
	who := c.providerIdentity(name)
	who.NoRefreshToken = false
	who.IsOutsideCompany = false
	if c.model.Subject(c.account(name)) == "" {
		c.sendWithProof(name, chat.LinkProvider{}, chat.ByProvider)
	}
	c.signInWith(name, c.newProof(name, chat.ByProvider))
	if a := c.account(name); a != nil && a.HasRefreshToken() {
		return a
	}
	return nil
}

// rejectAllTokens has the provider reject every refresh token. Meanwhile a user tries to approve a device, and may
// really leave. The leader may change, and the outage may outlast unconfirmed-max.
func (c *signInFuzzer) rejectAllTokens(string) {
	const name = employeeName
	c.commitRequests(c.unknownUserSignIn(fmt.Sprint("w", c.nextSerial())))
	a := c.signInSSOUser(name)
	if a == nil {
		return
	}
	c.commitAsOperator(chat.Set{Name: "unconfirmed-max", Value: pick(c.fuzzer, "3d", "2m")})
	c.sim.RefuseAllTokens(2*time.Minute, pick(c.fuzzer, chat.TokenInvalid, chat.TokenInvalid, chat.TokenRejected))
	c.sim.Await(2*time.Second, a.LastRefreshFailed)
	// When this block is skipped, the outage ends while the leader is still checking other users' tokens.
	if !c.oneIn(4) {
		c.sendAs(name, chat.CreateSinglePassword{Hash: chatmodel.HashOf(c.nextSerial())})
		c.queryAs(c.administrator(), replica.ListAccounts{})
		c.commitRound()
		c.sim.AdvanceTime(pick(c.fuzzer, time.Minute, 3*time.Minute, 3*time.Minute))
		if c.oneIn(2) {
			c.sim.Interrupt(nil, nil)
		}
		c.sim.SettleSignIns()
		c.sim.Await(time.Second, func() bool { return !a.LastRefreshFailed() })
	}
	if c.oneIn(3) {
		c.sim.Provider().Remove(c.providerIdentity(name))
	}
	c.sim.RefuseAllTokens(0, 0)
	c.sim.Await(2*time.Second, func() bool { return !a.LastRefreshFailed() })
	c.sim.SettleSignIns()
}

// endNewestSession revokes the token of a user's latest sign-in, with or without a logout. Their other sessions
// continue.
func (c *signInFuzzer) endNewestSession(string) {
	const name = employeeName
	if c.signInSSOUser(name) == nil {
		return
	}
	p := c.newProof(name, chat.ByProvider)
	c.signInWith(name, p)
	p.Grant.Revoked = true
	if c.oneIn(3) {
		c.commitAsOperator(chat.EndProviderSession{Version: c.model.Provider().Version, Session: p.Grant.Session,
			IssuedAt: p.Grant.IssuedAt})
	}
	c.sim.SettleSignIns()
}

// renameGroup has one of several users leave, and then renames the others' domain and group. The leader may die while
// it checks the other users' tokens. Finally the old name is restored, a user signs in again, and the warning is
// resolved.
func (c *signInFuzzer) renameGroup() {
	p := c.model.Provider()
	if p.Issuer == "" {
		return
	}
	p.Everybody = false
	p.Domains = pick(c.fuzzer, nil, []string{proofs.Domain})
	p.Groups = nil
	if p.Domains == nil {
		p.Groups = []string{proofs.Group}
	}
	c.commitAsOperator(chat.SetProvider{Provider: p})
	c.commitAsOperator(chat.Set{Name: "registration", Value: "open"})
	provider := c.sim.Provider()
	signIn := func(who *proofs.Person) {
		c.commitRequests(c.signInRequest("", c.newDeviceID(), provider.Authorize(who, p.Issuer)))
	}
	var colleagues []*proofs.Person
	for range 2 + c.randIntn(3) {
		colleagues = append(colleagues, provider.Person(fmt.Sprint("g", c.nextSerial())))
		signIn(colleagues[len(colleagues)-1])
	}
	if leaver := colleagues[0]; c.oneIn(2) {
		leaver.IsOutsideCompany = true
	} else {
		leaver.RevokedTokenError = chat.TokenAccountDisabled
		provider.Remove(leaver)
	}
	c.sim.SettleSignIns()
	c.sim.Await(pick(c.fuzzer, 0, time.Second), func() bool { return false })
	provider.Rename("renamed.example")
	if c.oneIn(2) {
		c.sim.Interrupt(nil, nil)
	}
	c.sim.SettleSignIns()
	provider.Rename("")
	signIn(colleagues[1])
	c.commitAsOperator(chat.Warn{Topic: chat.RuleWarningTopic})
}
