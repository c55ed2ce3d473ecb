package chat

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"parley/core/chat/internal/chars"
	"parley/core/chat/internal/codec"
)

// SignIn signs a device in without a password. The credential (SSO, passkey, approval or rescue link) identifies the
// account. With SSO, it may also link or create an account, and Evidence.Invite may be an invite or a reset link. A
// rejected SignIn changes nothing.
//
// The result is the same as for Login. Result.Label is the account's name, and Result.Sent means that the account is
// new.
type SignIn struct {
	// Name is required for a rescue link. For an approval, it optionally restricts the account. For SSO, it is the
	// preferred name of a new account.
	Name     string
	Token    Token
	Label    string
	Takeover bool
}

func (c SignIn) info() Info {
	return Info{
		Kind: 205, Name: "signin", Level: Upkeep, From: FromAccounts, Rate: Unlimited,
		FirstContact: true, Token: c.Token, WhenFenced: true, Ways: waysOf(ByProvider, ByPasskey, ByApproval, ByRescue),
	}
}

func (c SignIn) fields(v *codec.Visitor) Command {
	return SignIn(Login(c).fields(v).(Login))
}

func (c SignIn) apply(s *State, x execution) {
	who, refusal := s.sso.identifySignIn(c, x.evidence, x.at.Time)
	if refusal.Code == OK {
		refusal = s.sso.refuseSignIn(x, c, who)
	}
	x.out.Result = refusal
	if refusal.Code != OK {
		return
	}
	a := who.account
	address := s.mail.invitedAddress(x.evidence.Invite)
	if who.needsLink {
		a = s.sso.linkOrCreateAccount(x, c, who)
		s.sso.announceSignUp(x, a, who)
	}
	s.enter(x, a, c.Label)
	if s.mail.findInvitation(x.evidence.Invite) == nil { // the link was used
		s.mail.offerAddress(x.at, a, address)
	}
	x.out.Result.Label = a.name
	x.out.Result.Sent = who.account == nil
	if x.evidence.proof().Way == ByRescue {
		s.auth.recordRescue(x, a)
	}
}

func (SignIn) audit(out *Outcome) string { return out.Name }

// signInTarget is the account that a SignIn resolves to, and how it is admitted.
type signInTarget struct {
	account   *account // nil if a new account is created
	needsLink bool     // the SSO identity must be linked
	invited   bool     // consumes one use of the invite
}

// identifySignIn resolves the account that a SignIn is for, without changing the state.
func (sso *SSO) identifySignIn(c SignIn, ev Evidence, now int64) (signInTarget, Result) {
	var a *account
	p := ev.proof()
	refusal := BadProof
	switch p.Way {
	case ByProvider:
		if refusal = sso.refuseClaims(p); refusal == OK {
			return sso.resolveSignIn(p.Claims, ev.Invite, now)
		}
	case ByPasskey:
		a = sso.s.byUID(p.Account)
		refusal = cmp.Or(p.Refusal, BadProof)
	case ByApproval:
		a = sso.s.auth.accountWithGrant(c.Name, p.Way, ApprovalCodeOf(c.Token).hash(), now)
	case ByRescue:
		a = sso.s.auth.accountWithGrant(c.Name, p.Way, ev.Invite, now)
		refusal = NoSuchReset
	}
	if a == nil || a.ended != 0 {
		return signInTarget{}, Result{Code: refusal}
	}
	return signInTarget{account: a}, Result{}
}

// AccountFor returns the existing account that a SignIn would be for at a cluster time, or 0.
func (sso *SSO) AccountFor(c SignIn, ev Evidence, now int64) UID {
	if who, refusal := sso.identifySignIn(c, ev, now); refusal.Code == OK && who.account != nil {
		return who.account.uid
	}
	return 0
}

// resolveSignIn decides which account, if any, verified claims give access to. code is the hash of an invite or reset
// link, or zero.
func (sso *SSO) resolveSignIn(c Claims, code InviteHash, now int64) (signInTarget, Result) {
	s := sso.s
	p := &sso.provider
	if a := sso.accountOfSubject(c.Subject); a != nil {
		if sso.refuseIdentity(a, c) != OK {
			return signInTarget{}, p.notAdmittedResult(c)
		}
		return signInTarget{account: a}, Result{}
	}
	if sso.offboardedUserWithAddress(c) != nil {
		return signInTarget{}, Result{Code: NotAdmitted, Label: blockedAddressLabel}
	}
	if s.level >= levelResetsObeySSORules && sso.ResetEvadesRules(c, code, now) {
		return signInTarget{}, p.notAdmittedResult(c)
	}
	if l := s.auth.findOpenReset(code, now); l != nil {
		a := s.byUID(l.account) // a reset link is only as strong as a password
		return signInTarget{account: a, needsLink: true}, Result{Code: s.auth.checkMethodBeforeLinking(a, ByPassword)}
	}
	invited := code != InviteHash{}
	switch a := sso.accountClaimableBy(c.Address); {
	case invited && s.invites.findInvite(code) < 0:
		return signInTarget{}, Result{Code: NoSuchInvite}
	case a != nil && (invited || p.MatchesRules(c)):
		return signInTarget{account: a, needsLink: true, invited: !p.MatchesRules(c) ||
			s.invites.hasRooms(code)}, Result{}
	case !invited && !p.matches(c):
		return signInTarget{}, p.notAdmittedResult(c)
	case s.settings.ClosedRegistration:
		return signInTarget{}, Result{Code: RegistrationClosed}
	case !invited && sso.suspendedUserWithSameName(c) != nil:
		return signInTarget{}, Result{Code: NotAdmitted, Label: suspendedNameLabel}
	}
	return signInTarget{needsLink: true, invited: invited}, Result{}
}

const suspendedNameLabel = "suspended-name" // a Result.Label for NotAdmitted

// suspendedUserWithSameName returns a suspended, unlinked user whose name matches the claims, or nil. Names prove
// nothing, so a match never grants access. It only defers the decision to an administrator, who can invite the user.
func (sso *SSO) suspendedUserWithSameName(c Claims) *account {
	names := c.allIdentifiers()
	shown := chars.Fold(c.DisplayName)
	for i, text := range names {
		names[i] = chars.Fold(accountNameFrom(text))
	}
	for _, a := range sso.s.byKey {
		if !a.suspended || a.program || sso.isLinked(a) {
			continue
		}
		if slices.Contains(names, a.key) || (shown != "" && chars.Fold(a.profile().displayName) == shown) {
			return a
		}
	}
	return nil
}

func (sso *SSO) refuseSignIn(x execution, c SignIn, who signInTarget) Result {
	switch a := who.account; {
	case x.device != nil && (who.needsLink || x.caller() != a):
		return Result{Code: DeviceInUse}
	case a != nil && a.suspended:
		return Result{Code: Suspended}
	case who.needsLink: // the account will have no other device or authentication method
		return Result{}
	}
	return sso.s.refuseDevice(x, who.account, c.Takeover)
}

// linkOrCreateAccount links an account to the caller's SSO identity, creating the account if necessary.
func (sso *SSO) linkOrCreateAccount(x execution, c SignIn, who signInTarget) *account {
	s := sso.s
	a := who.account
	claims := x.evidence.Proof.Claims
	if a != nil {
		s.revocations.recordResetLinkUse(a, x.evidence.Invite)
		s.setPassword(x.at, a, noPassword)
		s.signOutAllDevices(x.at, a, signedOutByProvider, x.out)
		s.revocations.revoke(x, revocation{event: OnReset, account: a})
		x.out.Name = "claimed the account with company sign-in"
		if i := s.invites.findInvite(x.evidence.Invite); who.invited && i >= 0 {
			s.invites.use(x, i, a)
		}
	} else {
		a = s.newAccount(x.at, sso.pickAccountName(x.at.Level, c.Name, claims), noPassword)
		if p := (profile{displayName: strings.Clone(claims.DisplayName)}); p.refusal().Code == OK {
			s.putProfile(a, p)
		}
		s.invites.admitNewcomer(x, x.evidence.Invite, a)
		s.warnings.repeatWarnings(x, a)
	}
	sso.linkIdentity(x.at, a, claims.Subject)
	return a
}

// pickAccountName picks an available name for a new SSO account. It never fails, because the provider's authorisation
// code is already spent.
func (sso *SSO) pickAccountName(level uint8, wish string, c Claims) string {
	base := cmp.Or(accountNameFrom(wish), accountNameFrom(c.Username), accountNameFrom(c.Address), "user")
	name := base
	for n := 2; sso.s.nameReuse.refuseInvitedUserName(level, name).Code != OK; n++ {
		number := strconv.Itoa(n)
		name = base[:min(len(base), maxName-len(number))] + number
	}
	return name
}

// accountNameFrom returns the characters before the first @ that are allowed in an account name.
func accountNameFrom(text string) string {
	var name []byte
	for i := 0; i < len(text) && text[i] != '@' && len(name) < maxName; i++ {
		if c := text[i]; chars.IsAlphanumeric(c) || (len(name) > 0 && chars.OneOf(c, "._-")) {
			name = append(name, c)
		}
	}
	return string(name)
}

// SignInPreview describes what an SSO sign-in without an invite would do. If it succeeds with neither flag set, it
// claims an imported account by its address.
type SignInPreview struct {
	Code    Code
	Why     string // the Label of the error
	Account string // for NotAdmitted: the suspended account whose name or address caused it, if any
	Linked  bool   // the account is already linked
	New     bool   // the account would be created
}

// PreviewSignIn evaluates the claims of a test sign-in without changing the state.
func (sso *SSO) PreviewSignIn(c Claims) SignInPreview {
	c = sso.provider.TrimClaims(c)
	switch who, refusal := sso.identifySignIn(
		SignIn{}, Evidence{Proof: &Proof{Way: ByProvider, Version: sso.provider.Version, Claims: c}}, 0,
	); {
	case refusal.Label == blockedAddressLabel:
		return SignInPreview{Code: refusal.Code, Why: refusal.Label, Account: sso.offboardedUserWithAddress(c).name}
	case refusal.Label == suspendedNameLabel:
		return SignInPreview{Code: refusal.Code, Why: refusal.Label, Account: sso.suspendedUserWithSameName(c).name}
	case refusal.Code != OK:
		return SignInPreview{Code: refusal.Code, Why: refusal.Label}
	case who.account == nil:
		return SignInPreview{Account: sso.pickAccountName(sso.s.level, "", c), New: true}
	case who.account.suspended:
		return SignInPreview{Code: Suspended, Account: who.account.name, Linked: !who.needsLink}
	default:
		return SignInPreview{Account: who.account.name, Linked: !who.needsLink}
	}
}

// NameToConfirm reports whether a SignIn would create an account with a name other than c.Name. proposal is that name,
// or "" if neither c.Name nor the username in the claims yields one.
func (sso *SSO) NameToConfirm(c SignIn, ev Evidence, now int64) (proposal string, needed bool) {
	who, refusal := sso.identifySignIn(c, ev, now)
	if refusal.Code != OK || who.account != nil {
		return "", false
	}
	claims := ev.proof().Claims
	if cmp.Or(accountNameFrom(c.Name), accountNameFrom(claims.Username)) == "" {
		return "", true
	}
	proposal = sso.pickAccountName(sso.s.level, c.Name, claims)
	return proposal, proposal != c.Name
}
