package chat

// Every command that opens a device asks refuseWay whether its way in is strong enough for the account.
// TestNoWayInIsWeaker tries them all.

// Way is how a caller shows who it is.
type Way uint8

// The ways. The leader's shell checks the first five and the last, and Apply the others.
const (
	ByPassword       Way = iota // also a bot's token, a signup and a reset link
	ByProvider                  // the company's identity provider
	ByCode                      // a one-time code, with a password or a reset link
	ByRecoveryCode              // the same with a recovery code
	ByPasskey                   // with user verification
	ByApproval                  // see ApproveDevice
	ByRescue                    // see CreateRescue
	ByFreshProof                // see Prove
	BySinglePassword            // see CreateSinglePassword. Clients never name it: they send an ordinary Login
	// the first code of a new app, or a new passkey: see AddFactor. An account without factors can sign
	// in with it and its password
	ByNewFactor
)

// Ways is a set of ways.
type Ways uint16

func waysOf(list ...Way) (set Ways) {
	for _, w := range list {
		set |= 1 << w
	}
	return set
}

// Has says whether w is in the set.
func (set Ways) Has(w Way) bool { return set&(1<<w) != 0 }

// The refusals of a way in that is too weak.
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

// refuseWay decides whether a way in is strong enough for an account. For a signup, the account is blank
// except for its role.
func (s *State) refuseWay(a *account, way Way) Code {
	switch {
	case a.program, way == ByRescue:
		return OK
	case s.isLinked(a) && way == ByProvider:
		return OK
	case s.isLinked(a):
		return CompanySignIn
	case way == ByProvider: // the proof was given before the provider was turned off
		return NoProvider
	case a.hasFactors() && !way.isFactor():
		return CodeNeeded
	case s.needsFactor(a) && !way.isFactor():
		return FactorNeeded
	case s.mustLink(a):
		return LinkNeeded
	}
	return OK
}

// refuseLinking is refuseWay for the last proof before an account is linked, or gets its first factor. It does not ask
// for what that will bring.
func (s *State) refuseLinking(a *account, way Way) Code {
	if code := s.refuseWay(a, way); code != LinkNeeded && code != FactorNeeded {
		return code
	}
	return OK
}

// refuseEntry says why the caller's proof does not open a device of a. A password has been checked by then.
func (s *State) refuseEntry(x execution, a *account) Code {
	if code := s.refuseProof(x, a); code != OK {
		return code
	}
	return s.refuseWay(a, s.originOf(x, a).way)
}

// refuseNewcomer is refuseEntry for a Signup.
func (s *State) refuseNewcomer(x execution) Code {
	blank := &account{}
	if i := s.findInvite(x.evidence.Invite); i >= 0 {
		blank.setProfile(profile{guest: s.invites[i].guests})
	}
	if code := s.refuseEntry(x, blank); code != LinkNeeded {
		return code
	}
	return CompanySignIn
}

func (s *State) mustLink(a *account) bool {
	isRequired := s.settings.RequireProvider && s.provider.isOn()
	return isRequired && !a.program && !a.isGuest() && !s.isLinked(a)
}

// noPassword stands in place of the hash of an account that somebody holds without a password. No password fits it, and
// the account does not count as unclaimed.
const noPassword = "$none$"

// removeCredentials takes from an account whatever would outlast its holder's employment.
func (s *State) removeCredentials(at Stamp, a *account) {
	s.setCredential(at, a, noPassword)
	s.dropFactors(a)
	if lookup(s.resets, a.uid, compareReset) != nil {
		s.resets = without(s.resets, a.uid, compareReset)
		s.touchRow(resetLinkTable, rowKey{uint64(a.uid)})
	}
}

// setCredential also ends what stood in for the old one: grants, an address to claim the account by, and a link to a
// former provider.
func (s *State) setCredential(at Stamp, a *account, hash string) {
	a.hash = hash
	a.version = at.Index
	s.touch(a)
	s.grants.removeAll(s, a)
	s.addresses.removeAll(s, a)
	s.links.removeAll(s, a)
	s.tokens.removeAll(s, a)
	s.Mail().cancelLinks(a)
}

// hasLocalWay says whether an account's holder could sign in without a provider.
func (s *State) hasLocalWay(a *account) bool {
	return a.hash != noPassword || len(a.factors().passkeys) > 0
}

// LockedOut lists, by name, the people who have no way in without the provider. It leaves out those who are suspended,
// or whose sign-in the provider has ended: they should not be offered one.
func (s *State) LockedOut() (names []string) {
	for _, a := range s.byKey {
		if l, _ := s.links.find(rowKey{uint64(a.uid)}); !s.hasLocalWay(a) && !a.suspended && !l.removed {
			names = append(names, a.name)
		}
	}
	return names
}
