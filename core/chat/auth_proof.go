package chat

import (
	"cmp"
	"strings"

	"parley/core/chat/internal/codec"
)

// Proof is the leader's verification result for a call that used credentials other than, or in addition to, a password.
// Clients never supply it.
type Proof struct {
	Way Way
	// Refusal is the error with which the leader rejected the credential before proposing the entry, or OK.
	Refusal Code
	Version uint64 // version of the state that it was checked against, such as Provider.Version
	Claims  Claims // only with ByProvider

	// The following fields are for 2FA.
	Account   UID       // the passkey's owner
	Counter   uint64    // the time step of a code, or the signature counter of a passkey
	Data      string    // the SHA-256 of a recovery code
	Challenge uint64    // log index at which a passkey's challenge was issued
	Factor    NewFactor // only with ByNewFactor
}

// The errors for credentials other than passwords, and for commands that need a recent authentication.
const (
	// BadProof means that a credential other than a password is invalid or does not match the command. For SSO, the
	// leader's log shows the cause.
	// Rejected: try signing in again. If that also fails, ask an operator.
	BadProof Code = "E_BAD_PROOF"
	// ProofSpent means that the SSO code or passkey challenge has expired or was already used, or an operator changed
	// the identity provider during sign-in.
	// Rejected: try signing in again. The web app retries once automatically.
	ProofSpent Code = "E_PROOF_SPENT"
	// ProofNeeded means that the command is sensitive, and the user has not authenticated on this device
	// in the last ten minutes.
	// Rejected: confirm your identity, then submit the command again.
	ProofNeeded Code = "E_PROOF_NEEDED"
)

// recentAuthNs is how long an authentication counts as recent, and how long an approval or single-use password is
// valid.
const recentAuthNs = 600 * second

// proof returns the leader's verification result for the caller's credentials, or the zero value if only a password was
// used.
func (ev Evidence) proof() Proof {
	if ev.Proof == nil {
		return Proof{}
	}
	return *ev.Proof
}

// refuseProof returns an error code if the credential that the caller presented is invalid for an account.
// checkMethod decides separately whether the method is strong enough.
func (au *Auth) refuseProof(x execution, a *account) Code {
	switch p := x.evidence.proof(); p.Way {
	case ByPassword, ByApproval, ByRescue: // approvals and rescue links were checked when they identified the account
		return OK
	case BySinglePassword:
		if g, ok := au.grantOf(a, p.Way, x.at.Time); !ok || g.logIndex != p.Version {
			return Retry
		}
		return OK
	case ByProvider:
		return cmp.Or(au.s.sso.refuseClaims(p), au.s.sso.refuseIdentity(a, p.Claims))
	case ByCode, ByRecoveryCode, ByPasskey, ByNewFactor:
		return au.refuseFactorProof(x.at, a, &p)
	}
	return BadProof
}

// consumeProof prevents the caller's single-use credential from being reused, or records an SSO sign-in. It is called
// after the command has succeeded.
func (au *Auth) consumeProof(x execution, a *account) {
	s := au.s
	switch p := x.evidence.proof(); p.Way {
	case ByApproval, ByRescue, BySinglePassword:
		removeRow(s, &au.grants, grantKey(a.uid, p.Way))
		s.revocations.transferGrantToDevice(x, a, p.Way)
	case ByCode, ByRecoveryCode, ByPasskey, ByNewFactor:
		if !a.hasFactors() {
			// The other devices signed in with only a password.
			s.signOutOtherDevices(x, a, "the set-up of two-factor authentication")
		}
		au.consumeFactorProof(x.at, a, &p)
		if p.Way == ByPasskey {
			s.revocations.recordPasskeyOrEmailUse(x, a, p.Version)
		} else if a.factors().passkey(x.at.Index) != nil {
			s.revocations.recordPasskeyOrEmailUse(x, a, x.at.Index)
		}
	case ByProvider:
		s.sso.recordSignIn(x.at, a, p.Claims)
	}
}

// authOrigin describes the original authentication behind a signed-in device, or behind an approval or single-use
// password that such a device created.
type authOrigin struct {
	method          Way
	session         string // the identity provider's session ID, if any
	issuedAt        int64  // Unix seconds, by the provider's clock for SSO and otherwise by the leader's
	recentAuthUntil int64  // cluster time until which the authentication counts as recent; 0: never
}

// originOf describes how and when the caller authenticated. For an approval or single-use password, it describes
// the authentication of the device that created it.
func (au *Auth) originOf(x execution, a *account) authOrigin {
	switch p := x.evidence.proof(); p.Way {
	case ByApproval, BySinglePassword:
		g, _ := au.grantOf(a, p.Way, x.at.Time)
		return g.authOrigin
	case ByProvider:
		o := authOrigin{p.Way, strings.Clone(p.Claims.Session), p.Claims.IssuedAt, x.at.Time + recentAuthNs}
		if p.Claims.OldSession {
			o.recentAuthUntil = 0
		}
		return o
	default:
		return authOrigin{method: p.Way, issuedAt: x.at.Date / 1000, recentAuthUntil: x.at.Time + recentAuthNs}
	}
}

// Prove reauthenticates the user of the calling device, which then counts as recently authenticated for recentAuthNs.
// If the method is strong enough for the account, the device's session age also restarts.
//
// Two weaker proofs are accepted, but have limited use. If SSO is required, an unlinked account can use its proof for
// LinkProvider. An account that is missing required 2FA can use its proof for LinkProvider or AddFactor.
type Prove struct{}

func (Prove) info() Info {
	return Info{
		Kind: 206, Name: "prove", Level: Upkeep, From: FromAccounts, Rate: Writing,
		ChecksPassword: true, WhenDiskIsShort: true, Ways: waysOf(ByProvider, ByCode, ByRecoveryCode, ByPasskey),
	}
}

func (c Prove) fields(*codec.Visitor) Command { return c }

func (Prove) apply(s *State, x execution) {
	a := x.caller()
	method := x.evidence.proof().Way
	if method != ByProvider && method != ByPasskey && s.stale(a, x.evidence) {
		x.out.Result.Code = Retry
		return
	}
	if x.out.Result = a.refusal(x.at,
		cmp.Or(s.auth.refuseProof(x, a), s.auth.checkMethodBeforeLinking(a, method))); x.out.Result.Code != OK {
		return
	}
	if x.evidence.proof().Claims.OldSession {
		x.out.Result.Code = ProofNeeded
		return
	}
	in, hasAge := s.auth.signInOf(x.device)
	in.authOrigin = s.auth.originOf(x, a)
	if !hasAge || s.auth.checkMethod(a, method) == OK {
		in.sessionStart = x.at.Time
	}
	putRow(s, &s.auth.signIns, in)
	s.auth.consumeProof(x, a)
}

// requireRecent returns an error code unless the calling device has authenticated recently, with a method that is
// still strong enough for its account.
func (au *Auth) requireRecent(x execution) Code {
	in, _ := au.signInOf(x.device)
	switch code := au.checkMethod(x.caller(), in.method); {
	case code == LinkNeeded:
		return code
	case code != OK || x.at.Time >= in.recentAuthUntil:
		return ProofNeeded
	}
	return OK
}

// refuseHolder checks the caller of a sensitive command, who must either have supplied the current password or have
// authenticated recently on this device.
func (au *Auth) refuseHolder(at Stamp, d *device, ev Evidence) Code {
	switch {
	case ev.proof().Way == ByFreshProof:
		return au.requireRecent(execution{at: at, device: d})
	case au.s.stale(d.owner, ev):
		return Retry
	}
	return OK
}

// proofMark is the prefix of an encoded Evidence value that contains a Proof. It is a non-canonical varint, so no other
// encoded Evidence starts with it.
const proofMark = "\x80\x00"

func (p *Proof) fields(v *codec.Visitor) {
	v.Byte(&p.Way)
	v.Text(&p.Refusal)
	v.Number(&p.Version)
	p.Claims.fields(v)
	v.Number(&p.Account)
	v.Number(&p.Counter)
	v.Text(&p.Data)
	v.Number(&p.Challenge)
	p.Factor.fields(v)
}
