package tui

import (
	"testing"

	tea "charm.land/bubbletea/v2"

	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
)

// typeAhead enters lines without delivering any response, as on a slow link.
func (w *team) typeAhead(lines ...string) {
	for _, line := range lines {
		w.update(tea.PasteMsg{Content: line})
		w.update(keyOf("enter"))
	}
}

func (w *team) hasDraft(in, text string) {
	w.Helper()
	if got := w.m.draft().Text(); w.m.main.in.Name != in || got != text || len(w.sent) > 0 {
		w.Fatalf("the draft of %s is %q, and %+v was sent; want %q in %s", w.m.main.in.Name, got, w.sent, text, in)
	}
}

func ended(line string) *linemode.Command { return &linemode.Command{Line: line} }

// Text that is typed while a conversation is opening ends up in that conversation's draft.
func TestTypingWhileOpening(t *testing.T) {
	for line, moves := range map[string]bool{
		"/join ops": true, "/j #ops": true, "/thread #ops 1": true, "/dm #ops": false, "/query #ops": false,
	} {
		w := newTeam(t)
		w.room(ops).Member = false
		w.start(100, 24).typeAhead(line, "one", "two")
		w.sees("isn't open yet", 1)
		if moves {
			w.update(linemode.CommandOutput{Ends: ended("/" + w.m.dialog().awaits), Moves: &linemode.Place{Name: "#ops"}})
		}
		w.tell()
		w.hasDraft("#ops", "one\ntwo")
	}
}

// If a conversation can't be opened, its text is kept until the user has chosen another one.
func TestTextForAConversationThatCannotBeOpened(t *testing.T) {
	for _, line := range []string{"/join #opps", "/dm #opps"} {
		w := newTeam(t).start(100, 24)
		w.typeAhead(line, "secret")
		w.tell(linemode.CommandOutput{Ends: ended(line), Failed: true})
		w.sees("Cannot open #opps", 1)
		w.press("more enter")
		w.sees("unsent text: secret more", 1)
		w.press("^u #ops enter")
		w.hasDraft("#ops", "secret\nmore")
	}
}

// Cancelling keeps the text out of the previous conversation's draft, and a late result doesn't switch.
func TestCancelOpening(t *testing.T) {
	w := newTeam(t).start(100, 24)
	w.typeAhead("/join #ops", "secret")
	w.press("esc")
	w.sees("restores the text): secret", 1)
	w.tell(linemode.CommandOutput{Ends: ended("/join #ops"), Moves: &linemode.Place{Name: "#ops"}})
	w.hasDraft("#general", "")
	w.press("^p")
	w.hasDraft("#general", "secret")
}

// /dm with several names opens their group DM, where Enter sends the text.
func TestDMWithSeveralNames(t *testing.T) {
	w := newTeam(t).start(100, 24)
	w.typeAhead("/dm @cy @bob hi")
	w.tell()
	w.hasDraft("ada,bob,cy", "hi")
	w.hasDone()
	w.press("enter")
	w.hasSent(chat.Send{To: "ada,bob,cy", ToUID: 4, Body: "hi"})
}

// A mention of everyone is not a recipient, and the command stays in the draft.
func TestDMToAMention(t *testing.T) {
	w := newTeam(t).start(100, 24)
	w.typeAhead("/dm @channel hi")
	w.sees("@channel is a mention", 1)
	w.hasDraft("#general", "/dm @channel hi")
	w.hasDone()
}
