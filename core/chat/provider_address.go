package chat

import (
	"slices"
	"strings"
)

// NeedsAddress says that a first sign-in must wait for a verified address, which the provider has failed to tell.
// The address might claim an imported account, or be refused. unverified is the one that is known, if any.
func (s *State) NeedsAddress(c Claims, unverified string) bool {
	mayBeIn := func(list string) bool {
		return unverified == "" || slices.Contains(strings.Split(list, ","), fold(unverified))
	}
	claims := slices.ContainsFunc(s.addresses, func(a claimAddress) bool {
		return mayBeIn(a.address) && s.claimedBy(a.address) != nil
	})
	refused := slices.ContainsFunc(s.refused, func(r refusedAddresses) bool { return mayBeIn(r.list) })
	return c.Address == "" && s.linkedTo(c.Subject) == nil && (claims || refused)
}

// Passes says that the allowed domains and groups, if there are any, match the claims.
func (p Provider) Passes(c Claims) bool { return p.passes(c) }
