package chatmodel

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/sim/internal/coverage"
)

// This file models SSO, as specified in docs/internals/rules/sign-in.md. Workloads use only valid providers, addresses and
// names, and no display names.

const ssoDisplayName = "your company's sign-in"

// ssoLink links an account to an identity at the provider. The zero value means no link.
type ssoLink struct {
	issuer, subject  string
	matched, removed bool
	ruleStatus       ruleStatus
}

// Provider returns the identity provider, or zero if none is set.
func (m *Model) Provider() chat.Provider { return m.provider }

func (m *Model) isLinked(a *Account, pos uint64) bool {
	issuer := a.ssoIdentity.at(pos).issuer
	return issuer != "" && issuer == m.issuer.at(pos) && a.has(pos)
}

func (m *Model) mustLink(a *Account, pos uint64) bool {
	return m.settings.displayValues["company-sign-in"].at(pos) == "required" && !a.IsIntegration() && !a.guest.at(pos) &&
		!m.isLinked(a, pos)
}

// Subject returns an account's subject at the current identity provider, or "". a may be nil.
func (m *Model) Subject(a *Account) string {
	if a == nil || !m.isLinked(a, Now) {
		return ""
	}
	return a.ssoIdentity.now().subject
}

// HasRefreshToken reports whether the leader has a refresh token with which to check the account at the provider.
func (a *Account) HasRefreshToken() bool { return len(a.tokens) > 0 && a.Exists() }

func (m *Model) linkedTo(subject string) *Account {
	return firstMatch(m.accounts, func(a *Account) bool { return m.Subject(a) == subject })
}

func (m *Model) providerCommand(e *Entry, d *Device, cmd chat.Command) (r chat.Result) {
	switch c := cmd.(type) {
	case chat.SetProvider:
		r.Code = m.setProvider(c.Provider)
	case chat.LinkProvider:
		return m.linkProvider(e, d)
	case chat.Unlink:
		if m.manageUser(m.expected.caller, c.Name, func(*Account) {}).Code == chat.OK && d != nil &&
			m.requireRecentAuth(d) != chat.OK {
			return errorResult(chat.ProofNeeded)
		}
		return m.manageUser(m.expected.caller, c.Name, m.unlink)
	case chat.SetClaimAddress:
		if a := m.Account(c.Account); a != nil && m.Unclaimed(a, Now) {
			a.claimAddress = c.Address
		}
	case chat.EndProviderSession:
		return m.logOutAtProvider(c)
	case chat.Refreshed:
		return m.applyTokenRefreshed(c)
	case chat.RefreshFailed:
		return m.applyRefreshFailed(c)
	}
	return r
}

func (m *Model) setProvider(p chat.Provider) chat.Code {
	was := m.provider
	sameClient := p.Issuer == was.Issuer && p.ClientID == was.ClientID
	p.Version = was.Version
	if sameClient {
		p.Epoch = was.Epoch
	}
	if same := formatFields(&p) == formatFields(&was); same || !m.settings.passwords {
		return valueIf(!same, chat.NoPasswords)
	}
	for _, a := range valueIf(!sameClient, m.accounts) {
		m.dropToken(a, false)
	}
	if p.Issuer != was.Issuer && p.Issuer == "" {
		m.settings.setText(m.stamp.Index, "company-sign-in", "optional")
	}
	p.Version = m.stamp.Index
	m.expected.auditPrefix = cmp.Or(valueIf(p.Issuer == "", "turned"), "set") + " company sign-in"
	m.provider = p
	m.issuer.set(m.stamp.Index, p.Issuer)
	m.hasRules.set(m.stamp.Index, !p.Everybody && len(p.Domains)+len(p.Groups) > 0)
	m.startSessionAges()
	m.resetSessionAges(func(a *Account) bool { return !sameClient && m.isLinked(a, Now) })
	return chat.OK
}

// validateRequireSSO returns the reason why company-sign-in can't be set to "required", or chat.OK. An administrator
// must be linked first.
func (m *Model) validateRequireSSO() chat.Code {
	tried := firstMatch(m.accounts, func(a *Account) bool {
		return a.receivesWarnings() && m.isLinked(a, Now) && !a.ssoIdentity.now().removed
	})
	return valueIf(m.Setting("company-sign-in") != "required",
		cmp.Or(valueIf(m.provider.Issuer == "", chat.NoProvider), valueIf(tried == nil, chat.LinkNeeded)))
}

// matchesRule reports whether one of the provider's admission rules matches the claims.
func (m *Model) matchesRule(c chat.Claims) bool {
	p := &m.provider
	return p.Everybody || slices.Contains(p.Domains, c.Domain) || count(p.Groups, func(g string) bool {
		return slices.Contains(c.Groups, g)
	}) > 0
}

// passesRules reports whether the claims match an admission rule, or the provider has no rules.
func (m *Model) passesRules(c chat.Claims) bool {
	return m.matchesRule(c) || len(m.provider.Domains)+len(m.provider.Groups) == 0
}

func (m *Model) notAdmittedResult(c chat.Claims) chat.Result {
	return chat.Result{Code: chat.NotAdmitted, Label: valueIf(len(m.provider.Domains) > 0 && c.Domain == "", "unverified")}
}

func (m *Model) validateClaims(p chat.Proof) chat.Code {
	return cmp.Or(valueIf(m.provider.Issuer == "", chat.NoProvider),
		valueIf(p.Way != chat.ByProvider, chat.BadProof), p.Refusal,
		valueIf(p.Version != m.provider.Version, chat.ProofSpent), valueIf(p.Claims.Subject == "", chat.BadProof))
}

func (m *Model) validateIdentity(a *Account, c chat.Claims) chat.Code {
	return cmp.Or(valueIf(m.Subject(a) != c.Subject, chat.OtherIdentity),
		valueIf(a.ssoIdentity.now().matched && !m.passesRules(c), chat.NotAdmitted))
}

// findAccountToLink returns the account to link a new identity to, or nil if an account must be created. It also
// returns the invite that this uses.
func (m *Model) findAccountToLink(c chat.Claims, code chat.InviteHash) (*Account, *invite, chat.Result) {
	if r := m.checkAddressNotBanned(c); r.Code != chat.OK {
		return nil, nil, r
	}
	if a := firstMatch(m.accounts, func(a *Account) bool {
		return a.Exists() && a.HadReset(code, Now) && m.stamp.Time < a.resetLink.now().expires
	}); a != nil {
		if !m.passesRules(c) {
			return nil, nil, m.notAdmittedResult(c)
		}
		return a, nil, errorResult(m.checkMethodStrength(a, chat.ByPassword))
	}
	v := m.findValidInvite(code)
	waiting := filter(m.accounts, func(a *Account) bool {
		return a.Exists() && a.claimAddress != "" && a.claimAddress == c.Address
	})
	switch {
	case code != chat.InviteHash{} && v == nil:
		return nil, nil, errorResult(chat.NoSuchInvite)
	case len(waiting) == 1 && (v != nil || m.passesRules(c)):
		return waiting[0], valueIf(!m.passesRules(c) || (v != nil && len(v.listedRoomsAt(Now)) > 0), v), chat.Result{}
	case v == nil && !m.matchesRule(c):
		return nil, nil, m.notAdmittedResult(c)
	case m.settings.registration == "closed":
		return nil, nil, errorResult(chat.RegistrationClosed)
	case v == nil && firstMatch(m.accounts, func(a *Account) bool { return m.mayBeOffboarded(a, c) }) != nil:
		m.observer.RecordMark(coverage.LeaverRefused)
		return nil, nil, chat.Result{Code: chat.NotAdmitted, Label: "suspended-name"}
	}
	return nil, v, chat.Result{}
}

// mayBeOffboarded reports whether the account is a suspended, unlinked user's and shares a name with the claims.
func (m *Model) mayBeOffboarded(a *Account, c chat.Claims) bool {
	if !a.Exists() || !a.Suspended || a.IsIntegration() || m.isLinked(a, Now) {
		return false
	}
	names := func(claim string) bool { return strings.HasPrefix(lowerASCII(claim)+"@", a.lowerName+"@") }
	sharesDisplayName := c.DisplayName != "" && lowerASCII(c.DisplayName) == lowerASCII(a.profile.now().displayName)
	return names(c.Username) || names(c.Address) || slices.ContainsFunc(c.Aliases, names) || sharesDisplayName
}

func (m *Model) admitIdentity(e *Entry, d *Device, c chat.SignIn) chat.Result {
	claims := e.proof().Claims
	a, v, r := m.findAccountToLink(claims, e.Evidence.Invite)
	if r = cmp.Or(
		r, errorResult(valueIf(d != nil, chat.DeviceInUse)), errorResult(valueIf(a != nil && a.Suspended, chat.Suspended)),
	); r.Code != chat.OK {
		return r
	}
	if v != nil {
		v.uses.set(m.stamp.Index, v.uses.now()-1)
	}
	if a == nil {
		a = m.addSSOAccount(cmp.Or(c.Name, claims.Username), cmp.Or(v, &invite{}))
	} else {
		m.observer.RecordMark(cmp.Or(valueIf(a.HadReset(e.Evidence.Invite, Now), coverage.LinkedByInvite),
			coverage.ClaimedByAddress))
		m.recordPasswordChange(a)
		m.endAllDevices(a, ssoDisplayName)
		if m.usesStopList() {
			m.revoke(a, 0)
		}
		m.expected.auditPrefix = "claimed the account"
	}
	m.joinInviteRooms(v, a)
	m.linkAccount(a, claims.Subject)
	m.announceAdmission(a, claims, v != nil)
	r = m.admitDevice(e, nil, a, chat.Login(c))
	r.Label = a.Name
	r.Sent = a.since == m.stamp.Index
	return r
}

func (m *Model) addSSOAccount(wantedName string, v *invite) *Account {
	name := wantedName
	for n := 2; m.validateAccountName(name, m.lastAccountNamed(name), true).Code != chat.OK; n++ {
		name = fmt.Sprint(wantedName, n)
	}
	m.observer.RecordMark(coverage.JoinedByProvider)
	a := m.addAccount(name)
	m.setRole(a, m.consumeAdminUse(v), v.guest)
	m.joinDefaultRooms(a)
	return a
}

func (m *Model) linkAccount(a *Account, subject string) {
	m.setCredential(a, false)
	a.factors.set(m.stamp.Index, nil)
	a.resetLink.set(m.stamp.Index, resetLink{})
	a.ssoIdentity.set(m.stamp.Index, ssoLink{issuer: m.provider.Issuer, subject: subject})
	for _, d := range a.Devices {
		d.signedIn = m.stamp.Time
	}
}

func (m *Model) linkProvider(e *Entry, d *Device) chat.Result {
	a := d.Account
	p := e.proof()
	switch code := cmp.Or(valueIf(a.IsIntegration(), chat.IsBot), valueIf(!m.hasRecentAuth(d), chat.ProofNeeded),
		m.validateClaims(p)); {
	case code != chat.OK:
		return errorResult(code)
	case m.isLinked(a, Now):
		return m.reauthenticate(e, d)
	case m.linkedTo(p.Claims.Subject) != nil:
		return errorResult(chat.OtherIdentity)
	case m.checkAddressNotBanned(p.Claims).Code != chat.OK:
		return m.checkAddressNotBanned(p.Claims)
	case !m.passesRules(p.Claims):
		return m.notAdmittedResult(p.Claims)
	}
	m.linkAccount(a, p.Claims.Subject)
	m.signOutOthers(a, "the link to SSO")
	m.recordSignIn(e, d)
	m.expected.auditPrefix = "linked the account"
	return chat.Result{}
}

func (m *Model) unlink(a *Account) {
	if a.ssoIdentity.now().issuer == "" {
		return
	}
	ender := "an operator"
	if by := m.expected.caller; by != nil {
		ender = "the administrator " + by.Name
	}
	m.recordPasswordChange(a)
	m.setCredential(a, false)
	m.endAllDevices(a, ender)
	m.removeEmail(a)
	m.revoke(a, 0)
	m.expected.auditPrefix = "unlinked " + a.Name
}

func (m *Model) logOutAtProvider(c chat.EndProviderSession) (r chat.Result) {
	r.Code = m.validateClaims(chat.Proof{Way: chat.ByProvider, Version: c.Version,
		Claims: chat.Claims{Subject: c.Subject + c.Session}})
	ends := func(p authentication) bool {
		return p.issuedAt <= c.IssuedAt && cmp.Or(c.Session, p.session) == p.session
	}
	for _, a := range valueIf(r.Code == chat.OK, m.accounts) {
		if !m.isLinked(a, Now) || cmp.Or(c.Subject, m.Subject(a)) != m.Subject(a) {
			continue
		}
		if c.Session != "" {
			m.logOutToken(a, ends)
		}
		r.Discarded += m.endSignIns(a, ends)
		m.markIf(r.Discarded > 0, coverage.ProviderLogout)
	}
	return r
}
