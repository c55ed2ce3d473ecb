package tui

import (
	"testing"

	tea "charm.land/bubbletea/v2"

	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
	"parley/internal/terminal/event"
)

// An early hour is offered in the afternoon and in the morning.
func TestEarlyHourIsAskedAbout(t *testing.T) {
	w := newTeam(t).start(100, 24)
	w.press("hi alt+e")
	w.tell(tea.PasteMsg{Content: "friday at 4:30"})
	w.sees("Fri 13 Mar 2026 04:30", 1)
	w.press("enter")
	w.hasDone("#general 0 /schedule 2026-03-13T16:30:00Z -- hi")
}

// A new time for a repeating reminder is read in the reminder's zone.
func TestChangedReminderKeepsItsZone(t *testing.T) {
	w := newTeam(t).start(120, 24)
	w.hasScheduled(chat.Scheduled{ID: 7, Kind: chat.Reminder, State: chat.Pending, Due: tomorrow, Body: "tea",
		Repeat: chat.Repeat{Zone: "Asia/Tokyo", Minute: 540, Days: chat.EveryDay}})
	w.press("alt+a enter enter")
	w.tell(tea.PasteMsg{Content: "every day 9:15"})
	w.sees("09:15 (Asia/Tokyo)", 1)
}

// If a message is sent while its text is being changed, saving again edits the sent message.
func TestMessageIsSentWhileBeingEdited(t *testing.T) {
	w := newTeam(t).start(100, 24)
	w.hasScheduled(chat.Scheduled{ID: 7, Kind: chat.ScheduledMessage, State: chat.Pending, Due: tomorrow,
		To: "#general", ToUID: 1, Body: "10"})
	w.press("alt+a enter down enter 0")
	w.post(general, "ada", event.Event{Body: "10"})
	w.hasScheduled()
	w.press("enter")
	const line = "/later edit 7 -- 100"
	w.hasDone("#general 0 " + line)
	w.tell(linemode.CommandOutput{Ends: &linemode.Command{Line: line}, Failed: true})
	w.sees("Edit the sent message?", 1)
	w.press("enter")
	w.hasDone("revise #general 1 100")
}
