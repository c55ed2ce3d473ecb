package chat

import (
	"cmp"
	"slices"
)

// This file decides whether a one-time code, recovery code or passkey signature is accepted.
//
// Each of these may be used only once, and guesses must be limited. A server that tracked this in its own memory would
// accept a code again after a restart or failover. However, Apply has neither a wall clock nor cryptography.
//
// The work is therefore split. The leader verifies the proof outside the state machine
// (core/replica/admission_proofs.go) and records the result in the entry, such as the time step that a code belongs to.
// Apply then checks that result against the replicated state. A code must be for a later time step than the last
// accepted code, a recovery code must still be on the account's list, and a passkey challenge must not predate the
// account's last use of a passkey.
//
// The entry that uses a proof also spends it, so only the first of two concurrent attempts succeeds, whichever servers
// lead. Wrong codes go through the log too, which makes the failure count and the lockout survive crashes. The entry
// names the app or passkey that was checked, so the proof is not accepted if that factor has been replaced in the
// meantime.

// The errors of 2FA at sign-in.
const (
	// CodeNeeded means that the password or reset link is correct, but the account requires 2FA.
	// Rejected: sign in with a one-time code, recovery code or passkey. If your client does not support these, create a
	// single-use password in the web app.
	CodeNeeded Code = "E_CODE_NEEDED"
	// FactorNeeded means that `second-factor` is `required`, and the account has no 2FA method or would
	// lose its last one.
	// Rejected: add an authenticator app or passkey. The web app and `parley login` prompt for this at sign-in.
	FactorNeeded Code = "E_FACTOR_NEEDED"
	// BadCode means that the one-time code is wrong, or the recovery code is wrong or has already been used.
	// Rejected: enter the app's current code. If that also fails, check the clocks on the phone and the servers.
	BadCode Code = "E_BAD_CODE"
	// CodeUsed means that this one-time code, or a later one, has already been used.
	// Rejected: wait until the app shows the next code.
	CodeUsed Code = "E_CODE_USED"
	// CodesLocked means that one-time codes are temporarily locked after five or more failed attempts. `Result.Seq`
	// contains the remaining time in seconds.
	// Rejected: wait, or use a recovery code or passkey. If the attempts were not yours, change your password.
	CodesLocked Code = "E_CODES_LOCKED"
)

// The fifth wrong code locks the app's codes, and each further failure doubles the lockout, up to a day. An attacker
// who knows the password gets fewer than 400 guesses in a year in which the owner does not sign in, and each guess has
// a chance of 3 in a million.
const (
	failuresBeforeLock = 5
	firstLockNs        = 30 * second
	longestLockNs      = dayNs
)

func (w Way) isSecondFactor() bool {
	return waysOf(ByCode, ByRecoveryCode, ByPasskey, ByNewFactor).Has(w)
}

// requires2FA reports whether the second-factor setting requires 2FA for an account.
func (au *Auth) requires2FA(a *account) bool {
	return au.s.settings.RequireFactor && au.refuseIf2FAUnsupported(a) == OK && !au.mustLink(a)
}

func (au *Auth) mustEnrol(a *account) bool { return au.requires2FA(a) && !a.hasFactors() }

// TOTPSecret returns the secret and ID of an account's authenticator app, so that the leader can verify a one-time code
// outside the state machine. Both are zero if there is no app.
func (au *Auth) TOTPSecret(uid UID) (seed string, id uint64) {
	if a := au.s.byUID(uid); a != nil {
		return a.factors().app.totpSecret, a.factors().app.id
	}
	return "", 0
}

// FindPasskey looks up a passkey by credential ID, so that the leader can verify a signature outside the state machine.
// It returns zero values if there is none.
func (au *Auth) FindPasskey(credential string) (key Passkey, owner UID, id uint64) {
	if a := au.passkeyOwners[credential]; a != nil {
		for _, k := range a.factors().passkeys {
			if k.Credential == credential {
				return k.Passkey, a.uid, k.id
			}
		}
	}
	return Passkey{}, 0, 0
}

// refuseFactorProof returns an error code unless a one-time code, recovery code, passkey signature or newly enrolled
// 2FA method is acceptable. It changes nothing except the count of wrong codes and the lockout.
func (au *Auth) refuseFactorProof(at Stamp, a *account, p *Proof) Code {
	switch f := a.factors(); {
	case p.Way == ByCode:
		return au.refuseOneTimeCode(at, a, p)
	case p.Way == ByPasskey:
		return f.refusePasskey(at, p)
	case p.Way == ByNewFactor && a.hasFactors():
		// The account already has 2FA, and the password alone must not be enough to replace it.
		return CodeNeeded
	case p.Way == ByNewFactor:
		return cmp.Or(au.refuseIf2FAUnsupported(a), au.refuseEnrolment(at, a, p))
	case p.Refusal != OK || f.findRecoveryCode(p.Data) < 0:
		// Recovery codes have 80 bits and need no lockout, so the owner can sign in while an attacker is guessing.
		return BadCode
	}
	return OK
}

func (au *Auth) refuseOneTimeCode(at Stamp, a *account, p *Proof) Code {
	switch f := a.factors(); {
	case f.app.id == 0:
		return BadCode
	case p.Version != f.app.id:
		return Retry
	case at.Time < f.lockedUntil:
		return CodesLocked
	case p.Refusal != OK:
		au.mutableFactors(a).countFailure(at)
		return BadCode
	case p.Counter <= f.app.counter:
		return CodeUsed
	}
	return OK
}

func (f *factors) countFailure(at Stamp) {
	if f.failedAttempts++; f.failedAttempts >= failuresBeforeLock {
		f.lockedUntil = at.Time + min(int64(firstLockNs)<<min(f.failedAttempts-failuresBeforeLock, 20), longestLockNs)
	}
}

// refusal converts a sign-in error code to a Result. If one-time codes are locked out, it adds the remaining seconds.
func (a *account) refusal(at Stamp, code Code) Result {
	if code == CodesLocked {
		return Result{Code: code, Seq: uint64((a.factors().lockedUntil - at.Time + second - 1) / second)}
	}
	return Result{Code: code}
}

func (f factors) refusePasskey(at Stamp, p *Proof) Code {
	switch k := f.passkey(p.Version); {
	case p.Refusal != OK:
		return p.Refusal
	case k == nil:
		return BadProof
	case f.isChallengeExpired(at, p.Challenge):
		return ProofSpent
	case p.Counter != 0 && p.Counter <= k.counter:
		// A counter that has not increased suggests a cloned passkey. Synced passkeys report 0.
		return BadProof
	}
	return OK
}

// isChallengeExpired reports whether a passkey challenge that was issued at a log index is no longer valid. Challenges
// are never stored, so unauthenticated clients can safely request any number of them. An index in the future means that
// the log has been rolled back since.
func (f factors) isChallengeExpired(at Stamp, issued uint64) bool {
	return issued < f.lastChallengeIndex || issued >= at.Index
}

// findRecoveryCode returns the offset of a recovery code's hash in f.recoveryHashes, or -1.
func (f factors) findRecoveryCode(hash string) int {
	for i := 0; i < len(f.recoveryHashes); i += recoveryHashLen {
		if f.recoveryHashes[i:i+recoveryHashLen] == hash {
			return i
		}
	}
	return -1
}

// consumeFactorProof marks a one-time code, recovery code or passkey challenge as used, or enrols the new 2FA method,
// after the command that presented it has succeeded.
func (au *Auth) consumeFactorProof(at Stamp, a *account, p *Proof) {
	f := au.mutableFactors(a)
	f.failedAttempts = 0
	f.lockedUntil = 0
	switch p.Way {
	case ByCode:
		f.app.counter = p.Counter
		f.app.used = at.Date
	case ByRecoveryCode:
		for i := f.findRecoveryCode(p.Data); i >= 0; i = f.findRecoveryCode(p.Data) {
			f.recoveryHashes = f.recoveryHashes[:i] + f.recoveryHashes[i+recoveryHashLen:]
		}
	case ByPasskey:
		k := f.passkey(p.Version)
		k.counter = max(k.counter, p.Counter)
		k.used = at.Date
		f.lastChallengeIndex = at.Index
		au.s.touchRow(passkeyTable, rowKey{uint64(a.uid), k.id})
	case ByNewFactor:
		au.enrolFactor(at, a, p)
	}
}

// UsersWithUnusablePasskeys returns the unsuspended users who have passkeys but none for any of hosts, and the hosts of
// their newest passkeys.
func (au *Auth) UsersWithUnusablePasskeys(hosts []string) (people, madeAt []string) {
	for _, a := range au.s.byKey {
		keys := a.factors().passkeys
		works := false
		for _, k := range keys {
			works = works || slices.Contains(hosts, k.Host)
		}
		if len(keys) > 0 && !works && !a.suspended {
			people = append(people, a.name)
			madeAt = append(madeAt, keys[len(keys)-1].Host)
		}
	}
	slices.Sort(madeAt)
	return people, slices.Compact(madeAt)
}
