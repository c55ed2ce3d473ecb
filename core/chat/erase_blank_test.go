package chat

import "testing"

// The leader may read a message for a walk from rows that do not have its removal yet. The step then leaves no row of that removal: the
// sweep finds it only by the edit, which the step deletes.
func TestBlankingARemovedMessage(t *testing.T) {
	w := withFiles(t)
	w.operated(SetRole{Name: "ada", Admin: true}, OK)
	w.send("bob", General, "rude")
	read, bob := *w.out.Message, w.uid("bob")
	w.must(dev("ada"), RemoveMessage{In: Where{Name: General}, Seq: read.Seq})
	w.operated(EraseUser{"bob", bob}, OK)
	read.Body = ""
	w.internal(BlankErased{Walk: w.s.erasure.walk.began, Messages: []Blanked{{Message: read, Text: true}}})
	equal(t, "edits and removals", [2]int{len(w.store.rows(editedTable)), len(w.store.rows(removalTable))}, [2]int{})
}
