package chat

import (
	"slices"

	"parley/core/chat/internal/chars"
)

// NeedsAddress reports whether a first sign-in must wait for a verified address that the provider failed to supply.
// unverified is the known address, if any. The address matters if it might be blocked, or might claim an imported
// account. Only the first reason delays an invited user, because an invite is the fallback if the provider never
// verifies the address.
func (sso *SSO) NeedsAddress(c Claims, unverified string, invited bool) bool {
	if c.Address != "" || sso.accountOfSubject(c.Subject) != nil {
		return false
	}
	mayClaim := slices.ContainsFunc(sso.claimAddresses, func(a claimAddress) bool {
		return (unverified == "" || a.address == chars.Fold(unverified)) && sso.accountClaimableBy(a.address) != nil
	})
	mayBeRefused := unverified == "" && len(sso.refusedAddresses) > 0 // Apply checks a known address through Claims.Aliases
	return mayBeRefused || (mayClaim && !invited)
}
