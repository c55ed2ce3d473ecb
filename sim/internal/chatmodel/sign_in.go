package chatmodel

import (
	"cmp"
	"slices"

	"parley/core/chat"
	"parley/sim/internal/coverage"
)

// This file models authentication methods, recent authentication and temporary credentials, as specified in
// docs/internals/rules/sign-in.md. The model trusts the verification result that the leader attaches to an entry,
// because the "sign-in" checker verifies it.

const recentAuthLifetime = hour / 6

// authentication records how and when a device last authenticated. A device approval or single-use password stores that
// of the device that created it.
type authentication struct {
	method     chat.Way
	session    string
	issuedAt   int64
	freshUntil int64
}

// temporaryCredential is a device approval, a single-use password or a rescue link. The zero value means that there is
// none.
type temporaryCredential struct {
	authentication
	hash    chat.InviteHash
	entry   uint64
	expires int64
}

// ApprovalHash returns the part of a terminal's token or approval code that a device approval stores.
func ApprovalHash(token []byte) (hash chat.InviteHash) {
	copy(hash[:10], token)
	return hash
}

// Grant returns the secret of the account's temporary credential for an authentication method, or zero. a may be nil.
func (a *Account) Grant(way chat.Way) chat.InviteHash {
	if a == nil || int(way) >= len(a.temporaryCredentials) {
		return chat.InviteHash{}
	}
	return a.temporaryCredentials[way].hash
}

func (a *Account) revokeTemporaryCredentials() {
	a.temporaryCredentials[chat.ByApproval] = temporaryCredential{}
	a.temporaryCredentials[chat.BySinglePassword] = temporaryCredential{}
}

func (m *Model) hasGrant(a *Account, way chat.Way) bool {
	return m.stamp.Time < a.temporaryCredentials[way].expires
}

// WasGuest reports whether the account was a guest after an entry, or just before it if that entry deleted the account.
func (a *Account) WasGuest(pos uint64) bool {
	return a.guest.at(pos - valueIf(a.until == pos, uint64(1)))
}

// HadReset reports whether the account had a reset link with this code at a log position.
func (a *Account) HadReset(code chat.InviteHash, pos uint64) bool {
	return code != chat.InviteHash{} && a.resetLink.at(pos).hash == code
}

func (e *Entry) proof() chat.Proof {
	if e.Evidence.Proof == nil {
		return chat.Proof{}
	}
	return *e.Evidence.Proof
}

// hasWrongMethod reports whether the entry's proof uses an authentication method that its command doesn't accept.
func (e *Entry) hasWrongMethod() bool {
	var takes []chat.Way
	switch e.Command.(type) {
	case chat.Signup, chat.AddFactor:
		takes = []chat.Way{chat.ByNewFactor}
	case chat.Login:
		takes = []chat.Way{chat.ByCode, chat.ByRecoveryCode, chat.ByNewFactor, chat.BySinglePassword}
	case chat.UseReset:
		takes = []chat.Way{chat.ByCode, chat.ByRecoveryCode, chat.ByNewFactor}
	case chat.SignIn:
		takes = []chat.Way{chat.ByProvider, chat.ByPasskey, chat.ByApproval, chat.ByRescue}
	case chat.Prove:
		takes = []chat.Way{chat.ByProvider, chat.ByPasskey, chat.ByCode, chat.ByRecoveryCode}
	case chat.LinkProvider:
		takes = []chat.Way{chat.ByProvider}
	case chat.Passwd, chat.DeleteAccount:
		takes = []chat.Way{chat.ByFreshProof}
	}
	return e.Evidence.Proof != nil && !slices.Contains(takes, e.Evidence.Proof.Way)
}

func (m *Model) signInCommand(e *Entry, d *Device, cmd chat.Command) chat.Result {
	switch c := cmd.(type) {
	case chat.SignIn:
		return m.signIn(e, d, c)
	case chat.Prove:
		return m.reauthenticate(e, d)
	case chat.ApproveDevice:
		return errorResult(m.createTemporaryCredential(d, chat.ByApproval, ApprovalHash(c.Code[:])))
	case chat.CreateSinglePassword:
		return errorResult(m.createTemporaryCredential(d, chat.BySinglePassword, c.Hash))
	case chat.CreateRescue:
		r := m.validateResetLink(nil, chat.CreateReset(c), day)
		if r.Code == chat.OK {
			m.Account(r.UID).temporaryCredentials[chat.ByRescue] = temporaryCredential{hash: c.Hash,
				expires: m.stamp.Time + c.LifeNs}
			m.expected.auditPrefix = "made a rescue link for " + c.Name
		}
		return r
	case chat.AddFactor:
		return errorResult(m.addFactor(e, d))
	case chat.RemoveFactor:
		return errorResult(m.removeFactor(d, c))
	case chat.ResetFactors:
		return m.resetFactors(d, c)
	}
	return m.providerCommand(e, d, cmd)
}

// checkMethodStrength returns an error if an authentication method is too weak for the account, given its SSO link and second
// factors.
func (m *Model) checkMethodStrength(a *Account, way chat.Way) chat.Code {
	switch {
	case a.IsIntegration() || way == chat.ByRescue:
		return chat.OK
	case m.isLinked(a, Now):
		return valueIf(way != chat.ByProvider, chat.CompanySignIn)
	case way == chat.ByProvider:
		return chat.NoProvider
	}
	return valueIf(a.hasFactors(Now) && !isSecondFactor(way), chat.CodeNeeded)
}

// validateAuthMethod is like checkMethodStrength, but also rejects methods that the cluster's settings don't allow.
func (m *Model) validateAuthMethod(a *Account, way chat.Way) chat.Code {
	required := cmp.Or(valueIf(m.mustLink(a, Now), chat.LinkNeeded),
		valueIf(m.needsFactor(a, Now) && !isSecondFactor(way), chat.FactorNeeded))
	return cmp.Or(m.checkMethodStrength(a, way), valueIf(way != chat.ByRescue, required))
}

func (m *Model) validateProof(a *Account, p chat.Proof) chat.Result {
	switch {
	case isSecondFactor(p.Way):
		return m.validateFactor(a, p)
	case p.Way == chat.ByProvider:
		return errorResult(cmp.Or(m.validateClaims(p), m.validateIdentity(a, p.Claims)))
	}
	return errorResult(valueIf(p.Way == chat.BySinglePassword &&
		(!m.hasGrant(a, p.Way) || a.temporaryCredentials[p.Way].entry != p.Version),
		chat.Retry))
}

// effectiveProof returns the authentication by which a sign-in or reauthentication is judged. A device approval or a
// single-use password counts as the authentication of the device that created it.
func (m *Model) effectiveProof(a *Account, p chat.Proof) authentication {
	if p.Way == chat.ByApproval || p.Way == chat.BySinglePassword {
		return a.temporaryCredentials[p.Way].authentication
	}
	return authentication{p.Way, p.Claims.Session,
		p.Claims.IssuedAt + valueIf(p.Way != chat.ByProvider, m.stamp.Date/1000),
		valueIf(!p.Claims.OldSession, m.stamp.Time+recentAuthLifetime)}
}

func (m *Model) validateSignIn(e *Entry, a *Account) chat.Result {
	r := m.validateProof(a, e.proof())
	if r.Code == chat.OK {
		r.Code = m.validateAuthMethod(a, m.effectiveProof(a, e.proof()).method)
		m.markIf(r.Code != chat.OK, coverage.AuthMethodTooWeak)
	}
	return r
}

// recordSignIn updates a device after a successful sign-in. Signing in with only a password or a single-use password
// doesn't count as a fresh proof, and an approval counts only for a device that was already open.
func (m *Model) recordSignIn(e *Entry, d *Device) {
	p := e.proof()
	if d.hasSignInTime = d.hasSignInTime || p.Way != chat.ByPassword || m.hasSessionAgeLimit(); d.hasSignInTime {
		d.signedIn = m.stamp.Time
		d.lastAuth = m.effectiveProof(d.Account, p)
	}
	if p.Way == chat.ByPassword || p.Way == chat.BySinglePassword ||
		(p.Way == chat.ByApproval && d.since == m.stamp.Index) {
		d.lastAuth.freshUntil = 0
	}
	m.markProofUsed(d.Account, p)
}

func (m *Model) markProofUsed(a *Account, p chat.Proof) {
	m.markIf(p.Way == chat.ByApproval, coverage.ApprovalUsed)
	m.markIf(p.Way == chat.BySinglePassword, coverage.SinglePasswordUsed)
	switch {
	case isSecondFactor(p.Way):
		m.markFactorUsed(a, p)
	case p.Way == chat.ByProvider:
		m.signedInAtProvider(a, p)
	default:
		a.temporaryCredentials[p.Way] = temporaryCredential{}
	}
}

func (m *Model) signIn(e *Entry, d *Device, c chat.SignIn) chat.Result {
	p := e.proof()
	a := m.Account(p.Account)
	unknown := cmp.Or(p.Refusal, chat.BadProof)
	switch p.Way {
	case chat.ByProvider:
		if code := m.validateClaims(p); code != chat.OK {
			return errorResult(code)
		}
		if a = m.linkedTo(p.Claims.Subject); a == nil {
			return m.admitIdentity(e, d, c)
		}
		if m.validateIdentity(a, p.Claims) != chat.OK {
			return m.notAdmittedResult(p.Claims)
		}
	case chat.ByApproval:
		a = m.accountWithGrant(c.Name, p.Way, ApprovalHash(c.Token[:]))
	case chat.ByRescue:
		a = m.accountWithGrant(c.Name, p.Way, e.Evidence.Invite)
		unknown = chat.NoSuchReset
	}
	switch {
	case a == nil || !a.Exists():
		return errorResult(unknown)
	case d != nil && d.Account != a:
		return errorResult(chat.DeviceInUse)
	case a.Suspended:
		return errorResult(chat.Suspended)
	}
	r := m.signInWithProof(e, d, a, chat.Login(c))
	if r.Code != chat.OK {
		return r
	}
	r.Label = a.Name
	if p.Way == chat.ByRescue {
		m.observer.RecordMark(coverage.Rescued)
		m.expected.auditPrefix = "signed in with an operator's rescue link"
		if m.Unclaimed(a, Now) {
			m.setCredential(a, false)
		}
	}
	return r
}

// accountWithGrant returns the account that has a valid temporary credential with this secret, or nil. An empty name
// matches any account.
func (m *Model) accountWithGrant(name string, way chat.Way, hash chat.InviteHash) *Account {
	return firstMatch(m.accounts, func(a *Account) bool {
		holdsSecret := a.Exists() && m.hasGrant(a, way) && a.Grant(way) == hash
		return holdsSecret && (name == "" || lowerASCII(name) == a.lowerName)
	})
}

func (m *Model) reauthenticate(e *Entry, d *Device) chat.Result {
	a := d.Account
	p := e.proof()
	if p.Way != chat.ByProvider && p.Way != chat.ByPasskey && m.passwordChanged(e, a) {
		return errorResult(chat.Retry)
	}
	if r := cmp.Or(
		m.validateProof(a, p), errorResult(m.checkMethodStrength(a, p.Way)),
		errorResult(valueIf(p.Claims.OldSession, chat.ProofNeeded)),
	); r.Code != chat.OK {
		return r
	}
	d.lastAuth = m.effectiveProof(a, p)
	if !d.hasSignInTime || m.validateAuthMethod(a, p.Way) == chat.OK {
		d.hasSignInTime = true
		d.signedIn = m.stamp.Time
	}
	m.markProofUsed(a, p)
	return chat.Result{}
}

// hasRecentAuth reports whether a device has authenticated recently, with a method that is strong enough for its
// account.
func (m *Model) hasRecentAuth(d *Device) bool {
	return m.stamp.Time < d.lastAuth.freshUntil && m.checkMethodStrength(d.Account, d.lastAuth.method) == chat.OK
}

func (m *Model) requireRecentAuth(d *Device) chat.Code {
	code := m.validateAuthMethod(d.Account, d.lastAuth.method)
	return cmp.Or(valueIf(code == chat.LinkNeeded, code),
		valueIf(code != chat.OK || !m.hasRecentAuth(d), chat.ProofNeeded))
}

// requireReauthentication makes all the account's devices reauthenticate before their next sensitive change, except for
// the device given, which may be nil.
func (a *Account) requireReauthentication(but *Device) {
	for _, d := range a.Devices {
		d.lastAuth.freshUntil = valueIf(d == but, d.lastAuth.freshUntil)
	}
}

// validateReauth checks a command that requires the current password or a fresh proof.
func (m *Model) validateReauth(e *Entry, d *Device) chat.Code {
	if e.proof().Way == chat.ByFreshProof {
		return m.requireRecentAuth(d)
	}
	return valueIf(m.passwordChanged(e, d.Account), chat.Retry)
}

func (m *Model) createTemporaryCredential(d *Device, way chat.Way, hash chat.InviteHash) chat.Code {
	code := cmp.Or(valueIf(d.Account.IsIntegration(), chat.IsBot), m.requireRecentAuth(d),
		valueIf(d.Account.LastRefreshFailed(), chat.ProofNeeded),
		valueIf(hash == chat.InviteHash{}, chat.BadProof))
	if code == chat.OK {
		d.Account.temporaryCredentials[way] = temporaryCredential{d.lastAuth, hash, m.stamp.Index,
			m.stamp.Time + recentAuthLifetime}
	}
	return code
}

// setCredential gives an account a password, or marks it as claimed without one. It revokes the SSO link, temporary
// credentials and emailed links that could substitute for the old password.
func (m *Model) setCredential(a *Account, password bool) {
	a.passwordSetAt = m.stamp.Index
	a.claimAddress = ""
	a.isUnclaimedImport.set(m.stamp.Index, false)
	a.noPassword.set(m.stamp.Index, !password)
	a.ssoIdentity.set(m.stamp.Index, ssoLink{})
	a.tokens = nil
	m.cancelEmailedLinks(a)
	clear(a.temporaryCredentials[:])
}
