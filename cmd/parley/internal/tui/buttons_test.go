package tui

import (
	"testing"

	tea "charm.land/bubbletea/v2"

	"parley/cmd/parley/internal/linemode"
	"parley/internal/terminal/event"
)

// Buttons are numbered, and a click names the version that was listed, even if an edit arrives meanwhile.
func TestClickNamesTheListedVersion(t *testing.T) {
	w := newTeam(t)
	seq := w.post(general, "deploy", event.Event{Body: "Deploy?", Version: 70,
		Buttons: []event.Button{{N: 1, Label: "Region", Unavailable: true}, {N: 2, Label: "Yes\x1b[2J"}}})
	w.start(100, 24)
	w.sees("[1\u00a0Region\u00a0(not\u00a0available)] [2\u00a0Yes\\x1b[2J]", 1)
	w.press("up alt+c")
	w.edit(general, seq, "Deploy everything?")
	w.press("enter")
	w.hasDone(`#general 0 \click 1 2 --version 70`)
}

// A bot's command leaves the draft when it is sent, and returns if it fails.
func TestBotCommandReturnsToTheDraft(t *testing.T) {
	w := newTeam(t).start(100, 24)
	w.tell(tea.PasteMsg{Content: "/deploy @bob's branch"})
	w.press("enter")
	w.hasDone("#general 0 /deploy @bob's branch")
	w.sees("branch", 0)
	w.tell(linemode.CommandOutput{Failed: true, Ends: &linemode.Command{Line: "/deploy @bob's branch"}})
	w.sees("/deploy @bob's branch", 1)
}
