package chat

import (
	"fmt"
	"strings"
	"testing"

	"parley/core/row"
)

var roomInvite = InviteHash{0x77}

// withRoomInvite has the administrator ada, her public room #ops, and her private room #board that bob is in too. She
// has created a guest invite for both rooms.
func withRoomInvite(t *testing.T) *world {
	w := withNewestLevel(t)
	w.operated(SetRole{Name: "ada", Admin: true}, OK)
	w.inRoom("ada", "#ops", CreateRoom)
	w.must(dev("ada"), ChangeRoom{Op: CreateRoom, Room: Where{Name: "#board"}, Private: true})
	w.inRoom("ada", "#board", InviteMember)
	w.must(dev("ada"), guestInvite(roomInvite, "#board,#OPS,#ops"))
	w.s = w.reload()
	return w
}

func guestInvite(hash InviteHash, rooms string) CreateInvite {
	return CreateInvite{Hash: hash, Uses: 2, LifeNs: dayNs, Guest: true, Rooms: rooms}
}

// A guest joins the invite's rooms, a private room's members see a notice, and the inviter is told.
func TestInviteAddsToRooms(t *testing.T) {
	w := withRoomInvite(t)
	equal(t, "listed", w.s.invites.ListOpen(w.at.Time)[0].Rooms, "#ops,#board")
	equal(t, "sign-up", w.join("gus", roomInvite), OK)
	w.s = w.reload()
	equal(t, "rooms", w.roomsOf("gus"), "#ops #board")
	equal(t, "notices", w.deliverNotices(),
		"ada: @gus has signed up as a guest with your invite and joined #ops, #board.\ngus: added gus\n")
	w.refused(dev("bob"), ChangeRoom{Op: RemoveMember, Room: Where{Name: "#board"}, User: "gus"}, NotAllowed)
	equal(t, "added by", w.s.rooms.find(Where{Name: "#board"}).member(w.s.recipient("gus")).inviter(), w.uid("ada"))
}

// A guest without rooms sees only the inviter, can write to them, and both are told.
func TestGuestWithoutRoomsReachesInviter(t *testing.T) {
	w := withRoomInvite(t)
	w.must(dev("ada"), guestInvite(InviteHash{1}, ""))
	equal(t, "sign-up", w.join("gus", InviteHash{1}), OK)
	w.s = w.reload()
	equal(t, "notices", w.deliverNotices(),
		"ada: @gus has signed up as a guest with your invite. They are not in any room yet, so add them to one.\n"+
			"gus: Welcome! Only you can read this conversation. "+
			"You are not in any room yet, but you can send a direct message to @ada, who invited you.\n")
	w.refused(dev("gus"), Send{To: "bob", Body: "hello"}, NoSuchUser)
	w.send("gus", "ada", "hello")
}

// The administrators are told about an operator's guest only if the guest is in no room.
func TestOperatorsGuest(t *testing.T) {
	w := withRoomInvite(t)
	w.operated(guestInvite(InviteHash{1}, "#ops"), OK)
	w.operated(guestInvite(InviteHash{2}, ""), OK)
	w.join("gus", InviteHash{1})
	equal(t, "with a room", w.roomsOf("gus")+w.deliverNotices(), "#ops")
	w.join("hal", InviteHash{2})
	equal(t, "without", strings.HasPrefix(w.deliverNotices(), "ada: @hal has signed up as a guest with an operator's invite."), true)
}

// An invite can name only the rooms to which its creator could add someone, and a limited number of them.
func TestInviteRoomsAreChecked(t *testing.T) {
	w := withRoomInvite(t)
	w.operated(SetRole{Name: "eve", Admin: true}, OK)
	w.operated(Warn{Topic: "disk", Text: "full"}, OK)
	for _, name := range []string{"#board", "#nowhere", WarningRoom, "bob"} {
		invite := guestInvite(InviteHash{1}, "#ops,"+name)
		equal(t, "an administrator's", w.refused(dev("eve"), invite, NoSuchRoom).Label, name)
		equal(t, "an operator's", w.operated(invite, NoSuchRoom).Label, name)
	}
	var names []string
	for i := range MaxInviteRooms + 1 {
		names = append(names, fmt.Sprint("#r", i))
		w.inRoom("ada", names[i], CreateRoom)
	}
	w.refused(dev("ada"), guestInvite(InviteHash{1}, strings.Join(names, ",")), BadInvite)
	equal(t, "invites", len(w.s.invites.ListOpen(w.at.Time)), 1)
	w.must(dev("ada"), guestInvite(InviteHash{1}, strings.Join(names[1:], ",")))
}

// An invite follows a renamed room. It skips a room that is gone, full or closed to its creator, who is told.
func TestInviteRoomsChange(t *testing.T) {
	board := Where{Name: "#board"}
	for name, c := range map[string]struct {
		change func(*world)
		rooms  string
	}{
		"renamed": {func(w *world) {
			w.must(dev("ada"), ConfigureRoom{Op: RenameRoom, Room: board, Name: "#top"})
		}, "#ops #top"},
		"left":     {func(w *world) { w.inRoom("ada", "#board", LeaveRoom) }, "#ops"},
		"archived": {func(w *world) { w.inRoom("ada", "#board", ArchiveRoom, CreateRoom) }, "#ops"},
		"deleted":  {func(w *world) { w.operated(DeleteRoom{w.s.rooms.find(board).thread.id, board.Name}, OK) }, "#ops"},
		"full":     {func(w *world) { w.operated(Set{"max-members", "2"}, OK) }, "#ops"},
	} {
		w := withRoomInvite(t)
		c.change(w)
		w.s = w.reload()
		equal(t, name+": sign-up", w.join("gus", roomInvite), OK)
		equal(t, name+": rooms", w.roomsOf("gus"), c.rooms)
		equal(t, name+": told", strings.Contains(w.deliverNotices(), "could not be added to 1 room"), c.rooms == "#ops")
	}
}

// Losing access to a room drops that room from the invites that the removed member may know, and from no others.
func TestRemovalDropsRoomFromSharedInvites(t *testing.T) {
	board := Where{Name: "#board"}
	removal := func(room Where, name string) func(*world) {
		return func(w *world) { w.must(dev("ada"), ChangeRoom{Op: RemoveMember, Room: room, User: name}) }
	}
	const unchanged = "guests: #ops,#board; members: #board; single: #board"
	for name, c := range map[string]struct {
		change func(*world)
		want   string
	}{
		"guest":  {removal(board, "gus"), "guests: #ops; members: #board; single: #board"},
		"member": {removal(board, "bob"), "guests: #ops; members: ; single: "},
		"public": {removal(Where{Name: "#ops"}, "gus"), "guests: #board; members: #board; single: #board"},
		"left":   {func(w *world) { w.inRoom("bob", "#board", LeaveRoom) }, unchanged},
		"after a restore": {func(w *world) {
			w.operated(AmendRestore{Op: amendMember, Account: w.uid("gus"),
				Conversation: w.s.rooms.find(board).thread.id}, OK)
		}, "guests: #ops; members: #board; single: #board"},
	} {
		w := withRoomInvite(t)
		w.must(dev("ada"), CreateInvite{Hash: InviteHash{1}, Uses: 2, LifeNs: 2 * dayNs, Rooms: "#board"})
		w.must(dev("ada"), CreateInvite{Hash: InviteHash{2}, Uses: 1, LifeNs: 3 * dayNs, Rooms: "#board"})
		w.join("gus", roomInvite)
		c.change(w)
		w.s = w.reload()
		open := w.s.invites.ListOpen(w.at.Time)
		equal(t, name, fmt.Sprintf("guests: %s; members: %s; single: %s", open[0].Rooms, open[1].Rooms, open[2].Rooms), c.want)
		equal(t, name+": sign-up", w.join("hal", roomInvite), OK)
		equal(t, name+": rejoined", strings.Contains(w.roomsOf("hal"), "#board"), c.want == unchanged || name == "public")
	}
}

// Claiming an imported account within the SSO rules uses an invite if it names rooms, and leaves any other invite unused.
func TestClaimJoinsInviteRooms(t *testing.T) {
	w := withNewestLevel(t)
	w.operated(SetRole{Name: "ada", Admin: true}, OK)
	w.operated(SetProvider{acme}, OK)
	w.inRoom("ada", "#ops", CreateRoom)
	w.inRoom("ada", "#old", CreateRoom)
	w.must(dev("ada"), CreateInvite{Hash: roomInvite, Uses: 1, LifeNs: dayNs, Rooms: "#ops,#old"})
	w.must(dev("ada"), CreateInvite{Hash: InviteHash{1}, Uses: 1, LifeNs: dayNs})
	w.inRoom("ada", "#old", ArchiveRoom)
	w.imported("gus", "gus@example.org")
	w.imported("hal", "hal@example.org")
	w.shows("gus", SignIn{}, w.vouched(employee("gus"), roomInvite), OK)
	w.shows("hal", SignIn{}, w.vouched(employee("hal"), InviteHash{1}), OK)
	equal(t, "notices", w.deliverNotices(), "ada: @gus has signed up with your invite and joined #ops. "+
		"They could not be added to 1 room that the invite named.\n")
	equal(t, "used", w.s.invites.findInvite(roomInvite) < 0, true)
	equal(t, "unused", w.s.invites.findInvite(InviteHash{1}) >= 0, true)
}

// The inviter's limits apply to guests, but not to members who could have joined a public room themselves.
func TestInviteToPublicRoomIsSelfJoin(t *testing.T) {
	for isGuest, want := range map[bool]int{false: 3, true: 1} {
		w := withNewestLevel(t, "max-added-room", "1")
		w.operated(SetRole{Name: "ada", Admin: true}, OK)
		w.inRoom("bob", "#eng", CreateRoom)
		w.must(dev("ada"), CreateInvite{Hash: roomInvite, Uses: 3, LifeNs: dayNs, Guest: isGuest, Rooms: "#eng"})
		for _, name := range []string{"gus", "hal", "ivy"} {
			equal(t, name, w.join(name, roomInvite), OK)
		}
		equal(t, fmt.Sprint("added, as guests: ", isGuest), len(w.reload().rooms.find(Where{Name: "#eng"}).members)-1,
			want)
	}
}

// An emailed invitation keeps its rooms when it is resent, and they also apply to a sign-up with SSO.
func TestEmailedInviteRooms(t *testing.T) {
	w := withEmail(t)
	w.internal(Raise{Level: NewestLevel})
	w.at.Level = NewestLevel
	w.operated(SetRole{Name: "ada", Admin: true}, OK)
	w.inRoom("ada", "#lab", CreateRoom)
	first := w.newLink()
	w.must(dev("ada"), MailInvite{Address: invitedAddress, LifeNs: dayNs, Link: first, Rooms: "#lab"})
	w.must(dev("ada"), ResendInvite{first.Hash, invitedAddress, MailLink{Hash: emailedCode}})
	w.s = w.reload()
	w.joinWithSSO()
	equal(t, "rooms", w.roomsOf("cy"), "#general #lab")
	equal(t, "rows left", len(w.reload().invites.rooms), 0)
}

// Nothing of a deleted guest remains, even if the notices were still pending.
func TestInviteArrivalEndsWithAccount(t *testing.T) {
	w := withRoomInvite(t)
	w.join("gus", roomInvite)
	w.must(dev("gus"), DeleteAccount{})
	s := w.reload()
	equal(t, "rows", len(s.invites.arrivals)+len(s.invites.guestInviters), 0)
	equal(t, "accounts to notify", fmt.Sprint(w.s.schedules.Untold()), fmt.Sprint([]UID{w.uid("ada")}))
}

// The state still loads after an erasure removes what the rows about an added member and a pending arrival refer to.
func TestErasureAfterInviteAndAdding(t *testing.T) {
	for name, erase := range map[string]func(*world) Command{
		"inviter":      func(w *world) Command { return EraseUser{"ada", w.uid("ada")} },
		"added member": func(w *world) Command { return EraseUser{"bob", w.uid("bob")} },
		"guest":        func(w *world) Command { return EraseUser{"gus", w.uid("gus")} },
		"room": func(w *world) Command {
			return DeleteRoom{w.s.rooms.find(Where{Name: "#board"}).thread.id, "#board"}
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := withRoomInvite(t)
			w.operated(SetRole{Name: "eve", Admin: true}, OK)
			w.must(dev("ada"), ChangeRoom{Op: InviteMember, Room: Where{Name: "#board"}, User: "eve"})
			w.join("gus", roomInvite)
			equal(t, "added members before", len(w.store.rows(addedMemberTable)), 1)
			w.operated(erase(w), OK)
			w.s = w.reload()
			stays := name == "inviter" || name == "guest"
			equal(t, "added members", len(w.store.rows(addedMemberTable)), int(bit(stays)))
			w.deliverNotices()
			equal(t, "pending arrivals", len(w.reload().invites.arrivals), 0)
		})
	}
}

// An invite still works after a corrupt store has lost one of its rooms.
func TestSalvagedInviteRooms(t *testing.T) {
	w := withRoomInvite(t)
	board := w.s.rooms.find(Where{Name: "#board"}).thread.id
	w.s, _ = w.salvage(membershipTable, func(r row.Row) bool { return keyOf(r)[0] == uint64(board) })
	equal(t, "listed", w.s.invites.ListOpen(w.at.Time)[0].Rooms, "#ops")
}

// Below feature level 13, a guest's sign-up tells nobody.
func TestGuestSignUpAtLevel12(t *testing.T) {
	w := withLimits(t)
	w.internal(Raise{Level: Level12})
	w.at.Level = Level12
	w.operated(SetRole{Name: "ada", Admin: true}, OK)
	w.must(dev("ada"), guestInvite(roomInvite, ""))
	w.join("gus", roomInvite)
	equal(t, "notices", w.deliverNotices(), "")
	w.refused(dev("gus"), Send{To: "ada", Body: "hello"}, NoSuchUser)
}
