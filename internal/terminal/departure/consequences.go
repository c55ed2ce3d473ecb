package departure

import (
	"fmt"
	"strings"
	"time"

	"parley/core/chat"
	"parley/internal/terminal/overview"
)

// AccessChange is a way for an account to lose access, other than offboarding.
type AccessChange int

// The changes, from mildest to most severe.
const (
	Demotion AccessChange = iota // to the member or guest role
	Suspension
	Deletion
	Erasure
)

// QueryTimeout is how long a command waits for the list of what an account owns. The list is needed only for informational
// notes.
const QueryTimeout = 5 * time.Second

// CommandFormatter turns a subcommand that parley and parleyd share, such as "bot token NAME", into a full command line for the
// running program.
type CommandFormatter func(words string) string

// Consequences returns one line for each kind of thing that a change stops, revokes or leaves accessible. b is what the
// account owned before the change, and may be nil. Webhooks and bots are mentioned only for a deletion, which can't be
// undone. Effects reports them after any change.
func Consequences(b *chat.Belongings, change AccessChange, command CommandFormatter) (lines []string) {
	if b == nil {
		return nil
	}
	say := func(due bool, format string, args ...any) {
		if due {
			lines = append(lines, fmt.Sprintf(format, args...))
		}
	}
	offboard := command("user offboard " + b.Name + " --to NAME")
	hooks := hookNames(b)
	if b.Suspended {
		say(hooks != "" && change >= Deletion,
			"These webhooks will be permanently revoked with the account: %s. To transfer them first: %s", hooks, offboard)
	} else {
		say(hooks != "" && change >= Deletion,
			"These webhooks will be paused: %s. To give one a new owner and URL: parley hook take ROOM NAME --new-url", hooks)
	}
	say(change >= Suspension && ownerlessRooms(b) != "",
		"These rooms have no other owner: %s. To appoint one: parley room role ROOM NAME owner", ownerlessRooms(b))
	say(change >= Deletion && len(b.Bots) > 0, "These bots will lose their tokens: %s. To issue a new token: %s",
		list(b.Bots), command("bot token NAME"))
	say(change == Suspension && len(b.UserGroups) > 0,
		"These user groups still include %s, who is not notified of their mentions: %s",
		b.Name, list(b.UserGroups))
	say(change >= Deletion && len(b.UserGroups) > 0, "This removes %s from these user groups: %s",
		b.Name, list(b.UserGroups))
	say(change >= Suspension && len(b.Reminders) > 0, "These recurring reminders will stop: %s",
		list(each(b.Reminders, reminderName)))
	if change >= Suspension {
		lines = append(lines, emptiedGroupNotes(b)...)
	}
	say(len(b.Invites) > 0, "This revokes %s created by %s.", overview.Count(len(b.Invites), "invite"), b.Name)
	say(b.ResetLinks > 0, "This revokes %s created by %s.", overview.Count(b.ResetLinks, "reset link"), b.Name)
	say(change >= Deletion && b.Groups > 0, "%s is in %s, which will become read-only for the other members.",
		b.Name, overview.Count(b.Groups, "group"))
	say(change >= Deletion && b.Suspended,
		"If your team uses SSO, remove %s at the identity provider first, or they can sign up again.",
		b.Name)
	say(change == Erasure && b.Reports > 0, "This closes %s by or about %s.",
		overview.Count(b.Reports, "open report"), b.Name)
	return append(lines, adminNotes(b, command)...)
}

// adminNotes returns the additional warnings for when an administrator loses access.
func adminNotes(b *chat.Belongings, command CommandFormatter) (lines []string) {
	if b.Admin && len(b.OtherBots) > 0 {
		lines = append(lines, fmt.Sprintf("There is no record of who has the tokens of these bots: %s. To replace a token: %s",
			list(b.OtherBots), command("bot token NAME")))
	}
	if b.LastAdmin {
		lines = append(lines,
			fmt.Sprintf("The only administrator is %s, and without one nobody receives warnings or reports. To appoint another: %s",
				b.Name, command("user role NAME admin")))
	}
	return lines
}

// ownerlessRooms returns the names of the account's rooms that have no other owner.
func ownerlessRooms(b *chat.Belongings) string {
	var names []string
	for _, r := range b.Rooms {
		if len(r.Owners) == 0 {
			names = append(names, r.Name)
		}
	}
	return list(names)
}

func hookName(h chat.Hook) string         { return h.Name + " in " + h.RoomName }
func hookNames(b *chat.Belongings) string { return list(each(b.Hooks, hookName)) }

func list(names []string) string {
	const most = 20
	if len(names) > most {
		return fmt.Sprintf("%s and %d more", list(names[:most]), len(names)-most)
	}
	return strings.Join(names, ", ")
}
