package chat

import (
	"cmp"
	"slices"
	"strings"

	"parley/core/chat/internal/chars"
	"parley/core/chat/internal/codec"
)

// This file adds, removes and lists 2FA methods: authenticator apps (RFC 6238) and passkeys. An account's first factor
// comes with recovery codes. auth_factor_proof.go decides whether a code or signature is accepted, and
// docs/internals/rules/factors.md specifies the rules.

// The errors for changes to second factors.
const (
	// NoSuchFactor means that the account has no authenticator app or passkey with that ID.
	// Rejected: check the ID with `parley factor list`.
	NoSuchFactor Code = "E_NO_SUCH_FACTOR"
	// TooManyPasskeys means that the account already has 20 passkeys.
	// Rejected: remove a passkey first.
	TooManyPasskeys Code = "E_TOO_MANY_PASSKEYS"
)

// RecoveryCodes is the number of recovery codes in a set.
const RecoveryCodes = 10

const (
	maxPasskeys     = 20
	recoveryHashLen = 32
)

// Passkey is the public part of a WebAuthn credential.
type Passkey struct {
	Credential string // credential ID, unique in the cluster
	Key        string // public key in COSE format
	Host       string // relying party ID: the host name at which browsers offer the passkey
	Name       string // label chosen by the owner
}

func (k Passkey) wellFormed() bool {
	validCredential := k.Credential != "" && len(k.Credential) <= 1023
	validKey := k.Key != "" && len(k.Key) <= 4096
	validHost := k.Host != "" && len(k.Host) <= 253 && chars.PrintableASCII(k.Host)
	return validCredential && validKey && validHost
}

func validTOTPSecret(seed string) bool { return 16 <= len(seed) && len(seed) <= 64 }

// NewFactor is the 2FA method that a user is enrolling: an authenticator app or a passkey, recovery codes, or both.
type NewFactor struct {
	Seed     string // the authenticator app's secret
	Passkey  Passkey
	Recovery string // concatenated SHA-256 hashes of the codes
}

func (n *NewFactor) wellFormed(first bool) bool {
	switch key := n.Passkey != (Passkey{}); {
	case (first || n.Recovery != "") && len(n.Recovery) != RecoveryCodes*recoveryHashLen:
		return false
	case n.Seed != "":
		return validTOTPSecret(n.Seed) && !key
	case key:
		return n.Passkey.wellFormed()
	}
	return !first && n.Recovery != ""
}

func (n *NewFactor) fields(v *codec.Visitor) {
	v.Text(&n.Seed, &n.Passkey.Credential, &n.Passkey.Key, &n.Passkey.Host, &n.Passkey.Name, &n.Recovery)
}

// factors holds the 2FA methods of one account. An account that has this value cannot sign in with only its password.
// It includes an authenticator app or a passkey, unless those were lost to store corruption or revoked by a password
// change.
type factors struct {
	app            authenticatorApp // zero if there is no app
	passkeys       []*storedPasskey
	recoveryHashes string // concatenated hashes of the unused recovery codes

	failedAttempts uint64 // wrong codes since the last accepted factor
	lockedUntil    int64  // cluster time until which the app's codes are rejected
	// lastChallengeIndex is the log index at which a passkey was last used or added. WebAuthn challenges issued before
	// it are invalid.
	lastChallengeIndex uint64
}

// factorMetadata records when a 2FA method, either an authenticator app or a passkey, was added and last used.
type factorMetadata struct {
	id          uint64 // log index of the entry that added the factor
	added, used int64  // dates of creation and last use
	counter     uint64 // the last accepted time step of an app, or the signature counter of a passkey
}

type authenticatorApp struct {
	factorMetadata
	totpSecret string
}

type storedPasskey struct {
	factorMetadata
	Passkey
}

func comparePasskey(k *storedPasskey, id uint64) int { return cmp.Compare(k.id, id) }

func (a *account) hasFactors() bool { return a.extra != nil && a.extra.factors != nil }

// factors returns a read-only copy of the account's 2FA state, or the zero value if it has none.
func (a *account) factors() factors {
	if !a.hasFactors() {
		return factors{}
	}
	return *a.extra.factors
}

func (f factors) count() uint64 { return bit(f.app.id != 0) + uint64(len(f.passkeys)) }

func (f factors) passkey(id uint64) *storedPasskey { return lookup(f.passkeys, id, comparePasskey) }

// mutableFactors returns an account's factors for modification, creating them if necessary, and marks their row as
// changed.
func (au *Auth) mutableFactors(a *account) *factors {
	if !a.hasFactors() {
		a.editExtras().factors = &factors{}
	}
	au.s.touchRow(factorTable, rowKey{uint64(a.uid)})
	return a.extra.factors
}

// AddFactor adds a 2FA method to the caller's account. The leader verifies the method and attaches it to the log entry
// as a ByNewFactor proof. A new authenticator app or new recovery codes replace the old ones. The device must have
// authenticated recently.
type AddFactor struct{}

func (AddFactor) info() Info {
	return Info{Kind: 223, Name: "addfactor", Level: Upkeep, From: FromAccounts, Rate: Writing,
		Ways: waysOf(ByNewFactor)}
}

func (c AddFactor) fields(*codec.Visitor) Command { return c }

func (AddFactor) apply(s *State, x execution) {
	a := x.caller()
	unproved := s.auth.requireRecent(x)
	in, _ := s.auth.signInOf(x.device)
	// The account has no factor yet, so a recent password is enough.
	if x.at.Time < in.recentAuthUntil && s.auth.checkMethod(a, in.method) == FactorNeeded {
		unproved = OK
	}
	if x.out.Result.Code = cmp.Or(
		s.auth.refuseIf2FAUnsupported(a), unproved, s.auth.refuseEnrolment(x.at, a, x.evidence.Proof),
	); x.out.Result.Code != OK {
		return
	}
	if n := x.evidence.Proof.Factor; (n.Seed != "" && a.factors().app.id != 0) || (n.Recovery != "" && a.hasFactors()) {
		// Revoke pending device approvals and single-use passwords, or whoever has the old 2FA method could use one to
		// replace the new method.
		s.auth.revokeSignInGrants(a)
		s.auth.endOtherProofs(x.device)
	}
	s.auth.consumeProof(x, a)
	// Count the device as signed in with 2FA. Otherwise its next sensitive command would ask for a one-time code, and
	// the current code has just been used.
	if in.method == ByPassword {
		in.method = ByNewFactor
		putRow(s, &s.auth.signIns, in)
	}
}

// refuseIf2FAUnsupported returns an error code if an account cannot use 2FA.
func (au *Auth) refuseIf2FAUnsupported(a *account) Code {
	switch {
	case au.s.settings.OpenAuth:
		return NoPasswords
	case a.program:
		return IsBot
	case au.s.sso.isLinked(a):
		return CompanySignIn
	}
	return OK
}

func (au *Auth) refuseEnrolment(at Stamp, a *account, p *Proof) Code {
	switch {
	case p == nil || p.Way != ByNewFactor:
		return BadProof
	case p.Refusal != OK:
		return p.Refusal
	case !p.Factor.wellFormed(!a.hasFactors()), au.passkeyOwners[p.Factor.Passkey.Credential] != nil:
		return BadProof
	case p.Factor.Passkey == Passkey{}:
		return OK
	case a.factors().isChallengeExpired(at, p.Challenge):
		return ProofSpent
	case len(a.factors().passkeys) >= au.s.sizes.Passkeys:
		return TooManyPasskeys
	}
	return OK
}

func (au *Auth) enrolFactor(at Stamp, a *account, p *Proof) {
	f := au.mutableFactors(a)
	use := factorMetadata{id: at.Index, added: at.Date, counter: p.Counter}
	if p.Factor.Seed != "" {
		f.app = authenticatorApp{use, strings.Clone(p.Factor.Seed)}
	}
	if p.Factor.Passkey != (Passkey{}) {
		f.lastChallengeIndex = at.Index
		au.putPasskey(a, use, p.Factor.Passkey)
		au.s.touchRow(passkeyTable, rowKey{uint64(a.uid), use.id})
	}
	f.recoveryHashes = cmp.Or(strings.Clone(p.Factor.Recovery), f.recoveryHashes)
}

func (au *Auth) putPasskey(a *account, use factorMetadata, k Passkey) {
	k = Passkey{strings.Clone(k.Credential), strings.Clone(k.Key), strings.Clone(k.Host),
		strings.Clone(cleanLabel(k.Name))}
	f := a.extra.factors
	f.passkeys = insert(f.passkeys, &storedPasskey{use, k}, use.id, comparePasskey)
	au.passkeyOwners[k.Credential] = a
}

// RemoveFactor removes the caller's app or one of its passkeys. Removing the last factor also removes the recovery
// codes. The device must have authenticated recently.
type RemoveFactor struct{ ID uint64 }

func (RemoveFactor) info() Info {
	return Info{Kind: 224, Name: "removefactor", Level: Upkeep, From: FromAccounts, Rate: Writing,
		WhenDiskIsShort: true}
}

func (c RemoveFactor) fields(v *codec.Visitor) Command {
	v.Number(&c.ID)
	return c
}

func (c RemoveFactor) apply(s *State, x execution) {
	a := x.caller()
	if x.out.Result.Code = cmp.Or(s.auth.requireRecent(x),
		s.auth.refuseToRemoveFactor(a, c.ID)); x.out.Result.Code != OK {
		return
	}
	switch f := s.auth.mutableFactors(a); {
	case f.count() == 1:
		s.auth.dropFactors(a)
	case f.app.id == c.ID:
		f.app = authenticatorApp{}
	default:
		s.auth.dropPasskey(a, f.passkey(c.ID))
	}
	s.auth.revokeSignInGrants(a)
	s.auth.endOtherProofs(x.device)
}

func (au *Auth) refuseToRemoveFactor(a *account, id uint64) Code {
	switch f := a.factors(); {
	case id == 0 || (f.app.id != id && f.passkey(id) == nil):
		return NoSuchFactor
	case f.count() == 1 && au.requires2FA(a):
		return FactorNeeded
	}
	return OK
}

// ResetFactors removes all 2FA methods of a user who has lost them. The password and devices are unaffected.
// Result.Discarded counts the removed factors. An administrator's device must have authenticated recently.
type ResetFactors struct{ Name string }

func (ResetFactors) info() Info {
	return Info{Kind: 225, Name: "resetfactors", Level: Upkeep, From: FromAdmins | FromOperators, Rate: Unlimited,
		WhenDiskIsShort: true}
}

func (c ResetFactors) fields(v *codec.Visitor) Command {
	v.Text(&c.Name)
	return c
}

func (c ResetFactors) apply(s *State, x execution) {
	switch a := s.admin.findTargetAccount(x.callerUID(), c.Name, x.out); {
	case a == nil:
	case x.device != nil && s.auth.requireRecent(x) != OK:
		x.out.Result = Result{Code: ProofNeeded}
	case a.hasFactors():
		x.out.Name = a.name
		x.out.Result.Discarded = a.factors().count()
		s.auth.dropFactors(a)
		s.auth.revokeSignInGrants(a)
		// Make all devices authenticate again, or the lost phone could add a new 2FA method.
		s.auth.endOtherProofs(&device{owner: a})
	}
}

func (ResetFactors) audit(out *Outcome) string {
	if out.Name == "" {
		return ""
	}
	return "removed the second factors of " + out.Name
}

func (au *Auth) dropFactors(a *account) {
	if !a.hasFactors() {
		return
	}
	for _, k := range slices.Backward(au.mutableFactors(a).passkeys) {
		au.dropPasskey(a, k)
	}
	a.extra.factors = nil
}

func (au *Auth) dropPasskey(a *account, k *storedPasskey) {
	a.extra.factors.passkeys = without(a.extra.factors.passkeys, k.id, comparePasskey)
	delete(au.passkeyOwners, k.Credential)
	au.s.revocations.forgetPasskeyOrEmail(a, k.id)
	au.s.touchRow(passkeyTable, rowKey{uint64(a.uid), k.id})
}

// Factor describes an app or a passkey to its owner.
type Factor struct {
	ID      uint64
	Passkey bool

	Name, Host, Credential string // passkeys only

	Added, Used int64 // dates; Used is 0 before the first use
}

// FactorList lists an account's 2FA methods: the app, then the passkeys, oldest first.
type FactorList struct {
	List     []Factor
	Recovery int // number of unused recovery codes
}

// IsOn reports whether signing in needs a second factor. Only recovery codes are left if a password change has removed
// the last passkey.
func (l FactorList) IsOn() bool { return len(l.List) > 0 || l.Recovery > 0 }

// Factors lists the second factors of a live account.
func (au *Auth) Factors(uid UID) FactorList {
	f := au.s.byUID(uid).factors()
	l := FactorList{Recovery: len(f.recoveryHashes) / recoveryHashLen}
	if f.app.id != 0 {
		l.List = append(l.List, Factor{ID: f.app.id, Added: f.app.added, Used: f.app.used})
	}
	for _, k := range f.passkeys {
		l.List = append(l.List, Factor{k.id, true, k.Name, k.Host, k.Credential, k.added, k.used})
	}
	return l
}

// HasFactors reports whether a device is signed in to an account that uses 2FA.
func (au *Auth) HasFactors(dev DeviceID) bool {
	d := au.s.devices[dev]
	return d != nil && d.owner.hasFactors()
}

// HasPasskeys reports whether any account has a passkey.
func (au *Auth) HasPasskeys() bool { return len(au.passkeyOwners) > 0 }

// fillAccountSummary fills in the 2FA fields of the administrators' view of an account.
func (f factors) fillAccountSummary(shown *Account) {
	shown.App = f.app.id != 0
	shown.Passkeys = len(f.passkeys)
	if shown.Passkeys > 0 {
		shown.PasskeyHost = f.passkeys[shown.Passkeys-1].Host
	}
}
