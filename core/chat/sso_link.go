package chat

import (
	"slices"
	"strings"

	"parley/core/chat/internal/codec"
	"parley/core/row"
)

// OtherIdentity means that the SSO identity is linked to another account, or this account is linked to
// another identity.
// Rejected: choose the correct SSO account, or ask an administrator to unlink the account.
const OtherIdentity Code = "E_OTHER_IDENTITY"

// providerLink links an account to an SSO identity, which is an issuer and a subject. Each identity has at most one
// link.
type providerLink struct {
	account         UID
	issuer, subject string

	// matchedRule is true if an allowed domain or group once admitted the user, in which case the rules keep applying.
	// It is false for users who were admitted only by an invite.
	matchedRule         bool
	signedOutByProvider bool // the provider signed the user out, and the user has not signed in since

	// token is the SSO refresh token, if any. From feature level 9 on, tokens are stored per session in
	// sessionToken instead.
	token   string
	version uint64 // log index of the entry that stored or refreshed the token
	// lastRefreshedAt is the cluster time at which the token was last stored or refreshed.
	lastRefreshedAt int64
}

// linkOf returns the SSO identity that an account is linked to, if it belongs to the current identity provider.
func (sso *SSO) linkOf(a *account) (providerLink, bool) {
	if l, found := findRow(sso.links, rowKey{uint64(a.uid)}); found && l.issuer == sso.provider.Issuer {
		return l, true
	}
	return providerLink{}, false
}

// storedLink is like linkOf, but also returns a link to an earlier identity provider.
func (sso *SSO) storedLink(uid UID) (providerLink, bool) {
	return findRow(sso.links, rowKey{uint64(uid)})
}

func (sso *SSO) putLink(l providerLink) { putRow(sso.s, &sso.links, l) }

// forgetIdentity deletes an account's link and refresh tokens, and the email address that could claim the account.
func (sso *SSO) forgetIdentity(a *account) {
	removeRowsOf(sso.s, &sso.claimAddresses, a)
	removeRowsOf(sso.s, &sso.links, a)
	removeRowsOf(sso.s, &sso.tokens, a)
}

func (sso *SSO) isLinked(a *account) bool {
	_, linked := sso.linkOf(a)
	return linked
}

// accountOfSubject returns the account that is linked to this subject of the current identity provider, or nil.
func (sso *SSO) accountOfSubject(subject string) *account {
	if i := slices.IndexFunc(sso.links, func(l providerLink) bool {
		return l.subject == subject && l.issuer == sso.provider.Issuer
	}); i >= 0 {
		return sso.s.byUID(sso.links[i].account)
	}
	return nil
}

// refuseIdentity returns an error code if the claims belong to another identity, or no longer admit the account.
func (sso *SSO) refuseIdentity(a *account, c Claims) Code {
	switch l, linked := sso.linkOf(a); {
	case !linked || l.subject != c.Subject:
		return OtherIdentity
	case l.matchedRule && !sso.provider.MatchesRules(c):
		return NotAdmitted
	}
	return OK
}

// linkIdentity links an account to an SSO identity, and makes that its only authentication method. It restarts the
// session ages of the account's devices, which now have a limit.
func (sso *SSO) linkIdentity(at Stamp, a *account, subject string) {
	s := sso.s
	s.auth.removeCredentials(at, a)
	removeRowsOf(s, &sso.ruleStatuses, a)
	putRow(s, &sso.links, providerLink{account: a.uid, issuer: sso.provider.Issuer, subject: strings.Clone(subject)})
	s.auth.resetSessionAges(at, a)
}

// renewLink records that the provider has just accepted the user. Claims without a subject only update the token.
func (sso *SSO) renewLink(at Stamp, l providerLink, c Claims) {
	l.matchedRule = l.matchedRule || (c.Subject != "" && sso.provider.matches(c))
	l.signedOutByProvider = false
	// Without a new token, keep the version, so that an in-flight refresh of the old token still applies.
	if c.RefreshToken != "" {
		l.token = strings.Clone(c.RefreshToken)
		l.version = at.Index
		l.lastRefreshedAt = at.Time
	}
	putRow(sso.s, &sso.links, l)
	sso.s.mail.adoptSSOAddress(at, sso.s.byUID(l.account), c.Address)
}

// dropRefreshTokens removes all of an account's refresh tokens.
func (sso *SSO) dropRefreshTokens(uid UID) {
	removeRowsOf(sso.s, &sso.tokens, sso.s.byUID(uid))
	if l, _ := findRow(sso.links, rowKey{uint64(uid)}); l.token != "" {
		l.token = ""
		putRow(sso.s, &sso.links, l)
	}
}

// LinkProvider links the caller's account to the SSO identity that the leader has verified. The device must have
// authenticated recently, or a thief with the device could take over the account. The admission rules apply, or a user
// could link a personal identity that outlasts their employment.
type LinkProvider struct{}

func (LinkProvider) info() Info {
	return Info{Kind: 207, Name: "linkprovider", Level: Upkeep, From: FromAccounts, Rate: Writing,
		Ways: waysOf(ByProvider)}
}

func (c LinkProvider) fields(*codec.Visitor) Command { return c }

func (LinkProvider) apply(s *State, x execution) {
	a := x.caller()
	p := x.evidence.proof()
	switch in, _ := s.auth.signInOf(x.device); {
	case a.program:
		x.out.Result.Code = IsBot
	case x.at.Time >= in.recentAuthUntil || s.auth.checkMethodBeforeLinking(a, in.method) != OK:
		x.out.Result.Code = ProofNeeded
	case s.sso.refuseClaims(p) != OK:
		x.out.Result.Code = s.sso.refuseClaims(p)
	case s.sso.isLinked(a): // a retry, unless the identity differs
		Prove{}.apply(s, x)
	case s.sso.accountOfSubject(p.Claims.Subject) != nil:
		x.out.Result.Code = OtherIdentity
	case s.sso.offboardedUserWithAddress(p.Claims) != nil:
		x.out.Result = Result{Code: NotAdmitted, Label: blockedAddressLabel}
	case !s.sso.provider.MatchesRules(p.Claims):
		x.out.Result = s.sso.provider.notAdmittedResult(p.Claims)
	default:
		s.sso.linkIdentity(x.at, a, p.Claims.Subject)
		s.auth.entered(x, a)
		// Otherwise they would stay signed in if the provider removed the user.
		s.signOutOtherDevices(x, a, "the link to SSO")
		x.out.Name = "linked the account to company sign-in"
	}
}

func (LinkProvider) audit(out *Outcome) string { return out.Name }

// Unlink removes an account's SSO link and signs out its devices. The user then needs a reset link to choose a password
// or link another identity. The command does nothing if the account has no link. An administrator must have
// authenticated recently, or a stolen device could take over any account.
type Unlink struct{ Name string }

func (Unlink) info() Info {
	return Info{Kind: 208, Name: "unlink", Level: Upkeep, From: FromAdmins | FromOperators, Rate: Unlimited,
		WhenDiskIsShort: true}
}

func (c Unlink) fields(v *codec.Visitor) Command {
	v.Text(&c.Name)
	return c
}

func (c Unlink) apply(s *State, x execution) {
	switch a := s.admin.findTargetAccount(x.callerUID(), c.Name, x.out); {
	case a == nil:
	case x.device != nil && s.auth.requireRecent(x) != OK:
		x.out.Result = Result{Code: ProofNeeded}
	case len(rowsOf(s.sso.links, a)) > 0:
		s.setPassword(x.at, a, noPassword)
		s.signOutAllDevices(x.at, a, x.describeSignOutActor(a), x.out)
		x.out.Name = a.name
		s.mail.removeAddress(a, x.out)
		s.revocations.revoke(x, revocation{event: OnNewPassword, account: a})
	}
}

func (Unlink) audit(out *Outcome) string {
	if out.Name == "" {
		return ""
	}
	return "unlinked " + out.Name + " from company sign-in"
}

var providerLinkTable = &row.Table{
	Name: "provider_link", Key: 1, Hot: true, Later: true, Columns: columnsOf(new(providerLink)),
}

var providerLinkState = rowSetTable(providerLinkTable, func(s *State) *rowSet[providerLink] { return &s.sso.links },
	validatingDecoder(func(_ *State, l providerLink) bool { return l.issuer != "" && l.subject != "" })).onRestore(restoresPasswords)

func (l providerLink) key() rowKey { return rowKey{uint64(l.account)} }

func (l *providerLink) columns(c *columnVisitor) {
	c.number("account", &l.account)
	c.flag("rule_matched", &l.matchedRule)
	c.flag("removed", &l.signedOutByProvider)
	c.number("version", &l.version)
	c.number("checked", &l.lastRefreshedAt)
	c.blob("issuer", &l.issuer)
	c.blob("subject", &l.subject)
	c.blob("token", &l.token)
}

func (l providerLink) row() row.Row { return rowOf(providerLinkTable, &l) }
