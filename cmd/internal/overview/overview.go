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
	ID      string `json:"id"`     // the beginning of Device, as long as it must be
	Device  string `json:"device"` // as parley whoami --json has it
	Label   string `json:"label"`
	SinceMs int64  `json:"since_ms"`
	IdleMs  int64  `json:"idle_ms"` // up to an hour too long
	Online  bool   `json:"online"`
	Current bool   `json:"current"`
}

// shortID is how many digits of a device's id people see.
const shortID = 8

// Devices describes the devices of one account. A device chooses its id, so one that begins like
// another's is shown whole.
func Devices(list []chat.Device) []Device {
	shown := []Device{}
	for _, d := range list {
		id := hex.EncodeToString(d.ID[:])
		v := Device{id[:shortID], id, d.Label, d.Since, time.Duration(d.IdleNs).Milliseconds(), d.Online, d.Current}
		if len(beginning(list, v.ID)) > 1 {
			v.ID = id
		}
		shown = append(shown, v)
	}
	return shown
}

func beginning(list []chat.Device, digits string) []chat.Device {
	return slices.DeleteFunc(slices.Clone(list), func(d chat.Device) bool {
		return !strings.HasPrefix(hex.EncodeToString(d.ID[:]), digits)
	})
}

// FindDevice gives the device that a person means by an id.
func FindDevice(list []chat.Device, id string) (chat.Device, error) {
	switch found := beginning(list, strings.ToLower(id)); {
	case len(id) < shortID || len(found) == 0:
		return chat.Device{}, fmt.Errorf("no device with the id %.40q is logged in to this account", id)
	case len(found) > 1:
		return chat.Device{}, fmt.Errorf("the ids of %d devices begin with %s: give all of one", len(found), id)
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

// Ended says how many devices a command has ended.
func Ended(n uint64) string { return fmt.Sprintf("devices logged out: %d", n) }

// Role is admin, member or guest.
func Role(a chat.Account) string {
	switch {
	case a.Admin:
		return "admin"
	case a.Guest:
		return "guest"
	}
	return "member"
}

// IsRole reports whether Role can give a word.
func IsRole(word string) bool { return word == "admin" || word == "member" || word == "guest" }

// GuestNote says what is left to do when an account has become a guest.
func GuestNote(name string) string {
	return name + " stays in the rooms that it is in, and sees their members; an owner takes it out with parley room remove ROOM NAME"
}

// State is suspended, online or offline.
func State(a chat.Account) string {
	switch {
	case a.Suspended:
		return "suspended"
	case a.Online:
		return "online"
	}
	return "offline"
}

// Remark says what else is to be known of an account: that it is a bot, or was imported and has no password yet.
// Scripts compare these words, so only a screen also gets who has a bot's token, how a person signs in, and the size
// of the account's files, which fileSize has in words.
func Remark(a chat.Account, fileSize string, onScreen bool) string {
	switch {
	case !onScreen:
		return accessOf(chat.Account{Bot: a.Bot, HasToken: a.HasToken, Unclaimed: a.Unclaimed})
	case a.FileBytes == 0:
		return accessOf(a)
	}
	return strings.TrimPrefix(accessOf(a)+", files "+fileSize, ", ")
}

// accessOf says how an account signs in, unless that is by a password alone.
func accessOf(a chat.Account) string {
	switch {
	case a.TokenHolder != "":
		return "bot, token given to " + a.TokenHolder
	case a.Bot && a.HasToken:
		return "bot"
	case a.Bot:
		return "bot without a token"
	case a.Unclaimed:
		return "unclaimed"
	case a.Removed:
		return "company sign-in ended by the provider"
	case a.InDoubt:
		return "company sign-in, in doubt"
	case a.OutsideRules:
		return "company sign-in outside the rules"
	case a.Linked:
		return "company sign-in"
	}
	return factorsOf(a)
}

// TokenNote says what to do with a bot's new token.
func TokenNote(name string) string {
	return "this is the token of " + name + ", and it is shown only now. Whoever has it can read and write as " + name +
		", also in its private rooms and direct conversations"
}

// SparedNote says what room clean has left alone.
func SparedNote(n uint64) string {
	return fmt.Sprintf(
		"groups and private rooms that keep their members, who could not get the history back: %d. If they are spam, add --spam", n,
	)
}

// SpamUsage describes that flag of room clean.
const SpamUsage = "also close group DMs and remove people from private rooms; they permanently lose access to the history"

// RoomName is the name by which commands reach a room. An archived one has given up its name, and needs its id.
func RoomName(r chat.RoomOverview) string {
	if r.Archived {
		return fmt.Sprintf("%s:%d", r.Name, r.ID)
	}
	return r.Name
}

// FindRoom gives the room that a person means by a name: the active one, or else the newest.
func FindRoom(rooms []chat.RoomOverview, name string) (found chat.RoomOverview, ok bool) {
	name = wire.NormalRoomName(name)
	for _, r := range rooms {
		if (strings.EqualFold(r.Name, name) || strings.EqualFold(RoomName(r), name)) && (!ok || found.Archived) {
			found = r
			ok = true
		}
	}
	return found, ok
}

// RoomLines describes each room on a line.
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

// ResetLife is how long a reset link lasts by default.
const ResetLife = trust.Lifetime(24 * time.Hour)

// ResetFlag is the lifetime of a reset link as a flag. A Lifetime alone would name the limit of invites.
type ResetFlag struct{ *trust.Lifetime }

// Set reads the flag.
func (f ResetFlag) Set(text string) error {
	if f.Lifetime.Set(text) != nil {
		return fmt.Errorf("want a time such as 2h or 3d, at most %v, or %v for an unclaimed account",
			trust.Lifetime(chat.MaxResetLifeNs), trust.Lifetime(chat.MaxClaimLifeNs))
	}
	return nil
}

// ResetNote says what to do with a new reset link.
func ResetNote(name string, life trust.Lifetime) string {
	return fmt.Sprintf(
		"for %s, once, within %v. Whoever has it gets the account, so pass it on in private; parley reset asks for it",
		name, life,
	)
}
