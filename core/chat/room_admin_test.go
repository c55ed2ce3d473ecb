package chat

import (
	"fmt"
	"testing"
)

// An operator sees a private room, and manages it only once it has no owner. Repeating that does no harm.
func TestOperatorManagesAnAbandonedRoom(t *testing.T) {
	w := administeredAt(t, Teams)
	w.join("cat", founding)
	id := w.must(dev("bob"),
		ChangeRoom{Op: CreateRoom, Room: Where{Name: "#ops"}, Private: true, Topic: "secret"}).Conversation
	w.must(dev("bob"), ChangeRoom{Op: InviteMember, Room: Where{ID: id}, User: "cat"})
	manage := func(owner string, want Code, audit string) {
		t.Helper()
		cmd := ManageRoom{id, owner}
		w.internal(ByOperator{Seq: w.s.admin.OperatorSeq() + 1, Command: cmd})
		equal(t, "code", w.out.Result.Code, want)
		equal(t, "log", Audit(cmd, &w.out), audit)
	}
	shown := func() string {
		list, _ := w.reload().rooms.Overviews(id-1, 1)
		return fmt.Sprint(list[0].Name, list[0].Owners, list[0].Members, list[0].Private, list[0].Archived)
	}
	manage("cat", NotAllowed, "")
	manage("", NotAllowed, "")
	equal(t, "shown", shown(), "#ops[bob] 2 true false")

	w.must(dev("bob"), ChangeRoom{Op: LeaveRoom, Room: Where{ID: id}})
	manage("ada", NotMember, "")
	manage("nobody", NoSuchUser, "")
	manage("cat", OK, "made cat an owner of #ops")
	manage("cat", OK, "")
	equal(t, "shown", shown(), "#ops[cat] 1 true false")

	w.must(dev("cat"), ChangeRoom{Op: SetMemberRole, Room: Where{ID: id}, User: "cat"})
	manage("", OK, "archived #ops")
	manage("", OK, "")
	manage("cat", NoSuchRoom, "")
	equal(t, "shown", shown(), "#ops[] 1 true true")
}

// The log tells what an administrator does to a room by that role, and not what an owner does.
func TestManagingARoomIsLogged(t *testing.T) {
	w := administeredAt(t, Teams)
	ops := Where{Name: "#ops"}
	general := Where{Name: General}
	for _, step := range []struct {
		from string
		cmd  Command
		want string
	}{
		{"bob", ChangeRoom{Op: CreateRoom, Room: ops}, ""},
		{"bob", ChangeRoom{Op: SetTopic, Room: ops}, ""},
		{"bob", ChangeRoom{Op: SetMemberRole, Room: ops, User: "bob"}, ""},
		{"ada", ChangeRoom{Op: SetMemberRole, Room: ops, User: "bob", Owner: true}, "made bob an owner of #ops"},
		{"bob", ConfigureRoom{RenameRoom, ops, "#infra"}, ""},
		{"bob", ChangeRoom{Op: LeaveRoom, Room: ops}, ""},
		{"ada", ConfigureRoom{RenameRoom, ops, "#ops"}, "changed #infra: renamed the room from #infra to #ops"},
		{"ada", ConfigureRoom{FreeRoomName, ops, "#infra"}, "changed #ops: freed its old name #infra"},
		{"ada", ConfigureRoom{FreeRoomName, ops, "#infra"}, ""},
		{"ada", ChangeRoom{Op: ArchiveRoom, Room: ops}, "archived #ops"},
		{"ada", ChangeRoom{Op: ArchiveRoom, Room: general}, "archived #general"},
		{"ada", ChangeRoom{Op: CreateRoom, Room: general}, "created #general"},
	} {
		w.must(dev(step.from), step.cmd)
		equal(t, "log", Audit(step.cmd, &w.out), step.want)
	}
}

// An operator gives a private room that everyone has left an owner, who reads its history. The room stays archived if
// its name is taken.
func TestOperatorReopensAnEmptyPrivateRoom(t *testing.T) {
	for _, isNameTaken := range []bool{false, true} {
		w := administeredAt(t, Level13)
		create := ChangeRoom{Op: CreateRoom, Room: Where{Name: "#contracts"}, Private: true}
		in := Where{ID: w.must(dev("bob"), create).Conversation}
		w.send("bob", "#contracts", "signed")
		w.operated(ManageRoom{in.ID, "ada"}, NotMember)
		w.must(dev("bob"), ChangeRoom{Op: LeaveRoom, Room: in})
		if isNameTaken {
			w.must(dev("bob"), create)
		}
		w.operated(ManageRoom{in.ID, "nobody"}, NoSuchUser)
		for _, audit := range []string{"made ada an owner of #contracts", ""} {
			w.operated(ManageRoom{in.ID, "ada"}, OK)
			equal(t, "log", Audit(ManageRoom{in.ID, "ada"}, &w.out), audit)
		}
		w.s = w.reload()
		sum := w.summary("ada", in)
		equal(t, "room", fmt.Sprint(sum.Owner, sum.First, sum.Archived, sum.SharedHistory),
			fmt.Sprint(true, 1, isNameTaken, false))
	}
}
