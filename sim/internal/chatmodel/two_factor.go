package chatmodel

import (
	"cmp"
	"slices"
	"time"

	"parley/core/chat"
	"parley/sim/internal/coverage"
)

// This file models 2FA, as specified in docs/internals/rules/factors.md. Workloads generate only valid, new seeds and
// passkeys.

// Factors holds the second factors of one account.
type Factors struct {
	App      Factor // the authenticator app; zero if none
	Passkeys []Factor
	Recovery []string // unused codes

	failures          int
	lockedUntil       int64
	minChallengeIndex uint64 // challenges issued before this index are invalid
}

// Factor is an authenticator app or a passkey.
type Factor struct {
	ID      uint64
	Seed    string
	Passkey chat.Passkey
	Counter uint64

	added, used int64
	lastDevice  chat.DeviceID // the last device to add or use a passkey
}

// RecoveryCodes splits the concatenated recovery codes of an enrolment.
func RecoveryCodes(all string) (list []string) {
	for ; all != ""; all = all[32:] {
		list = append(list, all[:32])
	}
	return list
}

func isSecondFactor(way chat.Way) bool {
	return way == chat.ByCode || way == chat.ByRecoveryCode || way == chat.ByPasskey || way == chat.ByNewFactor
}

func (a *Account) hasFactors(pos uint64) bool { return a.factors.at(pos) != nil }

// HasNoFactorLeft reports whether the account needs a second factor but has none left, not even a recovery code. a
// may be nil.
func (a *Account) HasNoFactorLeft() bool {
	return a != nil && a.hasFactors(Now) && len(a.Factors().all())+len(a.Factors().Recovery) == 0
}

// Factors returns a copy of the account's second factors.
func (a *Account) Factors() Factors { return a.factorsAt(Now) }

func (a *Account) factorsAt(pos uint64) (f Factors) {
	if a.hasFactors(pos) {
		f = *a.factors.at(pos)
		f.Passkeys = slices.Clone(f.Passkeys)
		f.Recovery = slices.Clone(f.Recovery)
	}
	return f
}

func (f Factors) all() []Factor {
	return append(valueIf(f.App.ID != 0, []Factor{f.App}), f.Passkeys...)
}

func (f Factors) passkey(id uint64) int {
	return slices.IndexFunc(f.Passkeys, func(key Factor) bool { return key.ID == id })
}

func (m *Model) needsFactor(a *Account, pos uint64) bool {
	return m.settings.displayValues["second-factor"].at(pos) == "required" && m.validateMayUse2FA(a, pos) == chat.OK &&
		!m.mustLink(a, pos)
}

// validateMayUse2FA returns the reason why an account can't use 2FA, or chat.OK.
func (m *Model) validateMayUse2FA(a *Account, pos uint64) chat.Code {
	return cmp.Or(valueIf(!m.settings.passwords, chat.NoPasswords), valueIf(a.IsIntegration(), chat.IsBot),
		valueIf(m.isLinked(a, pos), chat.CompanySignIn))
}

func (m *Model) validateChallenge(a *Account, p chat.Proof) chat.Code {
	return valueIf(p.Challenge < a.Factors().minChallengeIndex || p.Challenge >= m.stamp.Index, chat.ProofSpent)
}

func (m *Model) validateEnrolment(a *Account, p chat.Proof) chat.Code {
	key := p.Factor.Passkey.Key != ""
	codes := p.Factor.Recovery != ""
	standsAlone := codes && (key || p.Factor.Seed != "")
	whole := standsAlone || (a.hasFactors(Now) && p.Factor != chat.NewFactor{})
	taken := key && slices.ContainsFunc(m.accounts, func(other *Account) bool {
		return other.Exists() && slices.ContainsFunc(other.Factors().Passkeys, func(f Factor) bool {
			return f.Passkey.Credential == p.Factor.Passkey.Credential
		})
	})
	return cmp.Or(p.Refusal, valueIf(p.Way != chat.ByNewFactor || !whole || taken, chat.BadProof),
		valueIf(key, m.validateChallenge(a, p)),
		valueIf(key && len(a.Factors().Passkeys) >= m.sizes.Passkeys, chat.TooManyPasskeys))
}

func (m *Model) validateFactor(a *Account, p chat.Proof) chat.Result {
	switch f := a.Factors(); p.Way {
	case chat.ByNewFactor:
		return errorResult(cmp.Or(valueIf(a.hasFactors(Now), chat.CodeNeeded), m.validateMayUse2FA(a, Now),
			m.validateEnrolment(a, p)))
	case chat.ByRecoveryCode:
		return errorResult(valueIf(p.Refusal != chat.OK || !slices.Contains(f.Recovery, p.Data), chat.BadCode))
	case chat.ByPasskey:
		i := f.passkey(p.Version)
		copied := i >= 0 && p.Counter != 0 && p.Counter <= f.Passkeys[i].Counter
		return errorResult(cmp.Or(p.Refusal, valueIf(i < 0, chat.BadProof), m.validateChallenge(a, p),
			valueIf(copied, chat.BadProof)))
	}
	return m.validateOneTimeCode(a, p)
}

// validateOneTimeCode checks an authenticator app's code, and counts a wrong code towards the lockout.
func (m *Model) validateOneTimeCode(a *Account, p chat.Proof) chat.Result {
	const second = int64(time.Second)
	switch f := a.Factors(); {
	case f.App.ID == 0:
		return errorResult(chat.BadCode)
	case p.Version != f.App.ID:
		return errorResult(chat.Retry)
	case m.stamp.Time < f.lockedUntil:
		m.observer.RecordMark(coverage.CodesLocked)
		return chat.Result{Code: chat.CodesLocked, Seq: uint64((f.lockedUntil-m.stamp.Time-1)/second + 1)}
	case p.Refusal != chat.OK:
		if f.failures++; f.failures >= 5 {
			f.lockedUntil = m.stamp.Time + min(day, 30*second<<min(f.failures-5, 12))
		}
		a.factors.set(m.stamp.Index, &f)
		return errorResult(chat.BadCode)
	case p.Counter <= f.App.Counter:
		m.observer.RecordMark(coverage.CodeRepeated)
		return errorResult(chat.CodeUsed)
	}
	return chat.Result{}
}

func (m *Model) markFactorUsed(a *Account, p chat.Proof) {
	if !a.hasFactors(Now) {
		m.signOutOthers(a, "the set-up of two-factor authentication")
	}
	f := a.Factors()
	added := Factor{ID: m.stamp.Index, Seed: p.Factor.Seed, Passkey: p.Factor.Passkey,
		Counter: p.Counter, added: m.stamp.Date, lastDevice: m.expected.device}
	m.markIf(p.Way != chat.ByNewFactor, coverage.FactorUsed)
	f.failures = 0
	f.lockedUntil = 0
	switch {
	case p.Way == chat.ByCode:
		f.App.Counter = p.Counter
		f.App.used = m.stamp.Date
	case p.Way == chat.ByRecoveryCode:
		f.Recovery = slices.DeleteFunc(f.Recovery, func(code string) bool { return code == p.Data })
	case p.Way == chat.ByPasskey:
		key := &f.Passkeys[f.passkey(p.Version)]
		key.Counter = max(key.Counter, p.Counter)
		key.used = m.stamp.Date
		key.lastDevice = added.lastDevice
		f.minChallengeIndex = m.stamp.Index
	case added.Seed != "":
		f.App = added
	case added.Passkey.Key != "":
		f.Passkeys = append(f.Passkeys, added)
		f.minChallengeIndex = m.stamp.Index
	}
	if p.Factor.Recovery != "" {
		f.Recovery = RecoveryCodes(p.Factor.Recovery)
	}
	a.factors.set(m.stamp.Index, &f)
}

func (m *Model) addFactor(e *Entry, d *Device) chat.Code {
	complies := m.hasRecentAuth(d) && m.needsFactor(d.Account, Now)
	code := cmp.Or(m.validateMayUse2FA(d.Account, Now), valueIf(!complies, m.requireRecentAuth(d)),
		m.validateEnrolment(d.Account, e.proof()))
	if code == chat.OK {
		if a, n := d.Account, e.proof().Factor; a.hasFactors(Now) &&
			(n.Recovery != "" || (n.Seed != "" && a.Factors().App.ID != 0)) {
			a.revokeTemporaryCredentials()
			a.requireReauthentication(d)
		}
		m.markFactorUsed(d.Account, e.proof())
		d.lastAuth.method = cmp.Or(d.lastAuth.method, chat.ByNewFactor)
	}
	return code
}

func (m *Model) removeFactor(d *Device, c chat.RemoveFactor) chat.Code {
	a := d.Account
	f := d.Account.Factors()
	had := len(f.all())
	f.App = valueIf(f.App.ID != c.ID, f.App)
	f.Passkeys = slices.DeleteFunc(f.Passkeys, func(key Factor) bool { return key.ID == c.ID })
	code := cmp.Or(m.requireRecentAuth(d), valueIf(len(f.all()) == had, chat.NoSuchFactor),
		valueIf(had == 1 && m.needsFactor(a, Now), chat.FactorNeeded))
	if code == chat.OK {
		a.factors.set(m.stamp.Index, valueIf(had > 1, &f))
		a.revokeTemporaryCredentials()
		a.requireReauthentication(d)
	}
	return code
}

func (m *Model) resetFactors(d *Device, c chat.ResetFactors) chat.Result {
	r := m.manageUser(m.expected.caller, c.Name, func(*Account) {})
	switch a := m.Account(r.UID); {
	case r.Code != chat.OK:
	case d != nil && m.requireRecentAuth(d) != chat.OK:
		return errorResult(chat.ProofNeeded)
	case a.hasFactors(Now):
		r.Discarded = uint64(len(a.Factors().all()))
		m.expected.auditPrefix = "removed the second factors of " + a.Name
		a.factors.set(m.stamp.Index, nil)
		a.revokeTemporaryCredentials()
		a.requireReauthentication(nil)
	}
	return r
}

func (a *Account) listFactors(pos uint64) *chat.FactorList {
	f := a.factorsAt(pos)
	list := &chat.FactorList{Recovery: len(f.Recovery)}
	for _, one := range f.all() {
		key := one.Passkey
		list.List = append(list.List,
			chat.Factor{ID: one.ID, Passkey: key.Key != "", Name: key.Name, Host: key.Host, Credential: key.Credential,
				Added: one.added, Used: one.used})
	}
	return list
}

// addSignInDetails adds an account's authentication methods to an administrator's listing.
func (m *Model) addSignInDetails(shown *chat.Account, a *Account, pos uint64) {
	f := a.factorsAt(pos)
	shown.OutsideRules = m.isLinked(a, pos) && !a.ssoIdentity.at(pos).matched && m.hasRules.at(pos)
	shown.Linked = m.isLinked(a, pos)
	shown.Removed = m.isLinked(a, pos) && a.ssoIdentity.at(pos).removed && a.ssoIdentity.at(pos).ruleStatus.state == ""
	shown.InDoubt = a.ssoUnconfirmed.at(pos)
	shown.App = f.App.ID != 0
	shown.Passkeys = len(f.Passkeys)
	for _, key := range f.Passkeys {
		shown.PasskeyHost = key.Passkey.Host
	}
}
