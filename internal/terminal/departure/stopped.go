package departure

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"parley/core/chat"
	"parley/internal/terminal/invites"
	"parley/internal/terminal/overview"
	"parley/internal/terminal/shell"
)

// RevocationEffects is the terminal's form of a chat.StopList. It includes anything that was already paused or held, so
// that a repeated command names it again.
type RevocationEffects struct {
	Held            uint64               `json:"held,omitempty"` // scheduled messages and reminders held for review
	PausedHooks     []hookJSON           `json:"paused_hooks,omitempty"`
	RevokedHooks    []hookJSON           `json:"revoked_hooks,omitempty"`
	ResumedHooks    []hookJSON           `json:"resumed_hooks,omitempty"`
	PausedBots      []string             `json:"paused_bots,omitempty"`
	RevokedBots     []string             `json:"revoked_bots,omitempty"`
	ResumedBots     []string             `json:"resumed_bots,omitempty"`
	RevokedInvites  []invites.InviteJSON `json:"revoked_invites,omitempty"`
	NarrowedInvites []invites.InviteJSON `json:"narrowed_invites,omitempty"` // as they were before they lost a room
	RevokedResets   []string             `json:"revoked_reset_links,omitempty"`
	EndedDevices    []string             `json:"ended_devices,omitempty"` // signed in from the device that was signed out
	RemovedEmail    string               `json:"removed_email,omitempty"`
	RemovedPasskeys int                  `json:"removed_passkeys,omitempty"`
	Admitted        []string             `json:"admitted_accounts,omitempty"` // they keep working
	LeftRooms       []string             `json:"left_rooms,omitempty"`
	LeftOtherRooms  int                  `json:"left_other_rooms,omitempty"` // private rooms that the asker can't see
	More            uint64               `json:"more,omitempty"`             // further items that are not listed

	Unchecked bool `json:"unchecked,omitempty"` // the cluster didn't say what has stopped

	name     string
	command  CommandFormatter
	passkeys []string
	notes    []string
}

// Effects describes what a change to the named account has stopped or resumed. list is nil if the response had none.
func Effects(list *chat.StopList, name string, command CommandFormatter) RevocationEffects {
	s := RevocationEffects{name: name, command: command, Unchecked: list == nil}
	if list == nil {
		s.say("cannot list what was paused or held for %s. To see it: parley hook list, %s, and as that user parley later",
			name, command("bot list"))
		return s
	}
	for _, stop := range list.Stops {
		s.add(stop)
	}
	if s.RemovedPasskeys = len(s.passkeys); s.RemovedPasskeys > 0 {
		s.say("removed %s (%s), which %s can add again in the web app. If 2FA now locks them out, an administrator can run %s",
			overview.Count(s.RemovedPasskeys, "passkey"), strings.Join(s.passkeys, ", "), name,
			command("user reset-factors "+name))
	}
	if len(s.Admitted) > 0 {
		s.say("these accounts still work, and joined or got their password through the revoked access: %s. If one may be an intruder's: %s",
			strings.Join(s.Admitted, ", "), command("user suspend NAME"))
	}
	if s.More = list.More; s.More > 0 {
		s.say("%d more are not listed. To see what is paused: parley hook list and %s", s.More, command("bot list"))
	}
	return s
}

func (s *RevocationEffects) say(format string, args ...any) {
	s.notes = append(s.notes, fmt.Sprintf(format, args...))
}

func (s *RevocationEffects) add(stop chat.Stop) {
	if stop.State == chat.StopContinues && stop.Kind != chat.AccountCredential {
		return
	}
	switch stop.Kind {
	case chat.AccountCredential:
		s.Admitted = append(s.Admitted, stop.Name)
	case chat.DeviceCredential:
		s.EndedDevices = append(s.EndedDevices, stop.Name)
		s.say("also signed out the device %q, which was signed in with that device's approval or passkey", stop.Name)
	case chat.PasskeyCredential:
		s.passkeys = append(s.passkeys, strconv.Quote(stop.Name))
	case chat.AddressCredential:
		s.RemovedEmail = stop.Name
		s.say("removed the email address %s, which could reset the password. To add it again, %s can run parley email set %s",
			stop.Name, s.name, shell.Word(stop.Name))
	case chat.BotCredential:
		s.addBot(stop)
	case chat.HookCredential:
		s.addHook(stop)
	case chat.InviteCredential:
		s.addInvite(stop)
	case chat.ResetCredential:
		s.RevokedResets = append(s.RevokedResets, stop.Name)
		s.say("revoked the reset link for %s. To replace it: %s", stop.Name, s.command("user reset "+stop.Name))
	case chat.ScheduledCredential:
		if strings.EqualFold(stop.Name, s.name) { // HeldNote covers the items of bots
			s.Held += stop.Count
		}
	}
}

func (s *RevocationEffects) addBot(stop chat.Stop) {
	newToken := s.command("bot token " + stop.Name)
	switch {
	case stop.State == chat.StopPaused:
		s.PausedBots = append(s.PausedBots, stop.Name)
		s.say("paused the bot %s. To give it a new token: %s. To keep the old token: %s",
			stop.Name, newToken, s.command("bot resume "+stop.Name))
	case stop.State == chat.StopRevoked:
		s.RevokedBots = append(s.RevokedBots, stop.Name)
		s.say("revoked the token of the bot %s. To give it a new token: %s", stop.Name, newToken)
	case !strings.EqualFold(stop.Name, s.name):
		s.ResumedBots = append(s.ResumedBots, stop.Name)
		s.say("resumed the bot %s", stop.Name)
	}
}

func (s *RevocationEffects) addHook(stop chat.Stop) {
	hook := hookJSON{chat.UID(stop.ID), stop.Name, stop.Room}
	words := shell.Word(stop.Room) + " " + shell.Word(stop.Name)
	switch stop.State {
	case chat.StopPaused:
		s.PausedHooks = append(s.PausedHooks, hook)
		s.say("paused the webhook %s. To give it a new URL%s: parley hook take %s --new-url. To keep the old URL: parley hook resume %[3]s",
			subject(stop), either(stop.NeedsMember, ", an owner or administrator in that room can run", ""), words)
	case chat.StopRevoked:
		s.RevokedHooks = append(s.RevokedHooks, hook)
		s.say("revoked the webhook %s. To replace it: parley hook create %s", subject(stop), words)
	default:
		s.ResumedHooks = append(s.ResumedHooks, hook)
		s.say("resumed the webhook %s", subject(stop))
	}
}

func (s *RevocationEffects) addInvite(stop chat.Stop) {
	v := invites.Describe(stop.Invite)
	who := either(stop.NeedsMember, ", an administrator in its rooms can run", "")
	if stop.State == chat.StopNarrowed {
		s.NarrowedInvites = append(s.NarrowedInvites, v)
		s.say("the invite %s no longer leads to %s. To replace it%s: %s", v.ID, stop.Room, who, s.command(v.Replacement()))
		return
	}
	s.RevokedInvites = append(s.RevokedInvites, v)
	s.say("to replace the revoked invite %s%s: %s", v.ID, who, s.command(v.Replacement()))
}

func subject(stop chat.Stop) string { return stop.Name + either(stop.Room == "", "", " in "+stop.Room) }

// AddLeftRooms adds the rooms from which a change of role has removed the account. Either state may be nil.
func (s *RevocationEffects) AddLeftRooms(before, after *chat.Belongings) {
	if before == nil || after == nil {
		return
	}
	s.LeftRooms = slices.DeleteFunc(slices.Clone(before.MemberOf), func(room string) bool {
		return room == chat.WarningRoom || slices.Contains(after.MemberOf, room)
	})
	s.LeftOtherRooms = max(before.OtherRooms-after.OtherRooms, 0)
	if len(s.LeftRooms)+s.LeftOtherRooms > 0 {
		s.say("removed %s from %s. A member of a room can undo that: parley room invite ROOM %[1]s",
			s.name, roomNames(s.LeftRooms, s.LeftOtherRooms))
	}
}

func describeInvites(own, shared []chat.OpenInvite) []invites.InviteJSON {
	return each(slices.Concat(own, shared), invites.Describe)
}

// IsZero reports whether there is nothing to tell.
func (s RevocationEffects) IsZero() bool { return len(s.Notes()) == 0 }

// Notes names each thing that has stopped, with the command that restores it.
func (s RevocationEffects) Notes() []string {
	if s.Held == 0 {
		return s.notes
	}
	return append([]string{overview.HeldMessage(s.name, s.Held) + ". To release one: parley later resume ID"}, s.notes...)
}
