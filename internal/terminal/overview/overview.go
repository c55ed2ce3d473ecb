// Package overview formats devices, accounts, rooms and erasures for parley and parleyd. Its output has aligned columns
// and is safe to print to a terminal.
package overview

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/core/chat"
	"parley/realnet/trust"
	"parley/realnet/wire"
)

// Device is a device as parley and parleyd print it.
type Device struct {
	ID      string `json:"id"`     // prefix of Device, or all of it if the prefix is ambiguous
	Device  string `json:"device"` // full ID, as in parley whoami --json
	Label   string `json:"label"`
	SinceMs int64  `json:"since_ms"`
	IdleMs  int64  `json:"idle_ms"` // may overestimate by up to an hour
	Online  bool   `json:"online"`
	Current bool   `json:"current"`
}

// shortIDDigits is the number of hex digits of a device ID that are normally shown.
const shortIDDigits = 8

// Devices converts an account's devices to their printable form. Devices choose their own IDs, so an ID that shares its
// prefix with another is shown in full.
func Devices(list []chat.Device) []Device {
	shown := []Device{}
	for _, d := range list {
		id := hex.EncodeToString(d.ID[:])
		v := Device{id[:shortIDDigits], id, d.Label, d.Since, time.Duration(d.IdleNs).Milliseconds(), d.Online, d.Current}
		if len(devicesWithIDPrefix(list, v.ID)) > 1 {
			v.ID = id
		}
		shown = append(shown, v)
	}
	return shown
}

func devicesWithIDPrefix(list []chat.Device, digits string) []chat.Device {
	return slices.DeleteFunc(slices.Clone(list), func(d chat.Device) bool {
		return !strings.HasPrefix(hex.EncodeToString(d.ID[:]), digits)
	})
}

// FindDevice returns the device with the given ID or unambiguous ID prefix.
func FindDevice(list []chat.Device, id string) (chat.Device, error) {
	switch found := devicesWithIDPrefix(list, strings.ToLower(id)); {
	case len(id) < shortIDDigits || len(found) == 0:
		return chat.Device{}, fmt.Errorf("no signed-in device has the ID %.40q", id)
	case len(found) > 1:
		return chat.Device{}, fmt.Errorf("%d device IDs start with %s; pass the full ID", len(found), id)
	default:
		return found[0], nil
	}
}

func (d Device) String() string {
	hours := time.Duration(d.IdleMs) * time.Millisecond / time.Hour
	active := "active within the hour"
	switch {
	case d.Current:
		active = "this device"
	case d.Online:
		active = "active now"
	case hours >= 48:
		active = fmt.Sprintf("active %d days ago", hours/24)
	case hours >= 1:
		active = fmt.Sprintf("active %d h ago", hours)
	}
	return fmt.Sprintf("%s  since %s  %-22s  %q",
		d.ID, time.UnixMilli(d.SinceMs).Format("2006-01-02 15:04"), active, d.Label)
}

// SignedOutMessage returns the message that says how many devices a command signed out.
func SignedOutMessage(n uint64) string { return fmt.Sprintf("Signed out %s.", Count(n, "device")) }

// Role returns "admin", "member" or "guest".
func Role(a chat.Account) string {
	switch {
	case a.Admin:
		return "admin"
	case a.Guest:
		return "guest"
	}
	return "member"
}

// IsRole reports whether word is one of the values of Role.
func IsRole(word string) bool { return word == "admin" || word == "member" || word == "guest" }

// NameReservedNote returns the note for a deleted account in a cluster whose registration isn't open. command turns a
// subcommand into a command line.
func NameReservedNote(name string, command func(words string) string) string {
	return "the name " + name + " stays reserved, so that no one else receives messages meant for that account. To allow its reuse: " +
		command("user release "+name)
}

// State returns "suspended", "online" or "offline".
func State(a chat.Account) string {
	switch {
	case a.Suspended:
		return "suspended"
	case a.Online:
		return "online"
	}
	return "offline"
}

// AccountDetails returns the extra column of an account listing, which says that the account is a bot or is unclaimed. Scripts
// depend on that wording, so the other details appear only at a terminal: who holds a bot's token, how a user signs in,
// and fileSize, the formatted size of the account's attachments.
func AccountDetails(a chat.Account, fileSize string, onScreen bool) string {
	switch {
	case !onScreen:
		return signInMethod(chat.Account{Bot: a.Bot, HasToken: a.HasToken, Unclaimed: a.Unclaimed, Paused: a.Paused})
	case a.FileBytes == 0:
		return signInMethod(a)
	}
	return strings.TrimPrefix(signInMethod(a)+", files "+fileSize, ", ")
}

// signInMethod describes how an account signs in, or returns "" if it uses only a password.
func signInMethod(a chat.Account) string {
	switch {
	case a.Paused != 0:
		return "bot, paused"
	case a.TokenHolder != "":
		return "bot, token given to " + a.TokenHolder
	case a.Bot && a.HasToken:
		return "bot"
	case a.Bot:
		return "bot without a token"
	case a.Unclaimed:
		return "unclaimed"
	case a.Removed:
		return "SSO, ended by the provider"
	case a.InDoubt:
		return "SSO, unconfirmed"
	case a.OutsideRules:
		return "SSO, outside the access rules"
	case a.Linked:
		return "SSO"
	}
	return factorsOf(a)
}

// TokenNote returns the warning shown with a bot's new token.
func TokenNote(name string) string {
	return "This token is shown only once. Keep it secret: anyone who has it can read and post as " + name + ", including in private rooms and DMs."
}

// SkippedNote returns the note about the n conversations that "room clean" skipped.
func SkippedNote(n uint64) string {
	what := fmt.Sprintf("%d group DMs and private rooms", n)
	if n == 1 {
		what = "1 group DM or private room"
	}
	return "Skipped " + what + ", whose members would permanently lose the history. Pass --spam to include them."
}

// SpamUsage is the help for the --spam flag of "room clean".
const SpamUsage = "also close group DMs and remove people from private rooms; they permanently lose access to the history"

// RoomName returns the name that identifies a room in commands. An archived room's name may be reused, so its ID is
// appended.
func RoomName(r chat.RoomOverview) string {
	if r.Archived {
		return fmt.Sprintf("%s:%d", r.Name, r.ID)
	}
	return r.Name
}

// FindRoom returns the room with the given name, preferring the active one and otherwise the newest.
func FindRoom(rooms []chat.RoomOverview, name string) (found chat.RoomOverview, ok bool) {
	name = wire.NormalizeRoomName(name)
	for _, r := range rooms {
		if (strings.EqualFold(r.Name, name) || strings.EqualFold(RoomName(r), name)) && (!ok || found.Archived) {
			found = r
			ok = true
		}
	}
	return found, ok
}

// RoomLines formats each room as one line.
func RoomLines(rooms []chat.RoomOverview) (lines []string) {
	width := 24
	for _, r := range rooms {
		width = max(width, Width(RoomName(r)))
	}
	for _, r := range rooms {
		lines = append(lines, roomLine(r, width))
	}
	return lines
}

func roomLine(r chat.RoomOverview, width int) string {
	kind := "public"
	state := "active"
	if r.Private {
		kind = "private"
	}
	if r.Archived {
		state = "archived"
	}
	if r.Importing {
		state = "importing"
	}
	line := fmt.Sprintf("%s  %-7s  %-8s  members %-4d  owners: %s",
		Pad(RoomName(r), width), kind, state, r.Members, cmp.Or(strings.Join(r.Owners, ", "), "none"))
	if r.RetentionSec != 0 {
		line += "  retention: " + Retention(r.RetentionSec)
	}
	return line
}

// DefaultResetLifetime is the default lifetime of a password reset link.
const DefaultResetLifetime = trust.Lifetime(24 * time.Hour)

// ResetFlag is a flag for the lifetime of a reset link. It wraps Lifetime, whose own error message would state the
// limit for invites.
type ResetFlag struct{ *trust.Lifetime }

// Set parses the flag's value.
func (f ResetFlag) Set(text string) error {
	if f.Lifetime.Set(text) != nil {
		return fmt.Errorf("expected a duration such as 2h or 3d, up to %v (%v for an unclaimed account)",
			trust.Lifetime(chat.MaxResetLifeNs), trust.Lifetime(chat.MaxClaimLifeNs))
	}
	return nil
}

// ResetNote returns the instructions shown with a new reset link.
func ResetNote(name string, life trust.Lifetime) string {
	return fmt.Sprintf(
		"This reset link for %s works once and expires in %s. Keep it private: anyone who has it can take over the account. Open it in a browser or with parley reset.",
		name, Duration(time.Duration(life)),
	)
}

// InviteNote returns the warning shown with a new invite.
func InviteNote(uses int, life trust.Lifetime) string {
	often := "once"
	if uses != 1 {
		often = Count(uses, "time")
	}
	return fmt.Sprintf("This invite works %s and expires in %s. Keep it private.", often, Duration(time.Duration(life)))
}

// Duration spells out d in the largest unit that divides it, as in "7 days" or "90 minutes".
func Duration(d time.Duration) string {
	for _, unit := range []struct {
		length time.Duration
		name   string
	}{{24 * time.Hour, "day"}, {time.Hour, "hour"}, {time.Minute, "minute"}, {time.Second, "second"}} {
		if d%unit.length == 0 {
			return Count(int64(d/unit.length), unit.name)
		}
	}
	return d.String()
}
