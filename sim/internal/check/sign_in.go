package check

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	"parley/core/store"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/describe"
	"parley/sim/internal/proofs"
)

// The "sign-in" checker verifies that no accepted authentication method is weaker than the account requires, and that
// each credential proof works only once. It examines the commands that have succeeded, and the proofs that users really
// presented with them. It reads only the authentication method from an entry's evidence, so it also catches a leader
// that has verified the wrong thing. The model checks that valid proofs are accepted.

const ofSignIn = "sign-in"

func signInChecker() Checker {
	return Checker{
		Name:   ofSignIn,
		Demand: "authentication is as strong as the account requires, one-time credentials work once, and removal at the SSO provider signs out all devices but an outage signs out none",
		Begin: func(k *Checks) Hooks {
			s := &signInCheck{k: k, accounts: map[chat.UID]*credentials{},
				lastAuthByDevice:    map[session.DeviceID]timedAuthorization{},
				usedProofs:          map[string]raft.Index{},
				tokenReplacedInTerm: map[string]raft.Term{}, tokens: map[uint64]*storedRefreshToken{}}
			k.signIn = s
			return Hooks{Applied: s.applied, Stepped: s.stepped, Settled: s.checkWarnings}
		},
	}
}

// authStrength classifies how strongly a proof authenticates a user.
type authStrength string

const (
	passwordOnly authStrength = "a password or link alone"
	secondFactor authStrength = "a second factor"
	companySSO   authStrength = "SSO sign-in"
	byRescueLink authStrength = "a rescue"
)

// authorizationLifetime is how long a user's authentication counts as recent, and how long a device approval or a
// single-use password is valid.
const authorizationLifetime = int64(10 * time.Minute)

// timedAuthorization is a permission that expires. It is either a recent authentication on one device, or a secret that
// signs in another device.
type timedAuthorization struct {
	authStrength
	until  int64
	secret chat.InviteHash
}

// credentials are an account's authentication methods other than its password.
type credentials struct {
	issuer, subject string
	address         string     // the email address that may claim the account through SSO
	lastSSOSignIn   raft.Index // the entry of the last SSO sign-in
	admittedByRule  bool       // admitted by an SSO rule, so the user must keep matching the rules

	factors        []secondFactorKey
	recoveryCodes  string
	authorizations [chat.BySinglePassword + 1]timedAuthorization // indexed by chat.Way
}

// secondFactorKey is an authenticator app or a passkey.
type secondFactorKey struct {
	id        raft.Index
	seed, key string
}

type signInCheck struct {
	renameSignOuts []*renameSignOut

	k                *Checks
	provider         chat.Provider
	accounts         map[chat.UID]*credentials
	lastAuthByDevice map[session.DeviceID]timedAuthorization
	// usedProofs holds the log index at which each single-use credential, such as a one-time code, was used.
	usedProofs map[string]raft.Index

	tokens              map[uint64]*storedRefreshToken // refresh tokens, keyed by the entry that last stored or updated them
	exchanges           []codeExchange
	refreshes           []*refreshRequest
	tokenReplacedInTerm map[string]raft.Term // the term that committed the replacement of each refresh token

	entry *raft.Entry // the entry that is being checked
}

// proofKey identifies the credential that a user presented with a command. All attempts of a command that use the same
// authentication method carry the same credential.
type proofKey struct {
	commandID
	method chat.Way
}

func proofKeyOf(c *replica.Call, way chat.Way) proofKey {
	return proofKey{commandID{numbered{c.Device, c.DSeq}, fingerprint(c.Command)}, way}
}

// RecordProof records the credential that a simulated user presents with a call, so that the checker can later compare it with
// what the cluster accepted.
func (k *Checks) RecordProof(c *replica.Call, p *proofs.Proof) {
	k.presentedProofs[proofKeyOf(c, p.Method)] = p
}

// RecordedProof returns the credential that was presented with an earlier attempt of the call's command, or nil.
func (k *Checks) RecordedProof(c *replica.Call, way chat.Way) *proofs.Proof {
	return k.presentedProofs[proofKeyOf(c, way)]
}

// authMethodAt returns the authentication method that the command in a committed entry has used.
func (k *Checks) authMethodAt(i raft.Index) chat.Way {
	if evidence, _ := store.EvidenceOf(k.Log[i-1].Data); evidence.Proof != nil {
		return evidence.Proof.Way
	}
	return chat.ByPassword
}

func (s *signInCheck) credentialsOf(uid chat.UID) *credentials {
	if s.accounts[uid] == nil {
		s.accounts[uid] = &credentials{}
	}
	return s.accounts[uid]
}

func (s *signInCheck) isLinked(c *credentials) bool {
	return c.issuer != "" && c.issuer == s.provider.Issuer
}

func (s *signInCheck) require(holds bool, format string, args ...any) {
	s.k.Looked(ofSignIn)
	if !holds {
		s.k.fail(ofSignIn, "%s\nit is entry %d: %s",
			fmt.Sprintf(format, args...), s.entry.Index, describe.Entry(*s.entry))
	}
}

func (s *signInCheck) applied(a AppliedCommand) {
	if a.Outcome.Result.Code != chat.OK || s.k.reporter.Failed() {
		return
	}
	s.entry = a.Entry
	switch a.Command.(type) {
	case chat.ResetFactors, chat.Unlink:
		// Only an administrator's device sends these commands, because an operator's would be wrapped in
		// chat.ByOperator.
		req, _ := s.k.RequestAt(a.Entry.Index)
		s.checkFreshProof(s.k.Ledger.Devices[req.Device], true)
	}
	switch uid := a.Outcome.Result.UID; cmd := unwrapOperatorCommand(a.Command).(type) {
	case chat.Signup, chat.Login, chat.UseReset, chat.SignIn, chat.Prove, chat.Passwd, chat.DeleteAccount,
		chat.LinkProvider, chat.AddFactor, chat.RemoveFactor, chat.ApproveDevice, chat.CreateSinglePassword:
		req, _ := s.k.RequestAt(a.Entry.Index)
		p := &proofs.Proof{}
		if way := s.k.authMethodAt(a.Entry.Index); way != chat.ByPassword {
			p = s.k.presentedProofs[proofKey{commandIDOf(&req), way}]
			if way == chat.ByFreshProof { // the leader also requires this if an account with 2FA sends its password
				p = &proofs.Proof{Method: way}
			}
		}
		s.require(p != nil, "a command succeeded with a credential that nobody presented")
		if p != nil {
			s.checkDeviceCommand(s.k.Ledger.Devices[req.Device], cmd, p)
		}
	case chat.ResetPassword, chat.SetPassword:
		s.recordPasswordSet(s.credentialsOf(uid))
	case chat.ResetFactors:
		s.credentialsOf(uid).factors = nil
		s.credentialsOf(uid).recoveryCodes = ""
	case chat.Unlink:
		s.credentialsOf(uid).issuer = ""
	case chat.CreateRescue:
		s.credentialsOf(uid).authorizations[chat.ByRescue] = timedAuthorization{byRescueLink,
			int64(a.Entry.Time) + cmd.LifeNs, cmd.Hash}
	case chat.SetClaimAddress:
		s.credentialsOf(cmd.Account).address = cmd.Address
	case chat.SetProvider:
		s.setProvider(cmd.Provider)
	case chat.MoveProvider:
		s.moveProvider(cmd)
	case chat.ConfirmRestore:
		s.provider.Epoch = cmd.Epoch
	case chat.Warn:
		s.checkRuleWarningEnd(cmd, a.Outcome)
	case chat.Refreshed:
		s.checkTokenRefreshed(cmd, a.Outcome)
		s.checkRenameSignOuts(a.Outcome)
	case chat.RefreshFailed:
		s.refreshFailed(cmd, a.Outcome)
		s.checkRenameSignOuts(a.Outcome)
	}
	s.recordSoleTokenHolder()
}

func (s *signInCheck) recordPasswordSet(c *credentials) {
	s.require(!s.isLinked(c), "an SSO-linked account was given a password")
	c.issuer = ""
	clear(c.authorizations[:])
}

func (s *signInCheck) checkDeviceCommand(d *Device, cmd chat.Command, p *proofs.Proof) {
	c := s.credentialsOf(d.UID)
	until := int64(s.entry.Time) + authorizationLifetime
	switch cmd := cmd.(type) {
	case chat.Prove:
		s.lastAuthByDevice[d.ID] = timedAuthorization{authStrength: s.verifyProof(d, p), until: until}
	case chat.Passwd, chat.DeleteAccount:
		if p.Method != chat.ByPassword {
			s.checkFreshProof(d, true)
		}
	case chat.LinkProvider:
		s.checkFreshProof(d, false)
		s.linkAccount(c, p.Grant)
		s.lastAuthByDevice[d.ID] = timedAuthorization{authStrength: s.verifyProof(d, p), until: until}
	case chat.AddFactor:
		if s.checkFreshProof(d, false) == passwordOnly {
			s.lastAuthByDevice[d.ID] = timedAuthorization{authStrength: secondFactor, until: s.lastAuthByDevice[d.ID].until}
		}
		s.enrolSecondFactor(c, p)
	case chat.RemoveFactor:
		s.checkFreshProof(d, true)
		// Passkeys that a password change has removed stay in the list until here, because the account still needs 2FA.
		passkeys := s.k.Ledger.Model.Account(d.UID).Factors().Passkeys
		c.factors = slices.DeleteFunc(c.factors, func(f secondFactorKey) bool {
			isLeft := slices.ContainsFunc(passkeys, func(key chatmodel.Factor) bool { return key.ID == uint64(f.id) })
			return uint64(f.id) == cmd.ID || (f.key != "" && !isLeft)
		})
		if len(c.factors) == 0 {
			c.recoveryCodes = ""
		}
	case chat.ApproveDevice:
		c.authorizations[chat.ByApproval] = timedAuthorization{s.checkFreshProof(d, true), until,
			chatmodel.ApprovalHash(cmd.Code[:])}
	case chat.CreateSinglePassword:
		c.authorizations[chat.BySinglePassword] = timedAuthorization{s.checkFreshProof(d, true), until, cmd.Hash}
	default:
		s.checkSignIn(d, cmd, p)
	}
	switch cmd.(type) {
	case chat.ApproveDevice, chat.CreateSinglePassword:
		t := s.newestToken(s.k.Ledger.Model.Account(d.UID))
		s.require(t == nil || s.unconfirmedSince(t) == 0,
			"an account that the SSO provider has not confirmed approved a device")
	case chat.Passwd, chat.UseReset:
		s.recordPasswordSet(c)
	}
}

// checkSignIn checks a command that has signed a device in.
func (s *signInCheck) checkSignIn(d *Device, cmd chat.Command, p *proofs.Proof) {
	in, passwordless := cmd.(chat.SignIn)
	alone := slices.Contains([]chat.Way{chat.ByProvider, chat.ByPasskey, chat.ByApproval, chat.ByRescue}, p.Method)
	s.require(alone == passwordless,
		"a device was signed in with an authentication method that its command did not use")
	if c := s.credentialsOf(d.UID); p.Method == chat.ByProvider && !s.isLinked(c) {
		s.checkFirstSSOSignIn(d.UID, p.Grant)
	}
	if a := s.k.Ledger.Model.Account(d.UID); a != nil && uint64(d.UID) == uint64(s.entry.Index) && p.Grant != nil {
		s.require(!p.Grant.ConfirmsName || a.Name == in.Name,
			"an account was created with a name that its user had not accepted")
	}
	has := s.verifyProof(d, p)
	s.checkStrength(d.UID, has, true)
	if p.Method != chat.ByPassword && p.Method != chat.BySinglePassword &&
		(p.Method != chat.ByApproval || len(d.Outcomes) > 1) {
		s.lastAuthByDevice[d.ID] = timedAuthorization{authStrength: has,
			until: int64(s.entry.Time) + authorizationLifetime}
	}
}

// checkStrength verifies that an authentication of the given strength is sufficient for an account. bySettings is false
// for commands that add what the team's settings require, such as the account's first 2FA method.
func (s *signInCheck) checkStrength(uid chat.UID, has authStrength, bySettings bool) {
	m := s.k.Ledger.Model
	c := s.credentialsOf(uid)
	needs := has
	switch a := cmp.Or(m.Account(uid), &chatmodel.Account{}); {
	case has == byRescueLink, a.IsIntegration(), !s.k.w.Plan().Password:
	case s.isLinked(c), bySettings && m.Setting("company-sign-in") == "required" && !a.WasGuest(uint64(s.entry.Index)):
		needs = companySSO
	case len(c.factors) > 0, bySettings && m.Setting("second-factor") == "required":
		needs = secondFactor
	}
	s.require(has == needs, "%s was accepted for an account that requires %s", has, needs)
}

// checkFreshProof verifies that a device has authenticated its user in the last ten minutes, and returns the strength
// of that proof.
func (s *signInCheck) checkFreshProof(d *Device, bySettings bool) authStrength {
	last := s.lastAuthByDevice[d.ID]
	s.require(int64(s.entry.Time) < last.until,
		"a device changed its account's authentication methods without recent reauthentication")
	s.checkStrength(d.UID, last.authStrength, bySettings)
	return last.authStrength
}

// verifyProof checks that a presented credential belongs to the device's account and is unused, and returns its
// strength. The "accounts" checker verifies passwords.
func (s *signInCheck) verifyProof(d *Device, p *proofs.Proof) authStrength {
	c := s.credentialsOf(d.UID)
	switch p.Method {
	case chat.ByPassword:
		return passwordOnly
	case chat.ByProvider:
		s.verifyGrant(c, p.Grant)
		return companySSO
	case chat.ByNewFactor:
		s.require(len(c.factors) == 0, "a new second factor was accepted in place of the account's existing one")
		s.enrolSecondFactor(c, p)
	case chat.ByRecoveryCode:
		s.require(!p.Mistyped && slices.Contains(chatmodel.RecoveryCodes(c.recoveryCodes), p.Recovery),
			"a recovery code was accepted that the account does not have")
		s.markProofUsed("a recovery code", d.UID, p.Recovery)
	case chat.ByCode, chat.ByPasskey:
		own := slices.ContainsFunc(c.factors,
			func(f secondFactorKey) bool { return f.seed == p.Seed && f.key == p.Passkey.Key })
		s.require(own && !p.Mistyped, "a code or passkey was accepted that is not the account's")
		s.markFactorUsed(p)
	default:
		given := c.authorizations[p.Method]
		secret := p.Secret
		if p.Method == chat.ByApproval {
			secret = chatmodel.ApprovalHash(d.Token[:])
		}
		s.require(given.secret == secret && int64(s.entry.Time) < given.until,
			"an approval, single-use password or rescue link was accepted that is wrong, used or expired")
		c.authorizations[p.Method] = timedAuthorization{}
		return given.authStrength
	}
	return secondFactor
}

func (s *signInCheck) markProofUsed(what string, name ...any) {
	key := fmt.Sprintln(name...)
	s.require(s.usedProofs[key] == 0, "%s was accepted twice\nentry %d already used it", what, s.usedProofs[key])
	s.usedProofs[key] = s.entry.Index
}

func (s *signInCheck) markFactorUsed(p *proofs.Proof) {
	if p.Seed != "" {
		s.markProofUsed("a one-time code", p.Seed, p.Counter)
	} else {
		s.markProofUsed("a passkey's signature", p.Passkey.Key, p.Challenge)
	}
}

func (s *signInCheck) enrolSecondFactor(c *credentials, p *proofs.Proof) {
	s.require(p.Method == chat.ByNewFactor && !p.Mistyped && !s.isLinked(c),
		"a second factor was added without a valid code, or to an SSO-linked account")
	if p.Recovery != "" {
		c.recoveryCodes = p.Recovery
	}
	if p.Seed != "" || p.Passkey.Key != "" {
		c.factors = slices.DeleteFunc(c.factors, func(old secondFactorKey) bool { return old.seed != "" && p.Seed != "" })
		c.factors = append(c.factors, secondFactorKey{s.entry.Index, p.Seed, p.Passkey.Key})
		s.markFactorUsed(p)
	}
}
