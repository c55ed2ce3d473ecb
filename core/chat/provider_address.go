package chat

import "slices"

// NeedsAddress says that a first sign-in must wait for a verified address, which the provider has failed to tell.
// unverified is the one that is known, if any. The address might be refused, or claim an imported account. Only the
// first holds up somebody who is invited: an invite is the way in if the provider never verifies the address.
func (s *State) NeedsAddress(c Claims, unverified string, invited bool) bool {
	if c.Address != "" || s.linkedTo(c.Subject) != nil {
		return false
	}
	mayClaim := slices.ContainsFunc(s.addresses, func(a claimAddress) bool {
		return (unverified == "" || a.address == fold(unverified)) && s.claimedBy(a.address) != nil
	})
	mayBeRefused := unverified == "" && len(s.refused) > 0 // Apply finds a known address among the aliases
	return mayBeRefused || (mayClaim && !invited)
}
