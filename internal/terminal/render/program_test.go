package render

import (
	"testing"

	"parley/internal/terminal/event"
)

// People see once that a program wrote a message. Pipes get the name as the servers have it.
func TestProgramsAreMarked(t *testing.T) {
	for _, c := range []struct{ name, displayName, people string }{
		{"echo", "", "echo (bot)"},
		{"echo", "Ada", "Ada (echo) (bot)"},
		{"alerts (bot)", "", "alerts (bot)"},
	} {
		e := &event.Event{Kind: event.KindMessage, Me: 1, From: 2, Names: [2]string{"#ops", c.name},
			DisplayName: c.displayName, Body: "hi", Program: true}
		if got := (Painter{}).ForHumans().Line(e); got != "R[#ops "+c.people+"] hi" {
			t.Errorf("people see %q", got)
		}
		if got := (Painter{}).Line(e); got != "R[#ops "+c.name+"] hi" {
			t.Errorf("pipes get %q", got)
		}
	}
}

// The account that is called "bot" cannot pass for a webhook by its display name.
func TestPersonIsNotMarked(t *testing.T) {
	e := &event.Event{Kind: event.KindMessage, Me: 1, From: 2, Names: [2]string{"#ops", "bot"}, DisplayName: "alerts"}
	if got := (Painter{HumanReadable: true}).Author(e); got != "alerts (@bot)" {
		t.Errorf("the author is %q", got)
	}
}
