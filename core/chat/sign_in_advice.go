package chat

import (
	"cmp"
	"slices"
)

// This file contains read-only queries with which servers advise users about signing in.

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

// StrandedPasskeys returns the unsuspended users who have passkeys but none for any of hosts, and the hosts of their
// newest passkeys.
func (au *Auth) StrandedPasskeys(hosts []string) (people, madeAt []string) {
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
