package invites

import (
	"fmt"
	"slices"
	"strings"

	"parley/core/chat"
)

// EndedWithPassword returns a note for each of an account's invites that a password change revoked. before and after
// are the open invites on either side of the change.
func EndedWithPassword(name string, before, after []chat.OpenInvite) (notes []string) {
	for _, v := range before {
		if strings.EqualFold(v.By, name) && !slices.ContainsFunc(after, func(open chat.OpenInvite) bool {
			return open.Hash == v.Hash
		}) {
			notes = append(notes,
				fmt.Sprintf("the invite %s of %s has ended with the old password (uses left: %d); whoever has not joined yet needs a new one",
					v.Hash.ID(), name, v.Uses))
		}
	}
	return notes
}
