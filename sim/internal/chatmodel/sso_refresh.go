package chatmodel

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/sim/internal/coverage"
)

// This file models SSO refresh tokens and unconfirmed sign-ins, as specified in docs/internals/rules/sign-in.md. The model
// trusts the leader's decision that a rejection is final. The "sign-in" checker verifies that decision.

// refreshToken is the refresh token of one session at the provider. Unset times are 0.
type refreshToken struct {
	version uint64 // index of the entry that added it, or of its last refresh result
	// signIn is the SSO sign-in that created the token.
	signIn           authentication
	loggedOut        bool
	checked, expires int64
	// These are the times of the first failure and the first rejection since the last successful check.
	failingSince, rejectedSince int64
}

func (t *refreshToken) covers(p authentication) bool {
	return p.method == chat.ByProvider && p.session == t.signIn.session &&
		(p.session != "" || p.issuedAt == t.signIn.issuedAt)
}

func (a *Account) newestToken() *refreshToken {
	if !a.HasRefreshToken() {
		return &refreshToken{}
	}
	return a.tokens[len(a.tokens)-1]
}

// NewestToken returns the index of the entry that added the account's newest refresh token or recorded its last refresh
// result, or 0.
func (a *Account) NewestToken() uint64 { return a.newestToken().version }

// LastRefreshFailed reports whether the last refresh of the account's newest token failed.
func (a *Account) LastRefreshFailed() bool {
	return a.HasRefreshToken() && a.newestToken().failingSince != 0
}

// UnconfirmedMax returns the unconfirmed-max setting, in nanoseconds.
func (m *Model) UnconfirmedMax() int64 { return parsePeriod(m.Setting("unconfirmed-max")) }

// tokensOf returns an account's SSO refresh tokens.
func tokensOf(a *Account) []*refreshToken {
	return valueIf(a.Exists(), a.tokens)
}

func (m *Model) tokenByVersion(a *Account, version uint64) *refreshToken {
	t := firstMatch(tokensOf(a), func(t *refreshToken) bool { return t.version == version })
	m.markIf(t == nil, coverage.RefreshOvertaken)
	return t
}

func (a *Account) forgetToken(gone *refreshToken) {
	a.tokens = filter(a.tokens, func(t *refreshToken) bool { return t != gone })
}

func (m *Model) dropToken(a *Account, removed bool) {
	l := a.ssoIdentity.now()
	a.tokens = nil
	l.removed = l.removed || removed
	a.ssoIdentity.set(m.stamp.Index, l)
}

// confirmLink records that the provider has accepted the user, and issued or refreshed a token.
func (m *Model) confirmLink(a *Account, c chat.Claims, t *refreshToken) {
	l := a.ssoIdentity.now()
	l.matched = l.matched || (c.Subject != "" && m.matchesRule(c))
	l.removed = false
	a.ssoIdentity.set(m.stamp.Index, l)
	m.takeSSOAddress(a, c.Address)
	announced := valueIf(c.TokenLifeSec > 0, m.stamp.Time+int64(c.TokenLifeSec)*int64(time.Second))
	kept := valueIf(m.stamp.Time-t.expires <= int64(2*time.Second), t.expires)
	*t = refreshToken{version: m.stamp.Index, signIn: t.signIn, checked: m.stamp.Time, expires: cmp.Or(announced, kept)}
}

func (m *Model) signedInAtProvider(a *Account, p chat.Proof) {
	next := &refreshToken{signIn: m.effectiveProof(a, p)}
	m.confirmLink(a, p.Claims, next)
	m.recordRulePassed(a, 0)
	m.endSuspensionPauses(a)
	for _, t := range tokensOf(a) {
		t.failingSince = 0
		t.rejectedSince = 0
	}
	if p.Claims.RefreshToken != "" {
		a.tokens = append(filter(a.tokens, func(t *refreshToken) bool {
			return !t.covers(next.signIn) && slices.ContainsFunc(a.Devices, func(d *Device) bool {
				return t.covers(d.lastAuth)
			})
		}), next)
	}
}

func (m *Model) applyTokenRefreshed(c chat.Refreshed) chat.Result {
	if c.Revoked {
		return m.applyRefreshFailed(chat.RefreshFailed{
			Account: c.Account, TokenVersion: c.TokenVersion, Failure: chat.TokenInvalid, Final: true, Date: c.Date,
		})
	}
	a := m.Account(c.Account)
	c.Claims.Subject = valueIf(c.Version == m.provider.Version, c.Claims.Subject)
	switch t := m.tokenByVersion(a, c.TokenVersion); {
	case t == nil:
	case c.Claims.Subject == "" || m.validateIdentity(a, c.Claims) == chat.OK:
		m.markIf(t.rejectedSince != 0, coverage.RejectedTokenRenewed)
		m.confirmLink(a, c.Claims, t)
		if c.Claims.Subject != "" && t == a.newestToken() {
			m.recordRulePassed(a, c.TokenVersion)
		}
	case t != a.newestToken():
		a.forgetToken(t)
	default:
		m.recordRuleLoss(a, c.Claims)
	}
	return m.classifyRuleLosses(chat.Result{}, c.Date)
}

const outsideRules = "is no longer in an allowed domain or group"

func (m *Model) applyRefreshFailed(c chat.RefreshFailed) chat.Result {
	a := m.Account(c.Account)
	if t := m.tokenByVersion(a, c.TokenVersion); t != nil {
		return m.classifyRuleLosses(m.failToken(c, a, t), c.Date)
	}
	return chat.Result{}
}

func (m *Model) failToken(c chat.RefreshFailed, a *Account, t *refreshToken) (r chat.Result) {
	now := m.stamp.Time
	reason := valueIf(c.Reason != "", " (`"+c.Reason+"`)")
	hasLeft := c.Failure == chat.TokenAccountDisabled
	t.version = m.stamp.Index
	t.failingSince = cmp.Or(t.failingSince, now)
	t.rejectedSince = cmp.Or(t.rejectedSince, valueIf(c.Failure != chat.TokenNoResponse, now))
	expired := c.Failure == chat.TokenExpired ||
		(t.expires != 0 && t.expires <= cmp.Or(valueIf(c.Final, now), t.rejectedSince))
	switch {
	case !c.Final && now < t.failingSince+m.UnconfirmedMax():
		if t == a.newestToken() {
			a.revokeTemporaryCredentials()
		}
	case t != a.newestToken():
		a.forgetToken(t)
	case c.Final && len(a.tokens) > 1:
		m.observer.RecordMark(coverage.OlderRefreshTokenUsed)
		a.forgetToken(t)
		r.Discarded = m.endSignIns(a, t.covers)
	case c.Final && t.loggedOut:
		m.dropToken(a, false)
		m.resetSessionAges(func(other *Account) bool { return other == a })
	case c.Final && hasLeft:
		m.observer.RecordMark(coverage.DisabledAtProvider)
		return m.removeByProvider(a, "was disabled or deleted there"+reason, c.Date)
	case c.Final && !expired:
		m.observer.RecordMark(coverage.RemovedAtProvider)
		m.endAllDevices(a, ssoDisplayName)
		m.markUnexplained(a)
		return m.postSSONotice(fmt.Sprintf("The identity provider has signed %[1]s out on all devices, "+
			"and does not renew the sign-in%[2]s. "+
			"That can follow a new password, a new policy or the end of a session, so %[1]s may only need to sign in again. "+
			"Invites by %[1]s have ended. If %[1]s does not come back, look at the account at the provider.",
			a.Name, reason)+m.describeUnaffectedWebhooks(), c.Date)
	default:
		m.markIf(!c.Final, coverage.UnconfirmedMaxExceeded)
		m.dropToken(a, false)
		r.Discarded = m.endSignIns(a, func(p authentication) bool { return p.method != chat.ByRescue })
		if hasLeft {
			m.markRemoved(a)
		} else if t.rejectedSince != 0 && !expired {
			m.markUnexplained(a)
		}
	}
	return r
}

func (m *Model) markRejected(a *Account) {
	m.dropToken(a, true)
	a.revokeTemporaryCredentials()
	m.endInvitesOf(a)
	m.revokeResetLinks(a, true)
}

func (m *Model) markRemoved(a *Account) {
	m.markRejected(a)
	m.stopIntegrationsOf(a)
	isShared := func(v *invite) bool { return v.isValidAt(Now, m.stamp.Time) && a.mayKnowInvite(v, m.stamp.Index-1) }
	if firstMatch(m.invites, isShared) != nil && !m.usesStopList() {
		m.expectNoticeAbout(m.notifiedAdministrators(), a, "The invites for several people were revoked", "parley invite")
	}
	m.endSharedInvites(a)
}

func (m *Model) removeByProvider(a *Account, why string, date int64) chat.Result {
	m.observer.RecordMark(coverage.RemovedAtProvider)
	m.endAllDevices(a, ssoDisplayName)
	m.markRemoved(a)
	return m.postSSONotice(removalNotice(a, why), date)
}

func (m *Model) postSSONotice(text string, date int64) chat.Result {
	if text == "" || firstMatch(m.accounts, (*Account).receivesWarnings) == nil {
		return chat.Result{}
	}
	m.stamp.Date = cmp.Or(date, m.stamp.Date)
	return m.postWarning(text)
}

func removalNotice(a *Account, why string) string {
	return fmt.Sprintf("The identity provider has signed %[1]s out on all devices: the account %[2]s. "+
		"If %[1]s has left, hand over rooms, webhooks and bots with `parley user offboard %[1]s`, or under Administration in the page. "+
		"Otherwise %[1]s can sign in again.", a.Name, why)
}

func (m *Model) logOutToken(a *Account, ends func(authentication) bool) {
	if t := firstMatch(tokensOf(a), func(t *refreshToken) bool { return ends(t.signIn) }); t != nil {
		t.loggedOut = true
		a.forgetToken(valueIf(len(a.tokens) > 1, t))
	}
}

// endSignIns signs out the devices, and revokes the device approval and single-use password, that derive from matching
// authentications. It returns how many of those devices were not fenced.
func (m *Model) endSignIns(a *Account, ends func(authentication) bool) (n uint64) {
	for _, d := range filter(a.Devices, func(d *Device) bool { return ends(d.lastAuth) }) {
		n += valueIf(!d.fenced.now(), uint64(1))
		m.endDevice(d, ssoDisplayName)
	}
	for _, way := range []chat.Way{chat.ByApproval, chat.BySinglePassword} {
		a.temporaryCredentials[way] = valueIf(!ends(a.temporaryCredentials[way].authentication),
			a.temporaryCredentials[way])
	}
	return n
}
