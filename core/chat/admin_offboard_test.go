package chat

import (
	"fmt"
	"testing"
)

// Handing over to an outsider lets it neither read nor write in a private room. A second command hands
// the room to a member.
func TestOffboardOpensNoPrivateRoom(t *testing.T) {
	w := withLeaver(t, Upkeep)
	last := w.summary("bob", w.board).Last
	w.must(dev("cy"), Offboard{Name: "LEA", UID: w.lea, To: "cy"})
	equal(t, "closed", w.closed(), "lea, digest")
	w.refused(dev("cy"), ChangeRoom{Op: JoinRoom, Room: w.board}, NoSuchRoom)
	w.refused(dev("cy"), ChangeRoom{Op: InviteMember, Room: w.board, User: "cy"}, NoSuchRoom)
	w.refused(dev("cy"), ChangeRoom{Op: SetMemberRole, Room: w.board, User: "cy", Owner: true}, NotMember)
	w.refused(dev("cy"), ConfigureRoom{Op: ShareHistory, Room: w.board}, NotAllowed)
	w.refused(dev("cy"), TakeHook{w.hook, InviteHash{9}}, NotAllowed)
	equal(t, "cy reads", w.reads("cy"), false)
	w.operated(Offboard{Name: "lea", UID: w.lea, To: "bob", ArchiveRooms: true}, OK)
	sum := w.summary("bob", w.board)
	equal(t, "owner, archived, last number", [3]any{sum.Owner, sum.Archived, sum.Last}, [3]any{true, false, last})
}

// A repeat spares a token that somebody else has got meanwhile, and a new account of the same name.
func TestOffboardCanBeRepeated(t *testing.T) {
	w := withLeaver(t, Upkeep)
	cmd := Offboard{Name: "lea", UID: w.lea, To: "bob"}
	w.operated(cmd, OK)
	w.must(dev("cy"), SetBotToken{Name: "digest", Hash: InviteHash{9}})
	w.operated(cmd, OK)
	equal(t, "events of the repeat", len(w.out.Events), 0)
	w.operated(DeleteUser{Name: "lea", UID: w.lea}, OK)
	w.signup("lea")
	w.operated(cmd, OK)
	equal(t, "closed", w.closed(), "")
	equal(t, "the bot and the webhook post", w.posts(InviteHash{9}) && w.posts(hookHash), true)
}

// Each choice does what it says, and a token that her bot has made is hers.
func TestOffboardChoices(t *testing.T) {
	w := withLeaver(t, Upkeep)
	w.operated(SetRole{Name: "digest", Admin: true}, OK)
	w.operated(SetRole{Name: "ada", Guest: true}, OK)
	w.must(dev("digest"), CreateBot{"second", InviteHash{9}})
	w.refused(dev("digest"), Offboard{Name: "lea", UID: w.lea}, Yourself)
	for _, to := range []string{"nobody", "lea", "ada", "digest"} {
		w.refused(dev("cy"), Offboard{Name: "lea", UID: w.lea, To: to}, BadHandover)
	}
	w.operated(Offboard{Name: "lea", UID: w.lea, EndHooks: true, KeepTokens: true, ArchiveRooms: true}, OK)
	w.operated(Post{Hash: hookHash, Body: "hi"}, NoSuchHook)
	equal(t, "archived, and the bot posts", w.summary("bob", w.board).Archived && w.posts(InviteHash{9}), true)
	w.operated(Offboard{Name: "lea", UID: w.lea}, OK)
	equal(t, "her bot's bot posts", w.posts(InviteHash{9}), false)
}

// Administrators see all that somebody has, and members only their own.
func TestBelongings(t *testing.T) {
	w := withLeaver(t, Upkeep)
	w.operated(Suspend{"cy"}, OK)
	b, _ := w.s.admin.PreviewOffboarding(0, "Lea", w.at.Time)
	equal(t, "lea's", fmt.Sprint(b.LastAdmin, len(b.Rooms), len(b.Hooks), b.Bots, len(b.Invites), len(b.Devices),
		b.ResetLinks, b.Groups, b.Reports), "true 1 1 [digest] 1 1 1 1 2")
	_, code := w.s.admin.PreviewOffboarding(w.uid("bob"), "lea", 0)
	equal(t, "a member asks", code, NotAdmin)
	b, _ = w.s.admin.PreviewOffboarding(w.uid("bob"), "bob", 0)
	equal(t, "reports that a member learns of", b.Reports, 0)
	w.must(dev("lea"), SetRole{Name: "digest", Admin: true})
	w.must(dev("lea"), DeleteAccount{})
	equal(t, "only a bot and a suspended account have the role", w.s.admin.LacksAdministrator(), true)
}

// From level Upkeep on, suspended owners do not count, cleaning up spares readers and groups, and holders
// of tokens are known.
func TestDeparturesByLevel(t *testing.T) {
	for level, want := range map[uint8]string{
		Teams: `E_NOT_ALLOWED "" [digest] false false`, Upkeep: ` "lea" [] true true`,
	} {
		w := withLeaver(t, level)
		w.must(dev("lea"), ChangeRoom{Op: InviteMember, Room: w.board, User: "cy"})
		w.operated(Suspend{"lea"}, OK)
		b, _ := w.s.admin.PreviewOffboarding(0, "lea", 0)
		appointed := w.operate(ManageRoom{w.board.ID, "bob"})
		sent := w.send("bob", "cy,lea", "hi")
		w.operated(CleanRooms{Name: "lea"}, OK)
		reads := w.reads("cy")
		w.must(dev("cy"), LeaveRooms{"lea"})
		group := Where{ID: sent.Conversation}
		equal(t, fmt.Sprint("level ", level), fmt.Sprintf("%s %q %v %t %t", appointed.Code, sent.Label, b.OtherBots,
			reads, !w.summary("bob", group).Archived), want)
		if level == Upkeep {
			equal(t, "as spam", w.operate(CleanRooms{Name: "lea", Spam: true}), Result{Seq: 1, Discarded: 1})
		}
	}
}
