package invites

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"parley/core/chat"
	"parley/core/replica"
)

// EmailedUsage is the help text of the flag that makes a list show only Emailed invites.
const EmailedUsage = "list only emailed invites, with their addresses and delivery status"

// RoomsUsage is the help text of the flag that names an invite's rooms.
const RoomsUsage = "add the invited users to these `ROOMS`, separated by commas"

// All returns the open invites, followed by the emailed personal invites.
func All(list replica.InviteList) []chat.OpenInvite { return slices.Concat(list.Open, list.Personal) }

// Emailed returns the invites whose address is known.
func Emailed(list replica.InviteList) []chat.OpenInvite {
	return slices.DeleteFunc(All(list), func(v chat.OpenInvite) bool { return v.Address == "" })
}

// Table formats invites as a heading and one aligned line per invite. It returns nothing if there are no invites.
func Table(open []chat.OpenInvite) []string {
	if len(open) == 0 {
		return nil
	}
	var text strings.Builder
	t := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	fmt.Fprint(t, "ID\tROLE\tUSES LEFT\tEXPIRES IN\tCREATED BY")
	hasRooms := slices.ContainsFunc(open, func(v chat.OpenInvite) bool { return v.Rooms != "" })
	if hasRooms {
		fmt.Fprint(t, "\tROOMS")
	}
	if slices.ContainsFunc(open, func(v chat.OpenInvite) bool { return v.Address != "" }) {
		fmt.Fprint(t, "\tDELIVERY\tEMAIL")
	}
	for _, invite := range open {
		v := Describe(invite)
		role := strings.Replace(v.role(), "first: admin", "admin, then member", 1)
		if v.Account != "" {
			role = "claims " + v.Account
		}
		fmt.Fprintf(t, "\n%s\t%s\t%d\t%s\t%s", v.ID, role, v.Uses, roughly(time.Duration(invite.LeftNs)),
			cmp.Or(v.By, "an operator"))
		if hasRooms {
			fmt.Fprint(t, "\t", invite.Rooms)
		}
		fmt.Fprintf(t, "\t%s\t%s", v.Delivery, v.Email)
	}
	_ = t.Flush() // writing to a strings.Builder can't fail
	lines := strings.Split(text.String(), "\n")
	for i := range lines {
		lines[i] = strings.TrimRight(lines[i], " ")
	}
	return lines
}

// roughly rounds a duration to a single unit.
func roughly(d time.Duration) string {
	switch {
	case d >= 2*day:
		return fmt.Sprintf("%d days", d.Round(day)/day)
	case d >= 2*time.Hour:
		return fmt.Sprintf("%d hours", d.Round(time.Hour)/time.Hour)
	case d >= 2*time.Minute:
		return fmt.Sprintf("%d minutes", d.Round(time.Minute)/time.Minute)
	}
	return "under 2 minutes"
}

// RevokedMessage confirms that an invite was revoked.
func RevokedMessage(v chat.OpenInvite) string {
	if v.Address == "" {
		return "Revoked invite " + v.Hash.ID() + "."
	}
	return "Revoked invite " + v.Hash.ID() + ", which was emailed to " + v.Address + "."
}

// ResentMessage confirms that an invite is being emailed again.
func ResentMessage(v chat.OpenInvite) string {
	return "Sending a new invite to " + v.Address + ". The earlier link no longer works."
}

// Summary describes an invite in words, for a list inside a note.
func Summary(invite chat.OpenInvite) string {
	v := Describe(invite)
	return fmt.Sprintf("%s (%s): created by %s, expires in %s, uses left: %d", v.ID, v.role(), cmp.Or(v.By, "an operator"),
		roughly(time.Duration(invite.LeftNs)), v.Uses)
}
