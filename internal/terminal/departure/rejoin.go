package departure

import (
	"fmt"
	"slices"

	"parley/core/chat"
	"parley/internal/terminal/invites"
	"parley/internal/terminal/overview"
)

// RejoinOptions lists the ways in which an offboarded user could create a new account.
type RejoinOptions struct {
	Invites []chat.OpenInvite // created by others, and not revoked automatically as shared invites
	Open    bool              // registration is open to anyone
	Unknown bool              // the cluster didn't respond
}

// FindRejoinOptions computes RejoinOptions from the cluster's open invites and settings.
func FindRejoinOptions(b *chat.Belongings, open []chat.OpenInvite, settings []chat.Setting) RejoinOptions {
	return RejoinOptions{
		Invites: slices.DeleteFunc(open, func(v chat.OpenInvite) bool {
			isSame := func(shared chat.OpenInvite) bool { return shared.Hash == v.Hash }
			return v.By == b.Name || slices.ContainsFunc(b.SharedInvites, isSame)
		}),
		Open: slices.ContainsFunc(settings, func(s chat.Setting) bool {
			return s.Name == "registration" && s.Value == "open"
		}),
	}
}

// Notes describes each way to rejoin and how to close it. ending is true if the command revokes the invites.
func (w RejoinOptions) Notes(name string, ending bool, command CommandFormatter) (lines []string) {
	count := overview.Count(len(w.Invites), "open invite")
	switch {
	case w.Unknown:
		return []string{fmt.Sprintf("%s may know open invites. To see them: %s", name, command("invite list"))}
	case len(w.Invites) == 0:
	case ending:
		lines = append(lines, fmt.Sprintf("This revokes %s created by others:", count))
	default:
		lines = append(lines, fmt.Sprintf("Warning: %s may know %s and could use one to sign up under another name:", name, count))
	}
	const most = 20
	for _, v := range w.Invites[:min(most, len(w.Invites))] {
		lines = append(lines, "  "+invites.Summary(v))
	}
	if len(w.Invites) > most {
		lines = append(lines, "  to see the others: "+command("invite list"))
	}
	if len(w.Invites) > 0 && !ending {
		lines = append(lines, "To revoke them all, offboard with --end-invites. To revoke one: "+command("invite revoke ID"))
	}
	if w.Open {
		lines = append(lines,
			fmt.Sprintf("Registration is open, so %s can sign up again without an invite.", name))
	}
	return lines
}
