package e2e

import (
	"strings"
	"testing"

	"parley/internal/testing/tier"
)

// A terminal and a pipe both count what waits. Line mode keeps a message unread that was
// marked so, in a thread too.
func TestUnreadAtTerminal(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.play([]step{
		{"ada", 0, "mute #ops", ""},
		{"bob", 0, "send #ops noise", ""},
		{"bob", 0, "send ada gone", ""},
		{"bob", 0, "send ada contract", ""},
		{"bob", 0, "unsend ada 1", ""},
		{"ada", 0, "unread", `\A@bob  1 unread\n\z`},
		{"ada", 0, "unread --json", `\A[^\n]*"conv":"@bob","unread":1,[^\n]*\n\z`},
	})
	if seen := p.sit("ada", "unread").see("@bob  1 unread\r\n"); strings.Contains(seen, "#ops") {
		t.Errorf("a terminal gets %q", seen)
	}
	p.sit("ada", "unread", "#ops").see("#ops  0 unread (muted)")

	ada := p.sit("ada", "--timeout", "5m")
	ada.see("contract\r\n")
	ada.press("\\mark unread @bob\r")
	ada.see("as unread from message 2")
	p.as("bob", 0, "send ada --thread 2 later")
	ada.see("later\r\n")
	ada.press("\\thread @bob 2\r")
	ada.see("@bob stays unread from message 2")
	ada.see("[@bob thread 2] ")
	ada.press("\\mark unread\r")
	ada.see("Marked thread 2 in @bob as unread from message 3")
	p.play([]step{{"ada", 0, "unread bob --json", `"read":1,`}, {"ada", 0, "threads", `\(1 new\)`}})
}

// A room to which one was added is listed until it is marked as read, in a pipe too.
func TestUnreadListsAddedRoom(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.typesLines("bob", 0, "\\create #new\n\\invite #new ada\n", "")
	p.play([]step{{"ada", 0, "unread", `\A#new  0 unread \(you were added\)\n\z`}})
	p.sit("ada", "unread").see("#new  0 unread (you were added)")
	p.says("ada", 0, "mark read #new", "You have no unread messages.")
	p.sit("ada", "unread").see("You have no unread messages.")
}
