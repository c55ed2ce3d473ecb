package chat

// Every command that signs in a device calls checkMethod to check that its authentication method is strong enough
// for the account. TestNoWayInIsWeaker covers all of them.

// Auth decides who may sign in and for how long. It holds reset links, single-use grants and the record of how each
// device signed in. An account's password and 2FA methods are stored with the account.
type Auth struct {
	s *State

	resets        []*resetLink // by account
	grants        rowSet[signInGrant]
	signIns       rowSet[deviceSignIn]
	passkeyOwners map[string]*account // by Passkey.Credential; looked up only
}

// Auth returns the state of authentication.
func (s *State) Auth() *Auth { return &s.auth }

// Way is an authentication method.
type Way uint8

// The authentication methods. The leader verifies the first five and the last before it proposes a command, and Apply
// verifies the others.
const (
	ByPassword     Way = iota // also used for a bot's token, a sign-up and a reset link
	ByProvider                // SSO
	ByCode                    // a one-time code, with a password or a reset link
	ByRecoveryCode            // a recovery code, with a password or a reset link
	ByPasskey                 // a passkey, with WebAuthn user verification
	ByApproval                // approval from a signed-in device; see ApproveDevice
	ByRescue                  // an operator's rescue link; see CreateRescue
	// ByFreshProof relies on the device having authenticated again recently, with a Prove command.
	ByFreshProof
	// BySinglePassword is a single-use password from CreateSinglePassword. Clients send it like an ordinary password.
	BySinglePassword
	// ByNewFactor is the first code of a newly enrolled authenticator app, or a new passkey (see AddFactor). An account
	// without 2FA can sign in with it and its password.
	ByNewFactor
)

// AuthMethods is a set of authentication methods.
type AuthMethods uint16

func waysOf(list ...Way) (set AuthMethods) {
	for _, w := range list {
		set |= 1 << w
	}
	return set
}

// Has reports whether w is in the set.
func (set AuthMethods) Has(w Way) bool { return set&(1<<w) != 0 }

// The errors for an authentication method that is too weak.
const (
	// CompanySignIn means that the account uses SSO, so it cannot have a password or reset link. During sign-up, it
	// means that new members must use SSO.
	// Rejected: sign in to the web app with SSO, then approve your terminal or create a single-use password.
	CompanySignIn Code = "E_COMPANY_SIGN_IN"
	// LinkNeeded means that `company-sign-in` is `required`, but the account is not linked to the identity provider. If
	// you are changing that setting, it means that no administrator is linked.
	// Rejected: link the account in a browser that is still signed in, or open a reset link and choose SSO.
	LinkNeeded Code = "E_LINK_NEEDED"
)

// checkMethod returns an error code unless an authentication method is strong enough for an account. For a sign-up,
// the account is empty except for its role.
func (au *Auth) checkMethod(a *account, method Way) Code {
	switch {
	case a.program, method == ByRescue:
		return OK
	case au.s.sso.isLinked(a) && method == ByProvider:
		return OK
	case au.s.sso.isLinked(a):
		return CompanySignIn
	case method == ByProvider:
		// The identity provider's confirmation was obtained before SSO was turned off.
		return NoProvider
	case a.hasFactors() && !method.isSecondFactor():
		return CodeNeeded
	case au.requires2FA(a) && !method.isSecondFactor():
		return FactorNeeded
	case au.mustLink(a):
		return LinkNeeded
	}
	return OK
}

// checkMethodBeforeLinking is like checkMethod, for an account that is about to be linked to SSO or to add its first
// 2FA method. It does not require the link or method that is about to be added.
func (au *Auth) checkMethodBeforeLinking(a *account, method Way) Code {
	if code := au.checkMethod(a, method); code != LinkNeeded && code != FactorNeeded {
		return code
	}
	return OK
}

// refuseEntry returns an error code unless the caller's credentials are valid and strong enough to sign a device in to
// the account. Any password has already been checked.
func (au *Auth) refuseEntry(x execution, a *account) Code {
	if code := au.refuseProof(x, a); code != OK {
		return code
	}
	return au.checkMethod(a, au.originOf(x, a).method)
}

// refuseNewcomer returns an error code unless the caller's authentication method is strong enough to sign up. It checks
// against a blank account, because the real one does not exist yet.
func (au *Auth) refuseNewcomer(x execution) Code {
	blank := &account{}
	if v := au.s.invites.byHash(x.evidence.Invite); v != nil {
		blank.setProfile(profile{guest: v.createsGuests})
	}
	if code := au.refuseEntry(x, blank); code != LinkNeeded {
		return code
	}
	return CompanySignIn
}

func (au *Auth) mustLink(a *account) bool {
	isRequired := au.s.settings.RequireProvider && au.s.sso.isOn()
	return isRequired && !a.program && !a.isGuest() && !au.s.sso.isLinked(a)
}

// noPassword is the password hash of an account that is in use but has no password, such as an SSO account. No password
// matches it. Unlike an empty hash, it does not let anyone claim the account.
const noPassword = "$none$"

// removeCredentials removes an account's password, 2FA methods and reset link, which would otherwise keep working after
// the user has left the company.
func (au *Auth) removeCredentials(at Stamp, a *account) {
	au.setCredential(at, a, noPassword)
	au.dropFactors(a)
	au.deleteResets(func(l *resetLink) bool { return l.account == a.uid })
}

// setCredential sets an account's password hash. It also revokes the other ways to access the account: unused device
// approvals, single-use passwords and rescue links, the email address that could claim it, SSO links and tokens, and
// emailed links.
func (au *Auth) setCredential(at Stamp, a *account, hash string) {
	s := au.s
	a.hash = hash
	a.version = at.Index
	s.touch(a)
	removeRowsOf(s, &au.grants, a)
	s.sso.forgetIdentity(a)
	s.mail.cancelLinks(a)
}

// hasLocalCredential reports whether an account has a credential that works without SSO.
func (au *Auth) hasLocalCredential(a *account) bool {
	return a.hash != noPassword || len(a.factors().passkeys) > 0
}

// UsersDependentOnSSO returns the sorted names of the users who cannot sign in without SSO. It omits users who are
// suspended or were signed out by the provider, because they should not be offered another method.
func (au *Auth) UsersDependentOnSSO() (names []string) {
	for _, a := range au.s.byKey {
		if l, _ := au.s.sso.storedLink(a.uid); !au.hasLocalCredential(a) && !a.suspended && !l.signedOutByProvider {
			names = append(names, a.name)
		}
	}
	return names
}
