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
