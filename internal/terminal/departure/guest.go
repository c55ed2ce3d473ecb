package departure

import (
	"fmt"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/internal/terminal/overview"
	"parley/realnet/wire"
)

// The help and the prompt of user role for the guest role.
const (
	GuestHelp = `Guests see only their own rooms and the people in them. A user who becomes a
guest is removed from every room except those that you name, with --rooms or at
the prompt. Their group DMs are kept. Their webhooks and bots are paused, and
the shared invites that they could know are revoked.`

	RoomsUsage  = "with guest, the comma-separated `ROOMS` that the user stays in (default: none)"
	RoomsPrompt = "Rooms to keep, separated by commas (Enter keeps none): "
)

// GuestPlan returns the lines to show before RoomsPrompt. It returns nil if there is nothing to ask.
func GuestPlan(b *chat.Belongings) []string {
	if b == nil || len(b.MemberOf)+b.OtherRooms == 0 {
		return nil
	}
	return []string{fmt.Sprintf("%s is in %s.", b.Name, roomNames(b.MemberOf, b.OtherRooms)),
		"A guest stays only in the rooms that you name."}
}

// RoomList parses room names, which are separated by commas or spaces and may omit the #.
func RoomList(words []string) []string {
	names := strings.Fields(strings.ReplaceAll(strings.Join(words, " "), ",", " "))
	return each(names, func(name string) string { return wire.NormalizeRoomName("#" + strings.TrimPrefix(name, "#")) })
}

// Rooms returns the value for chat.SetRole.Rooms, which older feature levels don't accept.
func (c Cluster) Rooms(kept []string) string {
	if !c.pauses() {
		return ""
	}
	return strings.Join(kept, ",")
}

// UnwantedRooms returns the rooms that the account is in and that kept doesn't name.
func UnwantedRooms(b *chat.Belongings, kept []string) []string {
	return slices.DeleteFunc(slices.Clone(b.MemberOf), func(room string) bool {
		return slices.ContainsFunc(kept, func(name string) bool { return strings.EqualFold(name, room) })
	})
}

// StillInRooms returns the note for a new guest below feature level chat.Level13, where a change of role doesn't
// remove anyone from a room.
func (c Cluster) StillInRooms(name string) []string {
	if c.pauses() {
		return nil
	}
	return []string{fmt.Sprintf(
		"%s may still be in other rooms, because removing a guest from all of them requires feature level 13. An owner can run parley room remove ROOM %[1]s",
		name)}
}

func roomNames(visible []string, hidden int) string {
	names := slices.Clone(visible)
	if hidden > 0 {
		names = append(names, overview.Count(hidden, "private room")+" that you are not in")
	}
	return strings.Join(names, ", ")
}
