package invites

import (
	"fmt"
	"strings"

	"parley/core/chat"
)

// KnownAddressWarnings returns the warnings for inviting an address that belongs to one of the accounts or has one of
// the open invites. Fetch both lists before sending the new invite.
func KnownAddressWarnings(address string, accounts []chat.Account, open []chat.OpenInvite) (warnings []string) {
	for _, a := range accounts {
		if strings.EqualFold(a.Email, address) {
			warnings = append(warnings, fmt.Sprintf("warning: %s already belongs to %s", address, a.Name))
		}
	}
	earlier, _ := findByAddress(open, address) // fails if there is none
	for _, v := range earlier {
		warnings = append(warnings,
			fmt.Sprintf("warning: %s was already invited, and invite %s still works", address, v.Hash.ID()))
	}
	return warnings
}
