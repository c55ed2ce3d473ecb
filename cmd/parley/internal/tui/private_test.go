package tui

import (
	"regexp"
	"testing"

	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
	"parley/internal/terminal/botform"
	"parley/internal/terminal/event"
)

func privateIn(id uint64, kind chat.PrivateKind, in chat.ConversationID, after uint64, text string) event.Private {
	return event.Private{PrivateItem: chat.PrivateItem{ID: id, Kind: kind, BotName: "pager", Conversation: in, After: after, Text: text}}
}

// A private reply appears below its message. A notice counts as unread until it has been on screen.
func TestPrivateItemsAppearInPlace(t *testing.T) {
	w := newTeam(t)
	first := w.post(general, "bob", event.Event{Body: "first"})
	w.post(general, "bob", event.Event{Body: "second"})
	w.start(100, 24)
	w.did = nil
	w.tell(linemode.PrivateItems{
		privateIn(7, chat.PrivateReply, general, first, "psst\x1b[2J"), privateIn(8, chat.PrivateNotice, ops, 0, "no answer"),
	})
	if !regexp.MustCompile(`(?s)first.*Only you can see this.*psst\\x1b\[2J.*bob.*second`).MatchString(w.screen()) {
		t.Errorf("the reply is not between the messages:\n%s", w.screen())
	}
	w.sees("no answer", 0)
	w.hasDone()
	if c := w.m.list.byID(ops); c.indicator.Unread != 1 {
		t.Errorf("#ops has %d unread, want the notice", c.indicator.Unread)
	}
	w.press("ctrl+n")
	w.sees("no answer", 1)
	w.hasDone("seen 8")
}

// Typing between two fields goes to the next field instead of the conversation, and Esc keeps it.
func TestTypingStaysInTheForm(t *testing.T) {
	w := newTeam(t).start(100, 24)
	w.tell(linemode.CommandOutput{Prompt: "Title: ", Field: &botform.Question{Prompt: "Title: ", Initial: "a"}})
	w.press("b enter c enter")
	w.tell(linemode.CommandOutput{Prompt: "Details: ", Field: &botform.Question{Prompt: "Details: "}})
	w.press("d esc")
	w.hasDone("answer ab", "pause cd")
	w.hasSent()
}
