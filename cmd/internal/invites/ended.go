package invites

import (
	"fmt"
	"slices"
	"strings"

	"parley/core/chat"
)

// EndedWithPassword names the invites that an account had open before its password was changed, and has no longer.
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
