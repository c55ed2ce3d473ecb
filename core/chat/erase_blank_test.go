package chat

import "testing"

// The leader may read a message for a walk from rows that do not have its removal yet. The step then leaves no row of
// that removal: the sweep finds it only by the edit, which the step deletes.
func TestBlankingARemovedMessage(t *testing.T) {
	w := withFiles(t)
	w.operated(SetRole{Name: "ada", Admin: true}, OK)
	w.send("bob", General, "rude")
	read := *w.out.Message
	bob := w.uid("bob")
	w.must(dev("ada"), RemoveMessage{In: Where{Name: General}, Seq: read.Seq})
	w.operated(EraseUser{"bob", bob}, OK)
	read.Body = ""
	w.internal(BlankErased{Walk: w.s.erasure.walk.began, Messages: []Blanked{{Message: read, Text: true}}})
	equal(t, "edits and removals", [2]int{len(w.store.rows(editedTable)), len(w.store.rows(removalTable))}, [2]int{})
}

// Without the row that says who has removed it, a message would seem to be taken back by its author.
func TestLostRemovalIsNoticed(t *testing.T) {
	w := withFiles(t)
	w.operated(SetRole{Name: "ada", Admin: true}, OK)
	w.send("bob", General, "rude")
	w.must(dev("ada"), RemoveMessage{In: Where{Name: General}, Seq: w.out.Message.Seq})
	rows := append(w.store.rows(editTable), w.store.rows(editedTable)...)
	if _, err := RevisionsOf(rows); err == nil {
		t.Error("a removal without its row is read as an edit")
	}
	revisions, err := RevisionsOf(append(rows, w.store.rows(removalTable)...))
	equal(t, "with the row", [2]any{revisions[0].RemovedBy, err}, [2]any{w.uid("ada"), nil})
}

// An edit that was proposed before the upgrade was applied leaves the first text in its row. So a walk
// has to follow it.
func TestEditBehindTheUpgradeBeginsAWalk(t *testing.T) {
	for _, cmd := range []Command{
		Edit{In: Where{Name: "bob"}, Seq: 1, Body: "second"}, Unsend{In: Where{Name: "bob"}, Seq: 1},
	} {
		w := administeredAt(t, Teams-1)
		w.send("ada", "bob", "first")
		w.internal(Raise{Level: Teams})
		_, walking := w.s.erasure.PendingSweeps()
		equal(t, "a walk before anything is edited", walking, false)
		w.must(dev("ada"), cmd)
		_, walking = w.reload().erasure.PendingSweeps()
		equal(t, "a walk after the "+InfoOf(cmd).Name, walking, true)
	}
}

// A walk goes on where its last piece has ended, and begins the next conversation at its first message.
func TestWalkReadsEachMessageOnce(t *testing.T) {
	w := withFiles(t)
	for range 3 {
		w.send("bob", General, "hi")
		w.send("bob", "ada", "hi")
	}
	w.must(dev("bob"), DeleteAccount{Erase: true})
	var p SweepBatch
	for _, want := range [][2]uint64{{1, 2}, {3, 3}, {1, 2}, {3, 3}, {}} {
		p = w.s.erasure.NextSweepBatch(p, 2)
		equal(t, "the next piece", [2]uint64{p.From, p.To}, want)
	}
}

// An import can bring a third account's reaction into a direct conversation. The walk for that account
// must find it there.
func TestWalkFindsImportedReactionOfAThird(t *testing.T) {
	w := withFiles(t)
	ada := w.uid("ada")
	cy := w.uid("cy")
	id := w.importing(BeginImport{Source: "D1", Name: "#dm", Pair: [2]UID{ada, w.uid("bob")}},
		ImportMessage{Author: ada, Body: "hi", Reactions: []ImportedReaction{{"👍", []UID{cy}}}})
	w.operated(FinishImport{Conversation: id}, OK)
	w.operated(EraseUser{"cy", cy}, OK)
	(&testLeader{w: w, draw: seeded(1)}).finish(func() {})
	stored, err := activityOf(w.store.rows(activityTable)[0])
	equal(t, "error", err, nil)
	equal(t, "stored reactions", len(stored.activity.reactions), 0)
}
