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

const byProvider = "your company's sign-in"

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
	return m.settings.texts["company-sign-in"].at(pos) == "required" && !a.IsIntegration() && !a.guest.at(pos) &&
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
	return first(m.accounts, func(a *Account) bool { return m.Subject(a) == subject })
}

func (m *Model) providerCommand(e *Entry, d *Device, cmd chat.Command) (r chat.Result) {
	switch c := cmd.(type) {
	case chat.SetProvider:
		r.Code = m.setProvider(c.Provider)
	case chat.LinkProvider:
		return m.linkProvider(e, d)
	case chat.Unlink:
		if m.manageUser(m.want.caller, c.Name, func(*Account) {}).Code == chat.OK && d != nil &&
			m.requireRecentAuth(d) != chat.OK {
			return refusal(chat.ProofNeeded)
		}
		return m.manageUser(m.want.caller, c.Name, m.unlink)
	case chat.SetClaimAddress:
		if a := m.Account(c.Account); a != nil && m.Unclaimed(a, Now) {
			a.claimAddress = c.Address
		}
	case chat.EndProviderSession:
		return m.logOutAtProvider(c)
	case chat.Refreshed:
		return m.refreshed(c)
	case chat.RefreshFailed:
		return m.refreshFailed(c)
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
	if same := fields(&p) == fields(&was); same || !m.settings.passwords {
		return when(!same, chat.NoPasswords)
	}
	for _, a := range when(!sameClient, m.accounts) {
		m.dropToken(a, false)
	}
	if p.Issuer != was.Issuer && p.Issuer == "" {
		m.settings.setText(m.at.Index, "company-sign-in", "optional")
	}
	p.Version = m.at.Index
	m.want.action = cmp.Or(when(p.Issuer == "", "turned"), "set") + " company sign-in"
	m.provider = p
	m.issuer.set(m.at.Index, p.Issuer)
	m.hasRules.set(m.at.Index, !p.Everybody && len(p.Domains)+len(p.Groups) > 0)
	m.startSessionAges()
	m.resetSessionAges(func(a *Account) bool { return !sameClient && m.isLinked(a, Now) })
	return chat.OK
}

// refuseRequirement returns the reason why company-sign-in can't be set to "required", or chat.OK. An administrator
// must be linked first.
func (m *Model) refuseRequirement() chat.Code {
	tried := first(m.accounts, func(a *Account) bool {
		return a.getsWarnings() && m.isLinked(a, Now) && !a.ssoIdentity.now().removed
	})
	return when(m.Setting("company-sign-in") != "required",
		cmp.Or(when(m.provider.Issuer == "", chat.NoProvider), when(tried == nil, chat.LinkNeeded)))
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

func (m *Model) notAdmitted(c chat.Claims) chat.Result {
	return chat.Result{Code: chat.NotAdmitted, Label: when(len(m.provider.Domains) > 0 && c.Domain == "", "unverified")}
}

func (m *Model) refuseClaims(p chat.Proof) chat.Code {
	return cmp.Or(when(m.provider.Issuer == "", chat.NoProvider),
		when(p.Way != chat.ByProvider, chat.BadProof), p.Refusal,
		when(p.Version != m.provider.Version, chat.ProofSpent), when(p.Claims.Subject == "", chat.BadProof))
}

func (m *Model) refuseIdentity(a *Account, c chat.Claims) chat.Code {
	return cmp.Or(when(m.Subject(a) != c.Subject, chat.OtherIdentity),
		when(a.ssoIdentity.now().matched && !m.passesRules(c), chat.NotAdmitted))
}

// admission returns the account to link a new identity to, or nil if an account must be created. It also returns the
// invite that this uses.
func (m *Model) admission(c chat.Claims, code chat.InviteHash) (*Account, *invite, chat.Result) {
	if r := m.refuseAddress(c); r.Code != chat.OK {
		return nil, nil, r
	}
	if a := first(m.accounts, func(a *Account) bool {
		return a.Exists() && a.HadReset(code, Now) && m.at.Time < a.reset.now().expires
	}); a != nil {
		if !m.passesRules(c) {
			return nil, nil, m.notAdmitted(c)
		}
		return a, nil, refusal(m.checkMethodStrength(a, chat.ByPassword))
	}
	v := m.openInvite(code)
	waiting := filter(m.accounts, func(a *Account) bool {
		return a.Exists() && a.claimAddress != "" && a.claimAddress == c.Address
	})
	switch {
	case code != chat.InviteHash{} && v == nil:
		return nil, nil, refusal(chat.NoSuchInvite)
	case len(waiting) == 1 && (v != nil || m.passesRules(c)):
		return waiting[0], when(!m.passesRules(c) || (v != nil && len(v.namedAt(Now)) > 0), v), chat.Result{}
	case v == nil && !m.matchesRule(c):
		return nil, nil, m.notAdmitted(c)
	case m.settings.registration == "closed":
		return nil, nil, refusal(chat.RegistrationClosed)
	case v == nil && first(m.accounts, func(a *Account) bool { return m.mayBeLeaver(a, c) }) != nil:
		m.observer.RecordMark(coverage.LeaverRefused)
		return nil, nil, chat.Result{Code: chat.NotAdmitted, Label: "suspended-name"}
	}
	return nil, v, chat.Result{}
}

// mayBeLeaver reports whether the account is a suspended, unlinked user's and shares a name with the claims.
func (m *Model) mayBeLeaver(a *Account, c chat.Claims) bool {
	if !a.Exists() || !a.Suspended || a.IsIntegration() || m.isLinked(a, Now) {
		return false
	}
	names := func(claim string) bool { return strings.HasPrefix(lower(claim)+"@", a.lowerName+"@") }
	sharesDisplayName := c.DisplayName != "" && lower(c.DisplayName) == lower(a.profile.now().displayName)
	return names(c.Username) || names(c.Address) || slices.ContainsFunc(c.Aliases, names) || sharesDisplayName
}

func (m *Model) admitIdentity(e *Entry, d *Device, c chat.SignIn) chat.Result {
	claims := e.proof().Claims
	a, v, r := m.admission(claims, e.Evidence.Invite)
	if r = cmp.Or(
		r, refusal(when(d != nil, chat.DeviceInUse)), refusal(when(a != nil && a.Suspended, chat.Suspended)),
	); r.Code != chat.OK {
		return r
	}
	if v != nil {
		v.uses.set(m.at.Index, v.uses.now()-1)
	}
	if a == nil {
		a = m.addNewcomer(cmp.Or(c.Name, claims.Username), cmp.Or(v, &invite{}))
	} else {
		m.observer.RecordMark(cmp.Or(when(a.HadReset(e.Evidence.Invite, Now), coverage.LinkedByInvite),
			coverage.ClaimedByAddress))
		m.recordPasswordChange(a)
		m.endAllDevices(a, byProvider)
		if m.followsStops() {
			m.revoke(a, 0)
		}
		m.want.action = "claimed the account"
	}
	m.welcome(v, a)
	m.linkAccount(a, claims.Subject)
	m.announceAdmission(a, claims, v != nil)
	r = m.admitDevice(e, nil, a, chat.Login(c))
	r.Label = a.Name
	r.Sent = a.since == m.at.Index
	return r
}

func (m *Model) addNewcomer(wish string, v *invite) *Account {
	name := wish
	for n := 2; m.refuseName(name, m.lastBearer(name), true).Code != chat.OK; n++ {
		name = fmt.Sprint(wish, n)
	}
	m.observer.RecordMark(coverage.JoinedByProvider)
	a := m.addAccount(name)
	m.setRole(a, m.takeAdminUse(v), v.guest)
	m.joinAsNewcomer(a)
	return a
}

func (m *Model) linkAccount(a *Account, subject string) {
	m.setCredential(a, false)
	a.factors.set(m.at.Index, nil)
	a.reset.set(m.at.Index, resetLink{})
	a.ssoIdentity.set(m.at.Index, ssoLink{issuer: m.provider.Issuer, subject: subject})
	for _, d := range a.Devices {
		d.signedIn = m.at.Time
	}
}

func (m *Model) linkProvider(e *Entry, d *Device) chat.Result {
	a := d.Account
	p := e.proof()
	switch code := cmp.Or(when(a.IsIntegration(), chat.IsBot), when(!m.hasRecentAuth(d), chat.ProofNeeded), m.refuseClaims(p)); {
	case code != chat.OK:
		return refusal(code)
	case m.isLinked(a, Now):
		return m.prove(e, d)
	case m.linkedTo(p.Claims.Subject) != nil:
		return refusal(chat.OtherIdentity)
	case m.refuseAddress(p.Claims).Code != chat.OK:
		return m.refuseAddress(p.Claims)
	case !m.passesRules(p.Claims):
		return m.notAdmitted(p.Claims)
	}
	m.linkAccount(a, p.Claims.Subject)
	m.signOutOthers(a, "the link to SSO")
	m.recordSignIn(e, d)
	m.want.action = "linked the account"
	return chat.Result{}
}

func (m *Model) unlink(a *Account) {
	if a.ssoIdentity.now().issuer == "" {
		return
	}
	ender := "an operator"
	if by := m.want.caller; by != nil {
		ender = "the administrator " + by.Name
	}
	m.recordPasswordChange(a)
	m.setCredential(a, false)
	m.endAllDevices(a, ender)
	m.removeEmail(a)
	m.revoke(a, 0)
	m.want.action = "unlinked " + a.Name
}

func (m *Model) logOutAtProvider(c chat.EndProviderSession) (r chat.Result) {
	r.Code = m.refuseClaims(chat.Proof{Way: chat.ByProvider, Version: c.Version,
		Claims: chat.Claims{Subject: c.Subject + c.Session}})
	ends := func(p proof) bool { return p.issuedAt <= c.IssuedAt && cmp.Or(c.Session, p.session) == p.session }
	for _, a := range when(r.Code == chat.OK, m.accounts) {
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
