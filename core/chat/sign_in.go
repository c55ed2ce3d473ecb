package chat

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

// SignIn is a Login without a password: the proof finds the account. With the provider's proof it may also link an
// account or make one, and Evidence.Invite may be an invite or a reset link. A refusal changes nothing.
//
// The result is that of a Login. Its Label is the account's name, and Sent says that the account is new.
type SignIn struct {
	// Name is needed for a rescue. If it is set, only this account's approval counts. With the provider it is a wish
	// for a new account.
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

func (c SignIn) appendTo(b []byte) []byte { return Login(c).appendTo(b) }

func (SignIn) decode(r *reader) Command { return SignIn(Login{}.decode(r).(Login)) }

func (c SignIn) apply(s *State, x execution) {
	who, refusal := s.identify(c, x.evidence, x.at.Time)
	if refusal.Code == OK {
		refusal = s.refuseSignIn(x, c, who)
	}
	x.out.Result = refusal
	if refusal.Code != OK {
		return
	}
	a := who.account
	if who.links {
		a = s.admit(x, c, who)
		s.announceAdmission(x, a, who)
	}
	s.enter(x, a, c.Label)
	x.out.Result.Label = a.name
	x.out.Result.Sent = who.account == nil
	if x.evidence.proof().Way == ByRescue {
		s.rescued(x, a)
	}
}

func (SignIn) audit(out *Outcome) string { return out.Name }

// admission says whom a SignIn is for.
type admission struct {
	account *account // nil: a new one
	links   bool     // the provider's identity is not linked yet
	invited bool     // it takes one use of the invite
}

// identify finds the account of a SignIn, and changes nothing.
func (s *State) identify(c SignIn, ev Evidence, now int64) (admission, Result) {
	var a *account
	p := ev.proof()
	refusal := BadProof
	switch p.Way {
	case ByProvider:
		if refusal = s.refuseClaims(p); refusal == OK {
			return s.admissionOf(p.Claims, ev.Invite, now)
		}
	case ByPasskey:
		a = s.byUID(p.Account)
		refusal = cmp.Or(p.Refusal, BadProof)
	case ByApproval:
		a = s.grantor(c.Name, p.Way, ApprovalOf(c.Token).hash(), now)
	case ByRescue:
		a = s.grantor(c.Name, p.Way, ev.Invite, now)
		refusal = NoSuchReset
	}
	if a == nil || a.ended != 0 {
		return admission{}, Result{Code: refusal}
	}
	return admission{account: a}, Result{}
}

// AccountFor gives the existing account that a SignIn would be for at a cluster time, or 0.
func (s *State) AccountFor(c SignIn, ev Evidence, now int64) UID {
	if who, refusal := s.identify(c, ev, now); refusal.Code == OK && who.account != nil {
		return who.account.uid
	}
	return 0
}

// admissionOf decides what the provider's word gives a person. code is that of an invite or a reset link, or zero.
func (s *State) admissionOf(c Claims, code InviteHash, now int64) (admission, Result) {
	p := &s.provider
	if a := s.linkedTo(c.Subject); a != nil {
		if s.refuseIdentity(a, c) != OK {
			return admission{}, p.notAdmitted(c)
		}
		return admission{account: a}, Result{}
	}
	if s.leaverWithAddress(c) != nil {
		return admission{}, Result{Code: NotAdmitted, Label: refusedAddress}
	}
	if s.level >= Continuity && s.ResetEvadesRules(c, code, now) {
		return admission{}, p.notAdmitted(c)
	}
	if i := slices.IndexFunc(s.resets, func(l *resetLink) bool { return l.hash == code && now < l.expires }); i >= 0 {
		a := s.byUID(s.resets[i].account) // the link is worth a password, and no more
		return admission{account: a, links: true}, Result{Code: s.refuseLinking(a, ByPassword)}
	}
	invited := code != InviteHash{}
	switch a := s.claimedBy(c.Address); {
	case invited && s.findInvite(code) < 0:
		return admission{}, Result{Code: NoSuchInvite}
	case a != nil && (invited || p.Passes(c)):
		return admission{account: a, links: true, invited: !p.Passes(c)}, Result{}
	case !invited && !p.matches(c):
		return admission{}, p.notAdmitted(c)
	case s.settings.ClosedRegistration:
		return admission{}, Result{Code: RegistrationClosed}
	case !invited && s.suspendedNamesake(c) != nil:
		return admission{}, Result{Code: NotAdmitted, Label: suspendedName}
	}
	return admission{links: true, invited: invited}, Result{}
}

const suspendedName = "suspended-name" // a Label of NotAdmitted

// suspendedNamesake finds a suspended person whom the claims may stand for, or nil. Without a link only names can tell.
// They prove nothing, so they never give an account: they leave the decision to an administrator, who can invite the
// person.
func (s *State) suspendedNamesake(c Claims) *account {
	names := c.knownAs()
	shown := fold(c.DisplayName)
	for i, text := range names {
		names[i] = fold(nameIn(text))
	}
	for _, a := range s.byKey {
		if !a.suspended || a.program || s.isLinked(a) {
			continue
		}
		if slices.Contains(names, a.key) || (shown != "" && fold(a.profile().displayName) == shown) {
			return a
		}
	}
	return nil
}

func (s *State) refuseSignIn(x execution, c SignIn, who admission) Result {
	switch a := who.account; {
	case x.device != nil && (who.links || x.caller() != a):
		return Result{Code: DeviceInUse}
	case a != nil && a.suspended:
		return Result{Code: Suspended}
	case who.links: // the account will have no other device, and no other way in
		return Result{}
	}
	return s.refuseDevice(x, who.account, c.Takeover)
}

// admit links an account to the caller's identity. It makes the account if there is none.
func (s *State) admit(x execution, c SignIn, who admission) *account {
	a := who.account
	claims := x.evidence.Proof.Claims
	if a != nil {
		s.setPassword(x.at, a, noPassword)
		s.endAllDevices(x.at, a, byProvider, x.out)
		x.out.Name = "claimed the account with company sign-in"
		if who.invited {
			s.countInvite(s.findInvite(x.evidence.Invite))
		}
	} else {
		a = s.newAccount(x.at, s.nameFor(c.Name, claims), noPassword)
		if p := (profile{displayName: strings.Clone(claims.DisplayName)}); p.refusal().Code == OK {
			s.putProfile(a, p)
		}
		if who.invited {
			s.useInvite(x.at, x.evidence.Invite, a)
		}
		s.joinAsNewcomer(a)
		s.repeatWarnings(x, a)
	}
	s.link(x.at, a, claims.Subject)
	return a
}

// nameFor finds a free name for a new account. It never refuses, because the provider's code is spent by now.
func (s *State) nameFor(wish string, c Claims) string {
	base := cmp.Or(nameIn(wish), nameIn(c.Username), nameIn(c.Address), "user")
	name := base
	for n := 2; s.isTaken(name) || !validName(name); n++ {
		number := strconv.Itoa(n)
		name = base[:min(len(base), maxName-len(number))] + number
	}
	return name
}

// nameIn gives those characters of a text before its @ that can stand in a name.
func nameIn(text string) string {
	var name []byte
	for i := 0; i < len(text) && text[i] != '@' && len(name) < maxName; i++ {
		if c := text[i]; alphanumeric(c) || (len(name) > 0 && oneOf(c, "._-")) {
			name = append(name, c)
		}
	}
	return string(name)
}

// Verdict is what a company sign-in without an invite would do. With neither flag, it would claim an imported account
// by its address.
type Verdict struct {
	Code    Code
	Why     string // the Label of the refusal
	Account string // with NotAdmitted: the suspended account whose name or address the person has, if that is the cause
	Linked  bool   // the account is linked already
	New     bool   // it would be made
}

// Verdict judges the claims of a trial sign-in, and changes nothing.
func (s *State) Verdict(c Claims) Verdict {
	c = s.provider.Trim(c)
	switch who, refusal := s.identify(
		SignIn{}, Evidence{Proof: &Proof{Way: ByProvider, Version: s.provider.Version, Claims: c}}, 0,
	); {
	case refusal.Label == refusedAddress:
		return Verdict{Code: refusal.Code, Why: refusal.Label, Account: s.leaverWithAddress(c).name}
	case refusal.Label == suspendedName:
		return Verdict{Code: refusal.Code, Why: refusal.Label, Account: s.suspendedNamesake(c).name}
	case refusal.Code != OK:
		return Verdict{Code: refusal.Code, Why: refusal.Label}
	case who.account == nil:
		return Verdict{Account: s.nameFor("", c), New: true}
	case who.account.suspended:
		return Verdict{Code: Suspended, Account: who.account.name, Linked: !who.links}
	default:
		return Verdict{Account: who.account.name, Linked: !who.links}
	}
}
