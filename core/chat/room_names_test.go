package chat

import (
	"fmt"
	"strings"
	"testing"
)

// An old name leads to its room, and nobody else can take it, until the owner frees it or archives the room.
func TestOldNameLeadsToRoom(t *testing.T) {
	w := withLimits(t)
	old := Where{Name: "#ops"}
	id := w.must(dev("ada"), ChangeRoom{Op: CreateRoom, Room: old}).Conversation
	w.must(dev("ada"), ConfigureRoom{RenameRoom, old, "#infra"})
	equal(t, "notice", w.out.Message.Body, "renamed the room from #ops to #infra")
	w.must(dev("ada"), ConfigureRoom{RenameRoom, old, "#运维"})
	w.s = w.reload().Clone()
	w.inRoom("bob", "#OPS", JoinRoom)
	equal(t, "where a script's message goes", w.send("bob", "#ops", "hi").Conversation, id)
	equal(t, "names", fmt.Sprint(w.summary("bob", old).Name, w.s.rooms.OldNames(id)), "#运维[#ops #infra]")
	w.refused(dev("bob"), ChangeRoom{Op: CreateRoom, Room: old}, NameTaken)
	w.refused(dev("bob"), ConfigureRoom{FreeRoomName, old, "#ops"}, NotAllowed)

	w.must(dev("ada"), ConfigureRoom{FreeRoomName, old, "#ops"})
	w.refused(dev("bob"), Send{To: "#ops", Body: "hi"}, NoSuchRoom)
	w.inRoom("ada", "#infra", ArchiveRoom)
	w.inRoom("bob", "#infra", CreateRoom)
	w.reload()
}

// A room with twenty old names can take one of them again, but no new one.
func TestOldNamesAreBounded(t *testing.T) {
	w := withLimits(t)
	in := Where{Name: "#ops"}
	w.inRoom("ada", "#ops", CreateRoom)
	for i := range MaxOldNames {
		w.must(dev("ada"), ConfigureRoom{RenameRoom, in, fmt.Sprint("#", i)})
	}
	equal(t, "limit", w.refused(dev("ada"), ConfigureRoom{RenameRoom, in, "#new"}, TooManyNames).Label, "old-names=20")
	w.must(dev("ada"), ConfigureRoom{RenameRoom, in, "#ops"})
	w.reload()
}

// From level Teams on a name has up to 80 visible characters of any script. An older entry is held to the older rule.
func TestRoomNamesInAnyScript(t *testing.T) {
	older := withRooms(t)
	w := withLimits(t)
	for _, name := range []string{
		"#ärger", "#开发", "#отдел-2", "#🎉", "#" + strings.Repeat("x", 33), "#" + strings.Repeat("開", 80),
	} {
		older.refused(dev("ada"), ChangeRoom{Op: CreateRoom, Room: Where{Name: name}}, BadName)
		w.inRoom("ada", name, CreateRoom)
	}
	for _, name := range []string{"#", "#-a", "#a b", "#a\u00a0b", "#a\u3000b", "#a\u200bb", "#a\u200db", "#a\u202eb",
		"#a\ufe0f", "#\u3164",
		"#a,b", "#a:1", "#é\xff", "#é\n", "#System", "#" + strings.Repeat("開", 81)} {
		w.refused(dev("ada"), ChangeRoom{Op: CreateRoom, Room: Where{Name: name}}, BadName)
		w.refused(dev("ada"), ConfigureRoom{RenameRoom, Where{Name: "#ärger"}, name}, BadName)
	}
	w.reload()
}

// A room comes back from its archive only within the limits on active rooms. An administrator's part in that is logged.
func TestUnarchiveKeepsToLimits(t *testing.T) {
	for _, limit := range [][2]string{{"max-rooms", "1"}, {"cluster-rooms", "2"}} {
		w := withLimits(t, limit[:]...)
		w.operate(SetRole{Name: "eve", Admin: true})
		w.inRoom("ada", "#a", CreateRoom, ArchiveRoom)
		unarchive := ConfigureRoom{Op: UnarchiveRoom, Room: Where{ID: w.out.Result.Conversation}}
		w.inRoom("ada", "#b", CreateRoom)
		equal(t, "limit", w.refused(dev("ada"), unarchive, TooManyRooms).Label, limit[0]+"="+limit[1])
		w.inRoom("ada", "#b", ArchiveRoom)
		w.must(dev("ada"), ChangeRoom{Op: LeaveRoom, Room: unarchive.Room})
		w.must(dev("eve"), unarchive)
		equal(t, "audit", Audit(unarchive, &w.out), "changed #a: reopened the room")
		w.reload()
	}
}
