package replica

import (
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/session"
)

// This file admits commands that carry a proof, which is a credential that accompanies or replaces a password. Examples
// are SSO codes, one-time codes and passkey signatures.
//
// Verifying a proof needs the network, a clock or cryptography, none of which Apply has. The leader's shell therefore
// verifies it, and the entry carries the result as evidence. Depending on the kind of proof, a command passes through
// up to five stages: a read index, the password check, the shell's verification, hashing a new password, and the log.
//
// The state can change during verification, so the evidence names the version of the provider or factor that was used.
// Apply checks that version and makes the final decision (for 2FA, see core/chat/auth_factor_proof.go). A retry is not
// verified while an earlier attempt is in progress, because a provider accepts each code only once.
//
// A proof that the shell rejects goes into the log too. An earlier attempt with the same command number may have
// succeeded under another leader, so only the log can give the client a final response.

// CheckProof asks the I/O layer to verify a credential, such as an SSO code, one-time code or passkey signature. The
// I/O layer holds the credential for the call identified by Conn and Call.
type CheckProof struct {
	ID   uint64
	Conn Conn
	Call uint64
	Way  chat.Way
	// Provider is the SSO identity provider. It is set only if Way is chat.ByProvider.
	Provider chat.Provider
	// Seed is the secret of the account's authenticator app, if Way is chat.ByCode. It is empty if the account has no
	// such app.
	Seed string
	// Passkey is the stored passkey that the call names, if Way is chat.ByPasskey. It is zero if no account has that
	// passkey.
	Passkey chat.Passkey
}

// ProofChecked is the result of verifying a credential for CheckProof. Busy means that the I/O layer did not attempt
// the verification, so a single-use credential is still valid.
type ProofChecked struct {
	ID   uint64
	Busy bool
	// Proof is the outcome of the verification. The replica fills in its Way, Version and Account fields.
	Proof chat.Proof

	// ConfirmName means that the user must confirm the name before a new account is created (see NameNeeded).
	ConfirmName bool
}

func (ProofChecked) isInput() {}

// NotApproved means that the device has not been approved yet, or the approval has expired.
// Not applied: enter the device's code in the web app. Clients retry automatically.
const NotApproved Code = "E_NOT_APPROVED"

// NameNeeded means that signing in with SSO would create an account, and the caller asked to confirm its name.
// `Result.Label` suggests an available name if one can be derived from the provider's claims.
// Not applied: sign in again with an available name. The web app prompts for one.
const NameNeeded Code = "E_NAME_NEEDED"

// pendingProof is a command that is waiting for the I/O layer to verify its credential, such as an SSO code or a
// passkey signature.
type pendingProof struct {
	request CheckProof
	waiting
	owner    chat.UID // the account that owns the passkey
	factorID uint64   // the ID of the authenticator app or passkey
}

// isSecondFactor reports whether an authentication method is used in addition to a password or a reset link.
func isSecondFactor(way chat.Way) bool {
	return way == chat.ByCode || way == chat.ByRecoveryCode || way == chat.ByNewFactor
}

// admitWay admits a command that specifies an authentication method (chat.Way). It returns false if the command must go
// through the password stage first.
func (m *Machine) admitWay(now time.Duration, w *waiting, out *Output) bool {
	way := w.call.Way
	info := chat.InfoOf(w.call.Command)
	w.evidence.Proof = &chat.Proof{Way: way}
	switch {
	case !info.Ways.Has(way) || way == chat.BySinglePassword || m.chat.Settings().OpenAuth:
		// This authentication method is not allowed here. Apply rejects the command before it looks up any account
		// name.
		w.evidence.Proof = &chat.Proof{Refusal: chat.BadProof}
		m.enqueue(*w, out)
	case way == chat.ByNewFactor && !info.FirstContact:
		// No password is needed to add a second factor, because a recent authentication takes its place.
		m.askProof(*w, out)
	case isSecondFactor(way) || info.SetsPassword:
		return false
	case way == chat.ByApproval && m.signInAccount(w) == 0:
		// This response only asks the client to retry, so it is safe even if the state is stale.
		m.door.traceless(w.origin())
		m.refuseFor(&w.call, NotApproved, time.Second, out)
	case way == chat.ByProvider || way == chat.ByPasskey:
		m.confirm(now, *w, "")
	default:
		m.finishAuthentication(*w, out)
	}
	return true
}

// passwordPassed continues admitting a command whose password was correct or that has no password to check.
func (m *Machine) passwordPassed(w waiting, out *Output) {
	// A password alone must not change or delete an account that uses 2FA. With this evidence, Apply also requires a
	// recent authentication with a second factor.
	isSensitive := w.call.Way == chat.ByPassword && chat.InfoOf(w.call.Command).Ways.Has(chat.ByFreshProof)
	if isSensitive && m.chat.Auth().HasFactors(chat.DeviceID(w.call.Device)) {
		w.evidence.Proof = &chat.Proof{Way: chat.ByFreshProof}
	}
	if isSecondFactor(w.call.Way) {
		m.askProof(w, out)
	} else {
		m.finishAuthentication(w, out)
	}
}

// askProof asks the I/O layer to verify a command's credential, such as an SSO code. A retry must wait for the first
// attempt, because an identity provider accepts each code only once and may revoke its tokens if it sees the code
// again.
func (m *Machine) askProof(w waiting, out *Output) {
	d := &m.door
	if d.waiting[w.ask()].some || slices.ContainsFunc(d.proofs, func(p pendingProof) bool {
		return p.ask() == w.ask()
	}) {
		m.busy(&w, out)
		return
	}
	// Don't use up a single-use credential on a replica that isn't the leader and so couldn't propose the entry.
	if !m.leads() {
		d.traceless(w.origin())
		m.redirect(&w.call, out)
		return
	}
	d.nextID++
	check := CheckProof{ID: d.nextID, Conn: w.call.Conn, Call: w.call.ID, Way: w.call.Way}
	if check.Way == chat.ByProvider {
		check.Provider = m.chat.SSO().Provider()
	}
	if !w.call.Secret || (check.Way == chat.ByProvider && check.Provider.Issuer == "") {
		w.evidence.Proof = &chat.Proof{Way: check.Way, Refusal: chat.BadProof}
		m.enqueue(w, out)
		return
	}
	p := pendingProof{request: check, waiting: w}
	m.findFactor(&p)
	d.proofs = append(d.proofs, p)
	out.Proofs = append(out.Proofs, p.request)
}

func (m *Machine) proofChecked(in ProofChecked, out *Output) {
	i := slices.IndexFunc(m.door.proofs, func(p pendingProof) bool { return p.request.ID == in.ID })
	if i < 0 {
		return
	}
	asked := m.door.proofs[i].request
	w := m.door.proofs[i].waiting
	proof := in.Proof
	proof.Account = m.door.proofs[i].owner
	proof.Version = m.door.proofs[i].factorID
	m.door.proofs = slices.Delete(m.door.proofs, i, i+1)
	if proof.Way = asked.Way; proof.Way == chat.ByProvider {
		proof.Version = asked.Provider.Version
		proof.Claims = asked.Provider.TrimClaims(proof.Claims)
		m.refresher.SignedIn(m.refreshHost(), proof.Claims)
	}
	w.evidence.Proof = &proof
	switch {
	case m.unfit():
		m.redirect(&w.call, out)
	case in.Busy:
		m.busy(&w, out)
	case in.ConfirmName:
		m.requireNameConfirmation(w, out)
	default:
		m.finishAuthentication(w, out)
	}
}

// requireNameConfirmation keeps an SSO sign-in out of the log until the user has accepted the new account's name, which
// can never change. If the name is taken before the entry is applied, Apply appends a number.
func (m *Machine) requireNameConfirmation(w waiting, out *Output) {
	c, signsIn := w.call.Command.(chat.SignIn)
	evidence := chat.Evidence{Proof: w.evidence.Proof, Invite: w.call.Invite}
	proposal, needed := m.chat.SSO().NameToConfirm(c, evidence, m.clusterNow(m.now))
	if !signsIn || !needed {
		m.finishAuthentication(w, out)
		return
	}
	m.door.traceless(w.origin())
	m.reply(&w.call, Reply{Class: session.NotApplied, Code: string(NameNeeded), Pos: m.pos(m.applied),
		Result: chat.Result{Label: proposal}}, out)
}

// finishAuthentication continues admitting a command whose credentials have all been checked. It applies the limit on
// new devices, from which chat.ByRescue is exempt, and hashes any new password before queuing the command.
func (m *Machine) finishAuthentication(w waiting, out *Output) {
	switch uid := m.signInAccount(&w); {
	case uid != 0 && w.call.Way != chat.ByRescue &&
		m.sessions.Authenticate(w.call.Device, w.call.Token) == session.Stranger &&
		m.tooManyLoginsOf(uid, m.now, &w.call, out):
		m.door.traceless(w.origin())
	case chat.InfoOf(w.call.Command).SetsPassword:
		m.askHash(w, out)
	default:
		m.enqueue(w, out)
	}
}

// signInAccount returns the account that a chat.SignIn command would sign in to. It returns 0 for any other command, or
// if the credential has not been verified successfully.
func (m *Machine) signInAccount(w *waiting) chat.UID {
	if c, ok := w.call.Command.(chat.SignIn); ok && w.evidence.Proof != nil && w.evidence.Proof.Refusal == chat.OK {
		return m.chat.SSO().AccountFor(c, w.evidence, m.clusterNow(m.now))
	}
	return 0
}

// trySinglePassword asks the shell to check a login's password against the account's single-use password. It returns
// false if there is no such password or the login uses another method.
func (m *Machine) trySinglePassword(w waiting, out *Output) bool {
	login, _ := w.call.Command.(chat.Login)
	credential, version, ok := m.chat.Auth().SingleUsePassword(login.Name, m.clusterNow(m.now))
	if !ok || w.call.Way != chat.ByPassword {
		return false
	}
	_, w.evidence.Version = m.credential(&w.call)
	w.evidence.Proof = &chat.Proof{Way: chat.BySinglePassword, Version: version}
	out.Verifies = append(out.Verifies,
		Verify{ID: m.keepSecret(w), Conn: w.call.Conn, Call: w.call.ID, Hash: credential})
	return true
}

// findFactor looks up the authenticator app's secret or the passkey that is needed to verify a second factor, and
// records its ID and owner. Apply rejects the command if that factor has been removed from the account in the meantime.
func (m *Machine) findFactor(p *pendingProof) {
	switch info := chat.InfoOf(p.call.Command); p.call.Way {
	case chat.ByPasskey:
		p.request.Passkey, p.owner, p.factorID = m.chat.Auth().FindPasskey(p.call.Passkey)
	case chat.ByCode:
		uid, _, _ := m.chat.DeviceState(chat.DeviceID(p.call.Device))
		if info.FirstContact {
			uid, _ = m.chat.Lookup(info.Account)
		}
		p.request.Seed, p.factorID = m.chat.Auth().TOTPSecret(uid)
	}
}

// noteWrongCode logs a 2FA code that Apply has rejected. The shell's verification can't be used for this: it passes
// reused codes and wrong recovery codes, and it also sees codes from unauthenticated clients with a made-up reset link.
func (m *Machine) noteWrongCode(dev session.DeviceID, origin string, cmd chat.Command, code chat.Code, out *Output) {
	if code != chat.BadCode && code != chat.CodeUsed && code != chat.CodesLocked {
		return
	}
	switch cmd.(type) {
	case chat.Login, chat.UseReset, chat.Prove:
		m.noteGuess(WrongCode, &Call{Device: dev, Origin: origin, Command: cmd}, out)
	}
}
