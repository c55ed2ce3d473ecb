package chat

import (
	"fmt"
	"strings"
	"testing"
)

var secret = Where{Name: "#secret"}

// From level Teams on, a private room tells its members who came and went. That makes no room unread.
// A change that concerns all members needs no notice.
func TestPrivateRoomAnnouncesMembers(t *testing.T) {
	w := withRooms(t)
	w.must(dev("ada"), ChangeRoom{Op: CreateRoom, Room: secret, Private: true})
	change := func(who string, op RoomOp, in Where, user, want string) {
		t.Helper()
		before := w.summary(who, in).Last
		r := w.must(dev(who), ChangeRoom{Op: op, Room: in, User: user})
		equal(t, "number in the result", r.Seq, before)
		var told []string
		for _, e := range w.out.Events {
			if e.Kind == MessageEvent {
				told = append(told, fmt.Sprintf("%s: %s %s, %d unread",
					w.s.ShownName(e.Account), w.s.ShownName(w.out.Message.Author),
					w.out.Message.Body, w.summary(w.s.ShownName(e.Account), in).Unread))
			}
		}
		equal(t, "told", strings.Join(told, "; "), want)
	}
	change("ada", InviteMember, secret, "bob", "")
	change("ada", InviteMember, secret, "eve", "")
	change("ada", RemoveMember, secret, "eve", "")
	w.raiseToTeams()
	change("ada", RemoveMember, secret, "bob", "")
	change("ada", InviteMember, secret, "bob", "")
	change("bob", InviteMember, secret, "EVE",
		"ada: bob added eve, 0 unread; bob: bob added eve, 0 unread; eve: bob added eve, 0 unread")
	change("bob", InviteMember, secret, "eve", "")
	change("ada", SetMemberRole, secret, "eve", "")
	w.send("ada", secret.Name, "hi")
	change("ada", RemoveMember, secret, "eve", "ada: ada removed eve, 0 unread; bob: ada removed eve, 2 unread")
	w.must(dev("eve"), Block{"ada"})
	change("ada", InviteMember, secret, "eve", "")
	change("bob", LeaveRoom, secret, "", "ada: bob left the room, 0 unread")
	change("ada", LeaveRoom, secret, "", "")
	change("ada", LeaveRoom, general, "", "")
}

// Adding and removing somebody again and again ends at the daily limit. Removing still works there, and
// outsiders learn nothing.
func TestAnnouncementsCountAgainstTheDay(t *testing.T) {
	w := withRooms(t)
	w.raiseToTeams()
	w.operate(Set{"send-rate", "5"})
	w.operate(Set{"daily-bytes", "700"})
	w.must(dev("ada"), ChangeRoom{Op: CreateRoom, Room: secret, Private: true})
	invite := ChangeRoom{Op: InviteMember, Room: secret, User: "bob"}
	for range 2 {
		w.must(dev("ada"), invite)
		w.must(dev("ada"), ChangeRoom{Op: RemoveMember, Room: secret, User: "bob"})
	}
	w.refused(dev("ada"), invite, DailyLimit)
	w.send("eve", "bob", strings.Repeat("x", 500))
	w.refused(dev("eve"), invite, NoSuchRoom)
}

// From level 13 on, the history of a private room names everyone who could read it.
func TestPrivateRoomAnnouncesItsFirstMember(t *testing.T) {
	w := withRooms(t)
	w.internal(Raise{Level: Level13})
	w.at.Level = Level13
	w.must(dev("ada"), ChangeRoom{Op: CreateRoom, Room: secret, Private: true})
	w.must(dev("ada"), ChangeRoom{Op: InviteMember, Room: secret, User: "bob"})
	equal(t, "notice", w.out.Message.Body, "added bob")
	w.must(dev("ada"), ChangeRoom{Op: RemoveMember, Room: secret, User: "bob"})
	equal(t, "notice", w.out.Message.Body, "removed bob")
	equal(t, "unread", w.summary("ada", secret).Unread, 0)
}

// Notices about other members don't clear the "added" indicator. Reading, writing and leaving do.
func TestRoomStaysNewForEveryAddedMember(t *testing.T) {
	for name, clears := range map[string]Command{
		"read":  MarkRead{In: secret, Seq: 3},
		"write": Send{To: secret.Name, Body: "hi"},
		"leave": ChangeRoom{Op: LeaveRoom, Room: secret},
	} {
		t.Run(name, func(t *testing.T) {
			w := withRooms(t)
			w.internal(Raise{Level: Level13})
			w.at.Level = Level13
			w.must(dev("ada"), ChangeRoom{Op: CreateRoom, Room: secret, Private: true})
			for _, user := range []string{"bob", "eve"} {
				w.must(dev("ada"), ChangeRoom{Op: InviteMember, Room: secret, User: user})
			}
			for _, user := range []string{"bob", "eve"} {
				equal(t, user+" was added", w.summary(user, secret).Added, true)
				equal(t, user+"'s unread messages", w.summary(user, secret).Unread, 0)
			}
			equal(t, "rows", len(w.store.rows(addedMemberTable)), 1)
			w.must(dev("bob"), clears)
			equal(t, "rows", len(w.store.rows(addedMemberTable)), int(bit(name == "leave"))) // the notice moves eve's marker
			equal(t, "bob was added", w.summary("bob", secret).Added, false)
			equal(t, "eve was added", w.summary("eve", secret).Added, true)
		})
	}
}
