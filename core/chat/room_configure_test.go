package chat

import (
	"fmt"
	"testing"
)

// A newcomer is in a room with AutoJoin as if it had joined. So cleaning up after the room's creator does
// not take it out.
func TestNewcomerIsNotInvitedByTheCreator(t *testing.T) {
	w := withLeaver(t, Upkeep)
	w.inRoom("lea", "#news", CreateRoom)
	w.operated(SetRoomOption{Where{Name: "#news"}, AutoJoin, true}, OK)
	w.must(dev("new"), Signup{Name: "new"})
	w.reload()
	equal(t, "rooms left", w.must(dev("new"), LeaveRooms{"lea"}).Discarded, 0)
	w.operated(CleanRooms{Name: "lea"}, OK)
	equal(t, "rooms", w.roomsOf("new"), "#general #news")
}

// From level 14, a guest who becomes a member joins the rooms that a new member joins, and gets an event for each.
func TestPromotedGuestJoinsDefaultRooms(t *testing.T) {
	for level, want := range map[uint8]string{Level13: "[#kept] 0", Level14: "[#general #kept #news] 2"} {
		w := administeredAt(t, level)
		for _, name := range []string{"#kept", "#news"} {
			w.inRoom("ada", name, CreateRoom)
			w.must(dev("ada"), SetRoomOption{Room: Where{Name: name}, Option: AutoJoin, On: true})
		}
		w.join("cy", founding)
		w.must(dev("ada"), SetRole{Name: "cy", Guest: true, Rooms: "#kept"})
		w.must(dev("ada"), SetRole{Name: "cy"})
		var rooms []string
		for _, m := range w.reload().byUID(w.uid("cy")).rooms {
			rooms = append(rooms, m.room.name)
		}
		joins := count(w.out.Events, func(e Event) bool { return e.Kind == JoinedEvent })
		equal(t, "rooms and events", fmt.Sprint(rooms, joins), want)
	}
}
