package client

import (
	"errors"
	"testing"

	"parley/core/chat"
	"parley/core/session"
)

// A restore may give a room's id to another room, whose history must not be shared in its place. A name still means
// what was typed.
func TestConfiguringByIDIsBoundToHistory(t *testing.T) {
	for room, want := range map[chat.Where]bool{{Name: "#ops", ID: 12}: true, {Name: "#ops"}: false} {
		if got := isUnsafeAfterRestore(chat.ConfigureRoom{Op: chat.ShareHistory, Room: room}); got != want {
			t.Errorf("sharing the history of %+v: bound is %t, want %t", room, got, want)
		}
	}
}

// When one process takes the outbox into a new epoch, keys follow their lines, and the other process has to load again.
func TestOutboxChangesEpoch(t *testing.T) {
	dir := t.TempDir()
	a := openOutbox(t, dir)
	b := openOutbox(t, dir)
	under := func(n uint64, text string) []session.Line { return []session.Line{{DSeq: n, Command: []byte(text)}} }
	must := func(s *session.Save, answers map[uint64][]byte) {
		t.Helper()
		if err := a.Save(s, answers); err != nil {
			t.Fatal(err)
		}
	}
	load(t, a)
	a.assignKey(8, "done")
	must(&session.Save{Add: under(8, "x"), Next: 9, Through: 7, Pos: session.Pos{Epoch: 1}}, nil)
	a.assignKey(9, "pending")
	must(&session.Save{Settle: []uint64{8}, Add: under(9, "y"), Next: 10, Through: 8, Pos: session.Pos{Epoch: 1}},
		map[uint64][]byte{8: doubt})
	load(t, b)
	cross := &session.Save{Settle: []uint64{9}, Add: under(8, "y"), Next: 9, Through: 7, Pos: session.Pos{Epoch: 2}}
	must(cross, nil)
	must(&session.Save{Add: under(9, "z"), Next: 10, Through: 7, Pos: cross.Pos}, nil)
	if err := b.Save(cross, nil); !errors.Is(err, ErrOutboxMoved) {
		t.Errorf("the second to change the epoch: %v, want ErrOutboxMoved", err)
	}
	if k, open, _, err := b.findKey("pending", []byte("y")); k.dseq != 8 || !open {
		t.Errorf("the pending key has number %d, open %t, %v", k.dseq, open, err)
	}
	if _, open, ok, err := b.findKey("done", []byte("x")); open || !ok {
		t.Errorf("the settled key: open %t, known %t, %v", open, ok, err)
	}
	if _, ok, _ := b.Answer(8); ok {
		t.Error("number 8 has its answer of the old epoch")
	}
}
