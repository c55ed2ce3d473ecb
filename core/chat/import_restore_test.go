package chat

import (
	"fmt"
	"testing"
)

// copyOf deletes #plans, and returns the command that finishes a copy with three messages, for ada and bob.
func (w *world) copyOf(former ConversationID, private bool) FinishRestore {
	w.operated(DeleteRoom{former, "#plans"}, OK)
	msg := ImportMessage{Author: w.uid("ada"), Body: "old"}
	id := w.importing(BeginImport{Source: fmt.Sprint(w.at.Index), Name: "#plans", Private: private}, msg, msg, msg)
	return FinishRestore{Finish: FinishImport{Conversation: id, Name: "#plans",
		Members: []UID{w.uid("ada"), w.uid("bob")}}, Former: former}
}

// Each member of a restored room reads from where it did, until it leaves. Nobody who is suspended returns.
func TestRestoredMembersReadNoMore(t *testing.T) {
	w := withRobo(t)
	plans := Where{Name: "#plans"}
	former := w.must(dev("ada"), ChangeRoom{Op: CreateRoom, Room: plans, Private: true}).Conversation
	w.operated(w.copyOf(former, false), NotAllowed)
	cmd := w.copyOf(former, true)
	w.operated(Suspend{Name: "cy"}, OK)
	withCy := cmd
	withCy.Finish.Members = []UID{w.uid("cy")}
	w.operated(withCy, Suspended)
	for _, cmd.First = range [][]uint64{{1}, {0, 1}, {1, 5}} {
		w.operated(cmd, BadImport)
	}
	cmd.First = []uint64{1, 3}
	w.operated(cmd, OK)
	w.s = w.reload()
	stands(t, w.store.all())
	equal(t, "first numbers", [2]uint64{w.summary("ada", plans).First, w.summary("bob", plans).First}, [2]uint64{1, 3})

	w.must(dev("bob"), ChangeRoom{Op: LeaveRoom, Room: plans})
	w.must(dev("ada"), ChangeRoom{Op: InviteMember, Room: plans, User: "bob"})
	w.operated(cmd, OK)
	w.operated(DeleteUser{Name: "ada", UID: w.uid("ada")}, OK)
	w.s = w.reload()
	equal(t, "bob reads the past", w.summary("bob", plans).First <= 3, false)
	equal(t, "rows", len(w.store.rows(restoredMemberTable)), 0)
}

// All earlier ids of a room lead to its living copy, whichever backup that is from.
func TestOldIDsLeadToTheCopy(t *testing.T) {
	w := withRobo(t)
	ids := []ConversationID{w.must(dev("ada"), ChangeRoom{Op: CreateRoom, Room: Where{Name: "#plans"}}).Conversation}
	for i, from := range []int{0, 1, 0} {
		cmd := w.copyOf(ids[i], false)
		cmd.Former = ids[from]
		cmd.Origin = ImportOrigin{Source: "T1/C1", Messages: 1, Late: []uint64{3, 3}}
		ids = append(ids, w.operated(cmd, OK).Conversation)
	}
	w.s = w.reload()
	for _, id := range ids[:3] {
		equal(t, "copies", fmt.Sprint(w.s.imports.RestoredCopies(id)),
			fmt.Sprint([]RestoredRoom{{ID: ids[3], Former: ids[0]}}))
	}
	equal(t, "Slack's id", w.s.imports.IDsBySource(map[string]bool{"C1": true})["C1"], uint64(ids[3]))
	equal(t, "without two messages", fmt.Sprint(w.s.imports.Origin(ids[3], 2)),
		fmt.Sprint(ImportOrigin{Source: "T1/C1", Late: []uint64{1, 1}}))
}

// In a room that is restored as owners-only, other members can't post. That needs feature level 14.
func TestRestoredRoomCanBeOwnersOnly(t *testing.T) {
	w := withRobo(t)
	former := w.must(dev("ada"), ChangeRoom{Op: CreateRoom, Room: Where{Name: "#plans"}}).Conversation
	cmd := w.copyOf(former, false)
	cmd.Finish.Owners = []UID{w.uid("ada")}
	cmd.OwnersOnly = true
	equal(t, "level", LevelOf(cmd), Level14)
	w.operated(cmd, OK)
	w.s = w.reload()
	w.send("ada", "#plans", "news")
	w.refused(dev("bob"), Send{To: "#plans", Body: "hello"}, NotAllowed)
}
