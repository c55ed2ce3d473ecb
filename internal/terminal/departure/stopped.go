package departure

import (
	"fmt"
	"slices"

	"parley/core/chat"
	"parley/internal/terminal/invites"
	"parley/internal/terminal/overview"
	"parley/internal/terminal/shell"
)

// RevocationEffects lists what has been paused, held or revoked together with an account's access. It includes anything that was
// already paused or held, so that a repeated command names it again.
type RevocationEffects struct {
	Held            uint64               `json:"held,omitempty"` // scheduled messages and reminders held for review
	PausedHooks     []hookJSON           `json:"paused_hooks,omitempty"`
	RevokedHooks    []hookJSON           `json:"revoked_hooks,omitempty"`
	PausedBots      []string             `json:"paused_bots,omitempty"`
	RevokedBots     []string             `json:"revoked_bots,omitempty"`
	RevokedInvites  []invites.InviteJSON `json:"revoked_invites,omitempty"`
	RemovedEmail    string               `json:"removed_email,omitempty"`
	RemovedPasskeys int                  `json:"removed_passkeys,omitempty"`
	LeftRooms       []string             `json:"left_rooms,omitempty"`
	LeftOtherRooms  int                  `json:"left_other_rooms,omitempty"` // private rooms that the asker can't see

	Unchecked bool `json:"unchecked,omitempty"` // the cluster didn't say what has stopped

	name    string
	command CommandFormatter
}

// addLosses records what the account had before a change and no longer has.
func (s *RevocationEffects) addLosses(before, after *chat.Belongings) {
	s.RevokedHooks = missing(each(before.Hooks, describeHook), each(after.Hooks, describeHook),
		func(h hookJSON) chat.UID { return h.ID })
	s.RevokedBots = missing(before.Bots, after.Bots, identity)
	s.RevokedInvites = missing(describeInvites(before.Invites, before.SharedInvites),
		describeInvites(after.Invites, after.SharedInvites), func(v invites.InviteJSON) string { return v.ID })
	if after.Deleted {
		return
	}
	s.RemovedPasskeys = max(before.Passkeys-after.Passkeys, 0)
	if after.Address == "" {
		s.RemovedEmail = before.Address
	}
	s.LeftRooms = slices.DeleteFunc(missing(before.MemberOf, after.MemberOf, identity), isWarningRoom)
	s.LeftOtherRooms = max(before.OtherRooms-after.OtherRooms, 0)
}

func isWarningRoom(name string) bool { return name == chat.WarningRoom }

func identity(name string) string { return name }

// missing returns the items of before whose key isn't in after.
func missing[T any, K comparable](before, after []T, key func(T) K) []T {
	remaining := each(after, key)
	return slices.DeleteFunc(slices.Clone(before), func(item T) bool { return slices.Contains(remaining, key(item)) })
}

func describeInvites(own, shared []chat.OpenInvite) []invites.InviteJSON {
	return each(slices.Concat(own, shared), invites.Describe)
}

// IsZero reports whether there is nothing to tell.
func (s RevocationEffects) IsZero() bool { return len(s.Notes()) == 0 }

// Notes names each thing that has stopped, with the command that restores it.
func (s RevocationEffects) Notes() (lines []string) {
	if s.Unchecked {
		lines = append(lines, fmt.Sprintf(
			"cannot list what was paused or held for %s. To see it: parley hook list, %s, and as that user parley later",
			s.name, s.command("bot list")))
	}
	if s.Held > 0 {
		lines = append(lines, overview.HeldMessage(s.name, s.Held)+". To release one: parley later resume ID")
	}
	lines = slices.Concat(lines, s.hookNotes(), s.botNotes())
	for _, v := range s.RevokedInvites {
		lines = append(lines, fmt.Sprintf("to replace the revoked invite %s: %s", v.ID, s.command(v.Replacement())))
	}
	if s.RemovedEmail != "" {
		lines = append(lines, fmt.Sprintf(
			"removed the email address %s, which could reset the password. To add it again, %s can run parley email set %s",
			s.RemovedEmail, s.name, shell.Word(s.RemovedEmail)))
	}
	if s.RemovedPasskeys > 0 {
		lines = append(lines, fmt.Sprintf(
			"removed %s, which %s can add again in the web app. If 2FA now locks them out, an administrator can run %s",
			overview.Count(s.RemovedPasskeys, "passkey"), s.name, s.command("user reset-factors "+s.name)))
	}
	if len(s.LeftRooms)+s.LeftOtherRooms > 0 {
		lines = append(lines, fmt.Sprintf("removed %s from %s. A member of a room can undo that: parley room invite ROOM %[1]s",
			s.name, roomNames(s.LeftRooms, s.LeftOtherRooms)))
	}
	return lines
}

func (s RevocationEffects) hookNotes() (lines []string) {
	add := func(hooks []hookJSON, format string) {
		for _, h := range hooks {
			lines = append(lines, fmt.Sprintf(format, h.Name+" in "+h.Conv, shell.Word(h.Conv)+" "+shell.Word(h.Name)))
		}
	}
	add(s.PausedHooks, "paused the webhook %s. To give it a new URL: parley hook take %s --new-url. To keep the old URL: parley hook resume %[2]s")
	add(s.RevokedHooks, "revoked the webhook %s. To replace it: parley hook create %s")
	return lines
}

func (s RevocationEffects) botNotes() (lines []string) {
	for _, bot := range s.PausedBots {
		lines = append(lines, fmt.Sprintf("paused the bot %s. To give it a new token: %s. To keep the old token: %s",
			bot, s.command("bot token "+bot), s.command("bot resume "+bot)))
	}
	for _, bot := range s.RevokedBots {
		lines = append(lines, fmt.Sprintf("revoked the token of the bot %s. To give it a new token: %s",
			bot, s.command("bot token "+bot)))
	}
	return lines
}
