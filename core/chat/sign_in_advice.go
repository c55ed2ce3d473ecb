package chat

import (
	"cmp"
	"slices"
)

// What servers read to advise people about signing in. Nothing here changes the state.

// NameToConfirm reports whether a SignIn would make an account under another name than its own Name. proposal is
// that other name. It is empty if neither the wish nor the claims give one.
func (s *State) NameToConfirm(c SignIn, ev Evidence, now int64) (proposal string, needed bool) {
	who, refusal := s.identify(c, ev, now)
	if refusal.Code != OK || who.account != nil {
		return "", false
	}
	claims := ev.proof().Claims
	if cmp.Or(nameIn(c.Name), nameIn(claims.Username)) == "" {
		return "", true
	}
	proposal = s.nameFor(c.Name, claims)
	return proposal, proposal != c.Name
}

// StrandedPasskeys names the people who have passkeys, but none for one of the hosts, and the hosts that they have.
func (s *State) StrandedPasskeys(hosts []string) (people, madeAt []string) {
	for _, a := range s.byKey {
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
