package chat

import (
	"fmt"
	"slices"
	"testing"
)

// fillGeneral signs up so many people that an @channel in #general gets one row.
func (w *world) fillGeneral() {
	for i := range manyMentioned {
		name := fmt.Sprint("p", i)
		w.must(dev(name), Signup{Name: name})
	}
}

// A mention of many costs one row, whichever way it is written, and edits move it between the two kinds of lists.
func TestMentionOfManyHasOneRow(t *testing.T) {
	w := withLeaver(t, NewestLevel)
	general := Where{Name: General}
	before := len(w.store.rows(mentionTable))
	names := ""
	for i := range manyMentioned {
		names += fmt.Sprint(" @p", i)
	}
	seq := w.send("bob", General, "hello").Seq
	position := w.at.Index
	for _, step := range []struct{ text, want string }{
		{"@channel", "0 own, 1 shared, [p0 p1 cy]"},
		{names, "0 own, 1 shared, [p0 p1]"},
		{"@p1 @cy", "2 own, 0 shared, [p1 cy]"},
		{names, "1 own, 1 shared, [p0 p1]"},
		{"nobody", "0 own, 0 shared, []"},
	} {
		w.must(dev("bob"), Edit{In: general, Seq: seq, Body: step.text})
		w.s = w.reload()
		own := w.store.rows(mentionTable)
		shared := w.store.rows(sharedMentionTable)
		listed := slices.DeleteFunc([]string{"p0", "p1", "cy", "bob"}, func(name string) bool {
			for _, r := range slices.Concat(own, shared) {
				if _, message := DecodeMentionListRow(w.uid(name), r); message == position &&
					(r.Table != mentionTable || UID(r.Values[0].Int) == w.uid(name)) {
					return false
				}
			}
			return true
		})
		equal(t, step.text, fmt.Sprintf("%d own, %d shared, %v", len(own)-before, len(shared)-1, listed), step.want)
	}
}

// The sweep deletes the row with its message.
func TestSharedMentionIsSwept(t *testing.T) {
	w := withLeaver(t, NewestLevel)
	id := w.must(dev("bob"), ChangeRoom{Op: CreateRoom, Room: Where{Name: "#all"}}).Conversation
	for i := range manyMentioned {
		w.must(dev(fmt.Sprint("p", i)), ChangeRoom{Op: JoinRoom, Room: Where{ID: id}})
	}
	w.send("bob", "#all", "@channel")
	equal(t, "rows", len(w.store.rows(sharedMentionTable)), 2)
	w.operated(DeleteRoom{id, "#all"}, OK)
	(&testLeader{w: w.world, draw: seeded(1)}).finish(func() {})
	w.s = w.reload()
	equal(t, "rows after the sweep", len(w.store.rows(sharedMentionTable)), 1)
}
