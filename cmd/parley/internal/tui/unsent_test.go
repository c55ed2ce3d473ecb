package tui

import (
	"errors"
	"slices"
	"strings"
	"testing"

	tea "charm.land/bubbletea/v2"

	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/profile"
)

// Messages, changes and commands that wait are counted, and each is shown. Leaving asks first.
func TestAllThatWaitsIsShown(t *testing.T) {
	w := sampleTeam(t).start(120, 36)
	w.tell(linemode.State{Outage: "no majority", Waiting: "/topic soon"})
	for key := range strings.FieldsSeq("hello enter up + tada enter up ^e ! enter up ^d y") {
		w.update(keyOf(key)) // no request gets an answer
	}
	w.sees("5 pending", 1)
	w.sees("pending: ", 3)
	w.update(keyOf("alt+w"))
	for _, text := range []string{
		"#general hello", "4: react with 🎉", "4: edit to thanks!", "4: delete", "/topic soon",
	} {
		w.sees(text, 1)
	}
	w.update(keyOf("^q"))
	w.sees("may be lost. Quit anyway?", 1)
	w.press("n esc")
	w.sees("2 pending", 1)
	w.sees("pending: ", 0)
}

// A withdrawn message returns to the field where it was typed, behind what is there. Its twin is sent.
func TestWithdrawing(t *testing.T) {
	w := sampleTeam(t).start(120, 36)
	w.press("up up up enter same enter other enter same enter begun ^k bob enter alt+w enter y")
	if got := w.m.draft().Text(); got != "begun\nsame" || w.m.active.root != 1 {
		t.Errorf("the field of thread %d has %q", w.m.active.root, got)
	}
	if len(w.outbox) != 2 || w.outbox[0].Body != "other" {
		t.Errorf("the outbox has %+v", w.outbox)
	}
	w.sees("2 pending", 1)

	w.tooLate = true
	w.press("alt+w enter y")
	w.sees("being withdrawn", 1)
	w.commit()
	w.tell()
	w.sees("Too late to withdraw", 1)
}

// A draft in a thread marks its conversation and its first message, and the list of drafts leads to it.
func TestDraftInAThreadIsFound(t *testing.T) {
	w := sampleTeam(t).start(120, 36)
	w.press("up up up enter half")
	w.sees("you have a draft in this thread", 0) // it is on the screen
	w.press("esc")
	w.sees("you have a draft in this thread", 1)
	w.press("^k bob enter")
	w.restart("").sees("draft", 1)
	w.press("alt+w enter enter")
	w.hasSent(chat.Send{To: "#general", ToUID: 1, Body: "half", ReplyTo: 1, Placement: chat.InThread})
}

// What an editor has saved is kept, if it fails and if the program ends meanwhile.
func TestTextOfTheEditorIsKept(t *testing.T) {
	w := newTeam(t).start(120, 36)
	w.editorErr = errors.New("signal: hangup")
	w.press("begun ^x")
	w.sees("more", 1)
	w.press("^_ enter")
	w.hasSent(chat.Send{To: "#general", ToUID: 1, Body: "begun"})

	old := profile.SavedPlace{Name: "bob", Recipient: otherUID, Draft: "older"}
	left := profile.ExternalDraft{Place: profile.SavedPlace{Name: "bob", Recipient: otherUID}, Text: "newer\n"}
	w.m = newModel(w, "ada", "bob", noon)
	w.m.restoreSavedState(w.m.mergeEditorText([]profile.SavedPlace{old}, []profile.ExternalDraft{left}, nil))
	w.start(120, 36).sees("saved as a draft in bob", 1)
	if last := w.saved[len(w.saved)-1]; last.Draft != "newer" || len(w.m.saving.edited) > 0 {
		t.Errorf("saved %+v, and still holds %+v", last, w.m.saving.edited)
	}
}

// The text of an edit that was given up can be recalled.
func TestCancelledEditIsRecalled(t *testing.T) {
	w := sampleTeam(t).start(80, 24)
	w.press("up ^e !! esc ^p")
	w.sees("thanks!!", 1)
}

// However a terminal writes a dropped file, sending offers the file. Other texts are sent as they are.
func TestDroppedFile(t *testing.T) {
	const upload = `#general 0 \upload `
	for _, c := range []struct{ before, pasted, after, want string }{
		{"", "/a/b.png", "enter down enter", upload + "'/a/b.png'"},
		{"", `'/a/my notes.txt' `, "enter down enter", upload + "'/a/my notes.txt'"},
		{"", `/a/my\ notes.txt /a/b.png`, "enter down enter", upload + "'/a/my notes.txt' '/a/b.png'"},
		{"", "/a/my notes.txt\r\n/a/it's", "enter down enter", upload + `'/a/my notes.txt' '/a/it'"'"'s'`},
		{"", "file:///a/my%20notes.txt", "enter down enter", upload + "'/a/my notes.txt'"},
		{"'/a/b.png'", "", "enter down enter", upload + "'/a/b.png'"},
		{"see:", "/a/b.png ", "this enter down enter", upload + "'/a/b.png' -- see:this"},
		{"^o", "file:///a/b.png", "enter", upload + "'/a/b.png'"},
		{"", "/a/b.png", "enter enter", "/a/b.png"},
		{"", "/a/b.png", "enter esc", ""},
		{"see:", "/a/b.png", "enter next enter", "see:/a/b.png; next"},
		{"see:", "/a/b.png", "enter down next enter", "see:/a/b.png; next"},
		{"", "/a/b.png", "^u hi enter", "hi"},
		{"see:", "/a/gone.png", "enter", "see:/a/gone.png"},
		{"/send ^j bob ^j", "/a/b.png", "enter", "#general 0 /send\nbob\n/a/b.png"},
	} {
		w := newTeam(t).start(80, 24)
		w.files = []string{"/a/b.png", "/a/my notes.txt", "/a/it's"}
		w.press(c.before)
		w.tell(tea.PasteMsg{Content: c.pasted})
		w.press(c.after)
		got := slices.Clone(w.did)
		for _, s := range w.sent {
			got = append(got, s.Body)
		}
		if strings.Join(got, "; ") != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

// A list without a field says that it takes no text.
func TestTypingIntoAListIsAnswered(t *testing.T) {
	w := sampleTeam(t).start(80, 24)
	w.press("^g x")
	w.sees("You cannot type here", 1)
}

// A withdrawn or refused text is sent again as it was, and never runs as a command.
func TestReturnedTextIsNoCommand(t *testing.T) {
	const withdraw = " alt+w enter y "
	for keys, want := range map[string]string{
		"//send enter" + withdraw:                    "/send",
		`\\send enter` + withdraw:                    `\send`,
		"///x enter" + withdraw:                      "//x",
		"//x ^j y enter" + withdraw:                  "//x\ny",
		"//send ^j y enter" + withdraw:               "/send\ny",
		"//send enter y enter" + withdraw + withdraw: "/send\ny",
		"y enter /send" + withdraw:                   "/send\ny",
	} {
		w := newTeam(t).start(80, 24)
		w.press(keys + "enter")
		if len(w.did) > 0 || len(w.outbox) != 1 || w.outbox[0].Body != want {
			t.Errorf("%s: did %q, and the outbox has %+v", keys, w.did, w.outbox)
		}
	}
	w := sampleTeam(t).start(80, 24)
	w.press("up up ^r //send enter")
	w.tell(linemode.SendResult{ID: w.outbox[0].ID, Err: &problem.Error{Code: "E_BLOCKED", Class: "rejected"}})
	w.press("enter")
	reply := chat.Send{To: "#general", ToUID: 1, Body: "/send", ReplyTo: 3}
	w.hasSent(reply, reply)
}

// A quote stays with its message: when that is withdrawn, and when it is a file.
func TestQuoteStaysWithItsMessage(t *testing.T) {
	reply := chat.Send{To: "#general", ToUID: 1, Body: "hi", ReplyTo: 3}
	for _, away := range []string{"", "^k bob enter"} {
		w := sampleTeam(t).start(80, 24)
		w.press("up up ^r hi enter " + away + " alt+w enter y")
		w.sees("@ada the log", 2)
		w.press("enter")
		w.hasSent(reply, reply)
	}
	for _, keys := range []string{"/a/b.png enter down enter", "^o '/a/b.png' enter"} {
		w := sampleTeam(t).start(80, 24)
		w.files = []string{"/a/b.png"}
		w.press("up up ^r " + keys + " hi enter")
		if !slices.Equal(w.did, []string{"quote 3", `#general 0 \upload '/a/b.png'`}) {
			t.Errorf("%s: did %q", keys, w.did)
		}
		w.hasSent(chat.Send{To: "#general", ToUID: 1, Body: "hi"})
	}
}
