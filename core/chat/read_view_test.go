package chat

import "testing"

// withOutsideBot has the bot ci, signed in, and a message in #general, which the bot has not joined.
func withOutsideBot(t *testing.T, level uint8) *world {
	w := administeredAt(t, level)
	w.must(dev("ada"), CreateBot{"ci", InviteHash{9}})
	w.login(dev("ci"), "ci")
	w.send("ada", General, "the door code")
	return w
}

// At every feature level, a bot finds a public room but reads it only while it is a member.
func TestBotReadsOnlyItsRooms(t *testing.T) {
	for _, level := range []uint8{Level12, Level13} {
		w := withOutsideBot(t, level)
		general := Where{Name: General}
		want := func(code Code) {
			t.Helper()
			_, got := w.s.Find(w.uid("ci"), general)
			equal(t, "messages", got, code)
			_, _, got = w.s.RoomMembers(w.uid("ci"), general)
			equal(t, "members", got, code)
			_, got = w.s.Describe(w.uid("ci"), general)
			equal(t, "summary", got, OK)
		}
		want(NotMember)
		w.must(dev("ci"), ChangeRoom{Op: JoinRoom, Room: general})
		want(OK)
		w.must(dev("ci"), ChangeRoom{Op: LeaveRoom, Room: general})
		want(NotMember)
	}
}

// From the feature level on, the members of a public room see that a bot has joined it.
func TestBotJoinIsAnnounced(t *testing.T) {
	for level, notices := range map[uint8]uint64{Level12: 0, Level13: 1} {
		w := withOutsideBot(t, level)
		join := ChangeRoom{Op: JoinRoom, Room: Where{Name: General}}
		before := w.must(dev("ci"), join).Seq
		w.must(dev("ci"), join)
		equal(t, "notices", w.summary("ada", join.Room).Last-before, notices)
		if notices > 0 {
			equal(t, "text", w.stored(dev("ada"), join.Room, before+1).Body, "joined the room")
		}
	}
}
