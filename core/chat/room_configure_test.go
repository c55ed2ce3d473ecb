package chat

import "testing"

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
