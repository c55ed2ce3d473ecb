package profile

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/core/session"
	"parley/internal/terminal/event"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// A process that has stored an edit may crash before it drops the earlier text. The next one drops it.
func TestInboxDropsReplacedTextAfterCrash(t *testing.T) {
	path := filepath.Join(t.TempDir(), "inbox")
	in, err := OpenInbox(path)
	must(t, err)
	e := event.Event{N: 1, Kind: event.KindMessage, Members: [2]uint64{0, 5}, Names: [2]string{"#ops", "ada"},
		Seq: 1, Body: "secret"}
	must(t, in.Store([]event.Event{e}, 1, session.Anchor{}))
	must(t, in.rewrite())
	e.N = 2
	e.Kind = event.KindEdit
	e.Body = ""
	e.Edited = true
	must(t, in.append(inboxLine{Event: &e}))
	in.closeFile()

	in, err = OpenInbox(path)
	must(t, err)
	defer in.Close()
	data, err := os.ReadFile(path)
	if list, _, _ := in.Unread(); err != nil || strings.Contains(string(data), "secret") ||
		len(list) != 2 || in.Cursor != 2 {
		t.Errorf("%d events up to %d, error %v, in\n%s", len(list), in.Cursor, err, data)
	}
}

// Receipts that an earlier version has only overridden lose their texts. What was torn still counts, and what a restore
// has lost stays.
func TestReceiptsLoseOldTexts(t *testing.T) {
	p, err := Open(Dirs{State: filepath.Join(t.TempDir(), "state")}, "default")
	must(t, err)
	must(t, os.WriteFile(p.Path("receipts"), []byte(`{"epoch":1,"pos":3,"seq":1,"from":7,"conversation":5,"body":"gone with retention"}
{"epoch":1,"pos":9,"seq":2,"from":7,"conversation":5,"body":"lost"}
{"epoch":2,"pos":11,"seq":3,"from":7,"conversation":5,"body":"gone by an edit\n[file: a.txt]"}
{"epoch":2,"pos":12,"seq":4,"from":7,"conversation":5,"body":"gone in a cra
{"seq":3,"conversation":5,"revises":true,"body":"present"}
`), 0o600))
	must(t, os.WriteFile(p.dirs.HistoryFile(),
		[]byte("@bob gone with retention\n\\upload a.txt -- gone by an edit\n\\edit 3 present\n"), 0o600))
	x := event.Erased{InHistory: func(epoch, pos uint64) bool { return epoch == 2 || pos <= 5 }}
	x.Add(chat.Erasures{Conversations: []chat.ErasedSpan{{Conversation: 5, Through: 2}}})
	must(t, p.DropSent(&x))

	list, torn, err := p.Receipts(7)
	keepsOthers := len(list) == 2 && list[0].Body == "lost" && list[1].Body == "present"
	if err != nil || torn != 1 || !keepsOthers {
		t.Errorf("receipts %+v, %d torn, error %v", list, torn, err)
	}
	for _, path := range []string{p.Path("receipts"), p.dirs.HistoryFile()} {
		if data, err := os.ReadFile(path); err != nil || strings.Contains(string(data), "gone") ||
			!strings.Contains(string(data), "present") {
			t.Errorf("error %v, and the file has\n%s", err, data)
		}
	}
}
