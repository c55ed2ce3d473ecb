package invites

import (
	"fmt"
	"strings"
	"time"

	"parley/internal/terminal/shell"
)

// Replacement returns the subcommand that creates an invite with the same role, rooms, uses and lifetime. An invite
// whose first use creates an administrator is replaced with one for members.
func (v InviteJSON) Replacement() string {
	words := "invite"
	switch {
	case v.Guest:
		words += " --guest"
	case v.AdminUses == v.Uses:
		words += " --admin"
	}
	if len(v.Rooms) > 0 {
		words += " --rooms " + shell.Word(strings.Join(v.Rooms, ","))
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
