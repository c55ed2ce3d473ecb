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

	failures    int
	lockedUntil int64
	challenged  uint64 // challenges issued before this index are invalid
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

func isFactor(way chat.Way) bool {
	return way == chat.ByCode || way == chat.ByRecoveryCode || way == chat.ByPasskey || way == chat.ByNewFactor
}

func (a *Account) hasFactors(pos uint64) bool { return a.factors.at(pos) != nil }

// HasRunOutOfFactors reports whether the account needs a second factor but has none left, not even a recovery code. a
// may be nil.
func (a *Account) HasRunOutOfFactors() bool {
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

func (f Factors) all() []Factor { return append(when(f.App.ID != 0, []Factor{f.App}), f.Passkeys...) }

func (f Factors) passkey(id uint64) int {
	return slices.IndexFunc(f.Passkeys, func(key Factor) bool { return key.ID == id })
}

func (m *Model) needsFactor(a *Account, pos uint64) bool {
	return m.settings.texts["second-factor"].at(pos) == "required" && m.refuseFactors(a, pos) == chat.OK &&
		!m.mustLink(a, pos)
}

// refuseFactors returns the reason why an account can't use 2FA, or chat.OK.
func (m *Model) refuseFactors(a *Account, pos uint64) chat.Code {
	return cmp.Or(when(!m.settings.passwords, chat.NoPasswords), when(a.IsIntegration(), chat.IsBot),
		when(m.isLinked(a, pos), chat.CompanySignIn))
}

func (m *Model) refuseChallenge(a *Account, p chat.Proof) chat.Code {
	return when(p.Challenge < a.Factors().challenged || p.Challenge >= m.at.Index, chat.ProofSpent)
}

func (m *Model) refuseEnrolment(a *Account, p chat.Proof) chat.Code {
	key := p.Factor.Passkey.Key != ""
	codes := p.Factor.Recovery != ""
	standsAlone := codes && (key || p.Factor.Seed != "")
	whole := standsAlone || (a.hasFactors(Now) && p.Factor != chat.NewFactor{})
	taken := key && slices.ContainsFunc(m.accounts, func(other *Account) bool {
		return other.Exists() && slices.ContainsFunc(other.Factors().Passkeys, func(f Factor) bool {
			return f.Passkey.Credential == p.Factor.Passkey.Credential
		})
	})
	return cmp.Or(p.Refusal, when(p.Way != chat.ByNewFactor || !whole || taken, chat.BadProof),
		when(key, m.refuseChallenge(a, p)),
		when(key && len(a.Factors().Passkeys) >= m.sizes.Passkeys, chat.TooManyPasskeys))
}

func (m *Model) refuseFactor(a *Account, p chat.Proof) chat.Result {
	switch f := a.Factors(); p.Way {
	case chat.ByNewFactor:
		return refusal(cmp.Or(when(a.hasFactors(Now), chat.CodeNeeded), m.refuseFactors(a, Now),
			m.refuseEnrolment(a, p)))
	case chat.ByRecoveryCode:
		return refusal(when(p.Refusal != chat.OK || !slices.Contains(f.Recovery, p.Data), chat.BadCode))
	case chat.ByPasskey:
		i := f.passkey(p.Version)
		copied := i >= 0 && p.Counter != 0 && p.Counter <= f.Passkeys[i].Counter
		return refusal(cmp.Or(p.Refusal, when(i < 0, chat.BadProof), m.refuseChallenge(a, p),
			when(copied, chat.BadProof)))
	}
	return m.refuseCode(a, p)
}

// refuseCode checks an authenticator app's code, and counts a wrong code towards the lockout.
func (m *Model) refuseCode(a *Account, p chat.Proof) chat.Result {
	const second = int64(time.Second)
	switch f := a.Factors(); {
	case f.App.ID == 0:
		return refusal(chat.BadCode)
	case p.Version != f.App.ID:
		return refusal(chat.Retry)
	case m.at.Time < f.lockedUntil:
		m.observer.RecordMark(coverage.CodesLocked)
		return chat.Result{Code: chat.CodesLocked, Seq: uint64((f.lockedUntil-m.at.Time-1)/second + 1)}
	case p.Refusal != chat.OK:
		if f.failures++; f.failures >= 5 {
			f.lockedUntil = m.at.Time + min(day, 30*second<<min(f.failures-5, 12))
		}
		a.factors.set(m.at.Index, &f)
		return refusal(chat.BadCode)
	case p.Counter <= f.App.Counter:
		m.observer.RecordMark(coverage.CodeRepeated)
		return refusal(chat.CodeUsed)
	}
	return chat.Result{}
}

func (m *Model) spendFactor(a *Account, p chat.Proof) {
	if !a.hasFactors(Now) {
		m.signOutOthers(a, "the set-up of two-factor authentication")
	}
	f := a.Factors()
	added := Factor{ID: m.at.Index, Seed: p.Factor.Seed, Passkey: p.Factor.Passkey,
		Counter: p.Counter, added: m.at.Date, lastDevice: m.want.device}
	m.markIf(p.Way != chat.ByNewFactor, coverage.FactorUsed)
	f.failures = 0
	f.lockedUntil = 0
	switch {
	case p.Way == chat.ByCode:
		f.App.Counter = p.Counter
		f.App.used = m.at.Date
	case p.Way == chat.ByRecoveryCode:
		f.Recovery = slices.DeleteFunc(f.Recovery, func(code string) bool { return code == p.Data })
	case p.Way == chat.ByPasskey:
		key := &f.Passkeys[f.passkey(p.Version)]
		key.Counter = max(key.Counter, p.Counter)
		key.used = m.at.Date
		key.lastDevice = added.lastDevice
		f.challenged = m.at.Index
	case added.Seed != "":
		f.App = added
	case added.Passkey.Key != "":
		f.Passkeys = append(f.Passkeys, added)
		f.challenged = m.at.Index
	}
	if p.Factor.Recovery != "" {
		f.Recovery = RecoveryCodes(p.Factor.Recovery)
	}
	a.factors.set(m.at.Index, &f)
}

func (m *Model) addFactor(e *Entry, d *Device) chat.Code {
	complies := m.hasRecentAuth(d) && m.needsFactor(d.Account, Now)
	code := cmp.Or(m.refuseFactors(d.Account, Now), when(!complies, m.requireRecentAuth(d)),
		m.refuseEnrolment(d.Account, e.proof()))
	if code == chat.OK {
		if a, n := d.Account, e.proof().Factor; a.hasFactors(Now) &&
			(n.Recovery != "" || (n.Seed != "" && a.Factors().App.ID != 0)) {
			a.endGrants()
			a.endProofs(d)
		}
		m.spendFactor(d.Account, e.proof())
		d.proof.way = cmp.Or(d.proof.way, chat.ByNewFactor)
	}
	return code
}

func (m *Model) removeFactor(d *Device, c chat.RemoveFactor) chat.Code {
	a := d.Account
	f := d.Account.Factors()
	had := len(f.all())
	f.App = when(f.App.ID != c.ID, f.App)
	f.Passkeys = slices.DeleteFunc(f.Passkeys, func(key Factor) bool { return key.ID == c.ID })
	code := cmp.Or(m.requireRecentAuth(d), when(len(f.all()) == had, chat.NoSuchFactor),
		when(had == 1 && m.needsFactor(a, Now), chat.FactorNeeded))
	if code == chat.OK {
		a.factors.set(m.at.Index, when(had > 1, &f))
		a.endGrants()
		a.endProofs(d)
	}
	return code
}

func (m *Model) resetFactors(d *Device, c chat.ResetFactors) chat.Result {
	r := m.manageUser(m.want.caller, c.Name, func(*Account) {})
	switch a := m.Account(r.UID); {
	case r.Code != chat.OK:
	case d != nil && m.requireRecentAuth(d) != chat.OK:
		return refusal(chat.ProofNeeded)
	case a.hasFactors(Now):
		r.Discarded = uint64(len(a.Factors().all()))
		m.want.action = "removed the second factors of " + a.Name
		a.factors.set(m.at.Index, nil)
		a.endGrants()
		a.endProofs(nil)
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

// showSignIn adds an account's authentication methods to an administrator's listing.
func (m *Model) showSignIn(shown *chat.Account, a *Account, pos uint64) {
	f := a.factorsAt(pos)
	shown.OutsideRules = m.isLinked(a, pos) && !a.ssoIdentity.at(pos).matched && m.hasRules.at(pos)
	shown.Linked = m.isLinked(a, pos)
	shown.Removed = m.isLinked(a, pos) && a.ssoIdentity.at(pos).removed && a.ssoIdentity.at(pos).ruleStatus.state == ""
	shown.InDoubt = a.inDoubt.at(pos)
	shown.App = f.App.ID != 0
	shown.Passkeys = len(f.Passkeys)
	for _, key := range f.Passkeys {
		shown.PasskeyHost = key.Passkey.Host
	}
}
