package chat

import (
	"cmp"
	"fmt"
	"slices"

	"parley/core/chat/internal/codec"
)

// The identity provider can sign users out in two ways: by rejecting the leader's token refresh, or by sending a
// back-channel logout.

const signedOutByProvider = "your company's sign-in"

// The reasons that administrators are given for a sign-out.
const (
	reasonRemoved      = "was removed there, or the session there has ended"
	reasonDisabled     = "was disabled or deleted there"
	reasonOutsideRules = "is no longer in an allowed domain or group"
)

// RefreshNs returns the time between the refreshes of one account.
func (p Provider) RefreshNs() int64 { return cmp.Or(p.RefreshSec, 3600) * second }

// Refreshed is the leader command that records the provider's response to a token refresh. It does nothing if a sign-in
// has replaced the token since.
type Refreshed struct {
	Account UID
	// TokenVersion is the RefreshToken.Version of the token that was refreshed.
	TokenVersion uint64
	// Version is the Provider.Version of the SSO configuration that the leader used.
	Version uint64
	Revoked bool
	Claims  Claims // if Subject is empty, only the refresh token is used
	// Date is the wall-clock time, which the leader otherwise learns only from client calls.
	Date int64
}

func (c Refreshed) info() Info {
	info := Info{Kind: 108, Name: "refreshed", Level: Upkeep, From: FromLeader, Rate: Unlimited}
	if c.Claims.TokenLifeSec != 0 || len(c.Claims.Aliases) > 0 {
		info.Level = Level9
	}
	return info
}

func (c Refreshed) fields(v *codec.Visitor) Command {
	v.Number(&c.Account)
	v.Number(&c.TokenVersion, &c.Version)
	v.Flag(&c.Revoked)
	c.Claims.fields(v)
	v.Signed(&c.Date)
	return c
}

func (c Refreshed) apply(s *State, x execution) {
	// The SSO configuration has changed since the leader filtered these claims, so ignore them. The old refresh token
	// is used up regardless.
	if c.Version != s.sso.provider.Version {
		c.Claims.Subject = ""
	}
	x.at.Date = cmp.Or(c.Date, x.at.Date)
	switch {
	case s.level < levelSessionTokens:
		c.applyToLink(s, x)
	case c.Revoked: // the feature level has risen since the leader received this response
		RefreshFailed{Account: c.Account, TokenVersion: c.TokenVersion, Failure: TokenInvalid, Final: true}.apply(s, x)
	default:
		c.applyToSession(s, x)
		// Request further refreshes only if this one returned claims. Otherwise the same account could be refreshed
		// endlessly.
		s.sso.reportRuleMismatches(x, c.Claims.Subject != "")
	}
}

// applyToLink applies a token refresh under the rules of feature level Upkeep, where an account has a single refresh
// token that is stored in its SSO link.
func (c Refreshed) applyToLink(s *State, x execution) {
	l, _ := s.sso.storedLink(c.Account)
	if l.token == "" || l.version != c.TokenVersion {
		return
	}
	switch a := s.byUID(l.account); {
	case c.Revoked:
		s.sso.removeByProvider(x, a, reasonRemoved)
	case !c.admits(s, a):
		s.sso.removeByProvider(x, a, reasonOutsideRules)
	default:
		c.Claims.RefreshToken = cmp.Or(c.Claims.RefreshToken, l.token)
		s.sso.renewLink(x.at, l, c.Claims)
	}
}

func (c Refreshed) applyToSession(s *State, x execution) {
	t, found := s.sso.tokenForResponse(c.Account, c.TokenVersion)
	switch a := s.byUID(c.Account); {
	case !found:
	case c.admits(s, a):
		t.recordAccepted(x.at, c.Claims)
		putRow(s, &s.sso.tokens, t)
		l, _ := s.sso.linkOf(a)
		c.Claims.RefreshToken = ""
		s.sso.renewLink(x.at, l, c.Claims)
		if c.Claims.Subject != "" && t.signInIndex == s.sso.newestToken(a).signInIndex {
			s.sso.recordAdmittingRules(a, c.Claims, c.TokenVersion)
		}
	case t.signInIndex != s.sso.newestToken(a).signInIndex: // an older token may have outdated scopes or claims
		s.sso.dropSessionToken(x.at, a, t)
	case s.level >= levelGroupLoss:
		s.sso.signOutForLostRules(x, a, c.Claims)
	default:
		s.sso.removeByProvider(x, a, reasonOutsideRules)
	}
}

func (c Refreshed) admits(s *State, a *account) bool {
	return c.Claims.Subject == "" || s.sso.refuseIdentity(a, c.Claims) == OK
}

func (Refreshed) audit(out *Outcome) string {
	if out.Name == "" {
		return ""
	}
	return "ended all devices of " + out.Name
}

// removeByProvider signs out a user whom the identity provider has removed, revokes the user's other means of access,
// and notifies the administrators. It does not suspend the account, because the provider may send the same error for a
// token that has merely expired.
func (sso *SSO) removeByProvider(x execution, a *account, why string) {
	sso.signOutByProvider(x, a)
	sso.revokeRemovedUser(x, a)
	sso.s.notifyAdmins(x.at, removalNotice(a, why), x.out)
}

// signOutByProvider revokes an account's refresh tokens, devices and grants, except a rescue link. It also sets
// providerLink.signedOutByProvider.
func (sso *SSO) signOutByProvider(x execution, a *account) {
	sso.dropRefreshTokens(a.uid)
	sso.s.signOutAllDevices(x.at, a, signedOutByProvider, x.out)
	sso.s.auth.revokeSignInGrants(a)
	l, _ := sso.linkOf(a)
	l.signedOutByProvider = true
	putRow(sso.s, &sso.links, l)
	x.out.Name = a.name
}

func removalNotice(a *account, why string) string {
	return fmt.Sprintf("The identity provider has signed %[1]s out on all devices: the account %[2]s. "+
		"If %[1]s has left, hand over rooms, webhooks and bots with `parley user offboard %[1]s`, or under Administration in the page. "+
		"Otherwise %[1]s can sign in again.", a.name, why)
}

// revokeRemovedUser revokes the invites, links and tokens with which a user who was removed at the identity provider
// could regain access.
func (sso *SSO) revokeRemovedUser(x execution, a *account) {
	sso.revokeRejectedUser(a)
	sso.s.revocations.revokeForDeparture(x, revocation{event: OnDeparture, account: a})
	sso.s.revocations.announceSharedInvites(x, a)
	sso.s.revocations.revokeSharedInvites(a)
}

// revokeRejectedUser revokes the grants, invites and reset links of a user whom the identity provider rejects.
func (sso *SSO) revokeRejectedUser(a *account) {
	s := sso.s
	l, _ := findRow(sso.links, rowKey{uint64(a.uid)})
	l.signedOutByProvider = true
	putRow(s, &sso.links, l)
	s.auth.revokeSignInGrants(a)
	s.invites.endInvitesOf(a)
	s.auth.endResets(a, true)
}

// EndProviderSession is a back-channel logout that a server has verified. It revokes the devices and grants that derive
// from a sign-in of Subject in Session. Either of those may be empty. Sign-ins after IssuedAt are unaffected, so a
// replay is harmless. Result.Discarded counts the devices.
type EndProviderSession struct {
	// Version is the Provider.Version of the SSO configuration against which the logout was verified.
	Version  uint64
	Subject  string
	Session  string
	IssuedAt int64
}

func (EndProviderSession) info() Info {
	return Info{Kind: 213, Name: "endprovidersession", Level: Upkeep, From: FromOperators, Rate: Unlimited,
		WhenDiskIsShort: true, Background: true}
}

func (c EndProviderSession) fields(v *codec.Visitor) Command {
	v.Number(&c.Version)
	v.Text(&c.Subject, &c.Session)
	v.Signed(&c.IssuedAt)
	return c
}

func (c EndProviderSession) apply(s *State, x execution) {
	x.out.Result.Code = s.sso.refuseClaims(Proof{Way: ByProvider, Version: c.Version,
		Claims: Claims{Subject: cmp.Or(c.Subject, c.Session)}})
	if x.out.Result.Code != OK {
		return
	}
	for _, l := range s.sso.links {
		if l.issuer == s.sso.provider.Issuer && (c.Subject == "" || c.Subject == l.subject) {
			c.logOutAccount(s, x, s.byUID(l.account))
		}
	}
}

func (c EndProviderSession) logOutAccount(s *State, x execution, a *account) {
	ends := func(o authOrigin) bool {
		return o.issuedAt <= c.IssuedAt && (c.Session == "" || c.Session == o.session)
	}
	// A logout of all sessions may mean that the user was removed. The tokens are kept, because refreshing them will
	// show that.
	if s.level >= levelSessionTokens && c.Session != "" {
		s.sso.logOutToken(x.at, a, ends)
	}
	s.sso.signOutMatching(x, a, ends)
}

// signOutMatching signs out an account's devices, and revokes its pending approvals and single-use passwords, if ends
// returns true for the authentication that they derive from.
func (sso *SSO) signOutMatching(x execution, a *account, ends func(authOrigin) bool) {
	s := sso.s
	for _, d := range slices.Clone(a.devices) {
		if in, _ := s.auth.signInOf(d); ends(in.authOrigin) {
			x.out.Result.Discarded += bit(!s.fenced(d))
			s.endDevice(x.at, d, signedOutByProvider, x.out)
			x.out.Name = a.name
		}
	}
	s.auth.deleteGrants(a, func(g signInGrant) bool { return g.kind != ByRescue && ends(g.authOrigin) })
}

func (EndProviderSession) audit(out *Outcome) string {
	if out.Name == "" {
		return ""
	}
	return fmt.Sprintf("ended %s of %s after a logout at the identity provider",
		formatCount(int64(len(out.Closed)), "device"), out.Name)
}
