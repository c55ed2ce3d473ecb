package chat

import (
	"reflect"
	"slices"
	"testing"

	"parley/core/row"
)

// All replicas take the step that the leader makes out of its own rows. If it has lost one that has a copy, it makes
// the same step or none.
func TestSweepWithALostRow(t *testing.T) {
	w := withFiles(t)
	in := Where{Name: General}
	w.send("ada", General, "first")
	first := *w.out.Message
	w.must(dev("ada"), Edit{In: in, Seq: first.Seq, Body: "second"})
	w.must(dev("bob"), React{In: in, Seq: first.Seq, Emoji: "👍"})
	w.operated(EraseUser{"bob", w.uid("bob")}, OK)
	for _, walk := range []uint64{0, 1} {
		p := SweepBatch{Conversation: first.Conversation, From: first.Seq, To: first.Seq, PassStartIndex: walk}
		stepWithout := func(lost *row.Table) (Command, error) {
			rows := slices.DeleteFunc(w.store.sorted().read(w.s.erasure.SweepRanges(p)...), func(r row.Row) bool {
				return r.Table == lost
			})
			if walk != 0 {
				return w.s.erasure.BuildBlankErased(p, []Message{first}, rows)
			}
			return BuildDeleteErased(p, []Message{first}, rows)
		}
		whole, err := stepWithout(nil)
		if err != nil {
			t.Fatal(err)
		}
		for _, lost := range []*row.Table{editTable, editedTable, activityTable, activityKeyTable} {
			if step, err := stepWithout(lost); err == nil && !reflect.DeepEqual(step, whole) {
				t.Errorf("without the row in %s, the step is %+v, want %+v", lost.Name, step, whole)
			}
		}
	}
}
