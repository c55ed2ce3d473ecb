package invites

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/core/chat"
	"parley/internal/terminal/shell"
)

// PasswordRevocationNotes returns a note for each of an account's invites that a password change revoked. before and after
// are the open invites on either side of the change.
func PasswordRevocationNotes(name string, before, after []chat.OpenInvite) (notes []string) {
	for _, v := range before {
		if strings.EqualFold(v.By, name) && !slices.ContainsFunc(after, func(open chat.OpenInvite) bool {
			return open.Hash == v.Hash
		}) {
			notes = append(notes,
				fmt.Sprintf("The password change revoked invite %s, created by %s (uses left: %d). Anyone who has not joined yet needs a new invite.",
					v.Hash.ID(), name, v.Uses))
		}
	}
	return notes
}

// Replacement returns the subcommand that creates an invite with the same role, uses and lifetime. An invite whose
// first use creates an administrator is replaced with one for members.
func (v InviteJSON) Replacement() string {
	words := "invite"
	switch {
	case v.Guest:
		words += " --guest"
	case v.AdminUses == v.Uses:
		words += " --admin"
	}
	if v.Email != "" {
		return words + " --email " + shell.Word(v.Email)
	}
	left := time.Duration(v.ExpiresMs) * time.Millisecond
	expires := fmt.Sprintf("%dh", max(left.Round(time.Hour)/time.Hour, 1))
	if left >= 2*day {
		expires = fmt.Sprintf("%dd", left.Round(day)/day)
	}
	return fmt.Sprintf("%s --uses %d --expires %s", words, v.Uses, expires)
}
