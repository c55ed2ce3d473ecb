package tui

import (
	"errors"
	"slices"
	"testing"

	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
	"parley/internal/terminal/profile"
)

func (w *team) save(list []profile.SavedPlace) error {
	if w.diskErr == nil {
		w.saved = list
	}
	return w.diskErr
}

// restart kills the program, and starts it with what it has saved.
func (w *team) restart(first string) *team {
	w.m = newModel(w, "ada", first, noon)
	w.requests = nil
	w.answers = nil
	w.m.restoreSavedState(w.saved)
	return w.start(120, 36)
}

func (w *team) hasSent(want ...chat.Send) {
	w.Helper()
	if !slices.Equal(w.sent, want) {
		w.Errorf("sent %+v, want %+v", w.sent, want)
	}
}

// Each draft comes back in its place. An edit does not, and neither does a text that was sent a moment ago.
func TestDraftsSurviveAKill(t *testing.T) {
	w := sampleTeam(t).start(120, 36)
	w.press("up up up enter text-1 esc text-2 up ^e ! ^k bob enter text-3")
	w.update(keyOf("enter"))
	w.drain()
	w.sent = nil
	w.restart("").sees("Message bob", 1)
	w.press("^k gen enter up up up enter enter esc enter ^k bob enter enter")
	w.hasSent(chat.Send{To: "#general", ToUID: 1, Body: "text-1", ReplyTo: 1, Placement: chat.InThread},
		chat.Send{To: "#general", ToUID: 1, Body: "text-2"})
}

// A conversation that is gone leaves the list, unless it has a draft. That does not move to the new owner of its id.
func TestSavedConversationIsGone(t *testing.T) {
	w := newTeam(t).start(120, 36)
	w.press("^k ops enter secret")
	w.room(ops).Name = "#other"
	w.room(withBob).Name = "cy"
	w.restart("#other").sees("secret", 0)
	w.sees("#ops", 1)
	w.sees("bob ", 0)
}

// Without a majority one can write, and the conversation opens at its first unread message when the servers are back.
func TestStartWithoutMajority(t *testing.T) {
	w := newTeam(t).start(120, 36)
	w.chatter(withBob, 200)
	w.down = true
	w.restart("").press("one enter ^k bob enter two enter")
	w.hasSent(chat.Send{To: "#general", ToUID: 1, Body: "one"}, chat.Send{To: "bob", ToUID: otherUID, Body: "two"})
	w.down = false
	w.tell()
	w.sees("line 1.", 1)

	w.saved = nil
	w.sent = nil
	w.down = true
	w.restart("#ops").tell(linemode.State{Outage: "no majority"})
	w.press("three enter")
	w.hasSent(chat.Send{To: "#ops", Body: "three"})
}

// Leaving asks only if a draft cannot be saved, which is said once.
func TestLeavingWithAFullDisk(t *testing.T) {
	w := newTeam(t).start(120, 36)
	w.press("a ^q")
	w.sees("discard", 0)
	w.diskErr = errors.New("no space left")
	w.press("b c ^q")
	w.sees("no space left", 1)
	w.sees("discard 1 draft", 1)
}
