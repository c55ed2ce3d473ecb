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

func roomNames(visible []string, hidden int) string {
	names := slices.Clone(visible)
	if hidden > 0 {
		names = append(names, overview.Count(hidden, "private room")+" that you are not in")
	}
	return strings.Join(names, ", ")
}
