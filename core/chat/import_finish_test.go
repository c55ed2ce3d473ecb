package chat

import "testing"

// Each member of a room that was imported with its history hidden reads from where the export says.
func TestLimitedImport(t *testing.T) {
	w := administeredAt(t, Level13)
	board := Where{Name: "#board"}
	msg := ImportMessage{Author: w.uid("ada"), Body: "old"}
	finish := func(private bool) FinishLimitedImport {
		source := map[bool]string{false: "C1", true: "G1"}[private]
		id := w.importing(BeginImport{Source: source, Name: board.Name, Private: private}, msg, msg, msg)
		return FinishLimitedImport{
			FinishImport{Conversation: id, Name: board.Name, Members: []UID{w.uid("ada"), w.uid("bob")}}, []uint64{1, 3},
		}
	}
	w.operated(finish(false), BadImport)
	cmd := finish(true)
	for _, first := range [][]uint64{nil, {1}, {0, 1}, {1, 5}} {
		w.operated(FinishLimitedImport{cmd.Finish, first}, BadImport)
	}
	w.operated(cmd, OK)
	w.operated(FinishLimitedImport{cmd.Finish, []uint64{1, 1}}, OK) // a finished room doesn't change
	w.must(dev("ada"), ChangeRoom{Op: InviteMember, Room: board, User: "eve"})
	w.s = w.reload()
	for name, first := range map[string]uint64{"ada": 1, "bob": 3, "eve": 4} {
		equal(t, name, w.summary(name, board).First, first)
		equal(t, name+" in an export", w.s.exportedRoom(w.s.rooms.find(board)).FirstReadable[w.uid(name)], first)
	}
}
