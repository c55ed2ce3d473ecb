package tui

import (
	"slices"
	"testing"
	"time"

	tea "charm.land/bubbletea/v2"

	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/event"
)

func (w *team) hasDone(want ...string) {
	w.Helper()
	if !slices.Equal(w.did, want) {
		w.Fatalf("did %q, want %q:\n%s", w.did, want, w.screen())
	}
	w.did = nil
}

func (w *team) hasScheduled(list ...chat.Scheduled) {
	w.scheduled = list
	w.tell(linemode.FeedUpdate{Live: []replica.Push{{NotifyChanged: true}}})
}

var tomorrow = noon.Add(24 * time.Hour).UnixMilli()

// A draft is scheduled only for a time that the screen has shown. If that is refused, the draft comes
// back with its quote.
func TestSendDraftLater(t *testing.T) {
	w := newTeam(t)
	w.chatter(general, 1)
	w.start(100, 24).press("up ^r one ^j two alt+e")
	w.sees("Fri 13 Mar 2026 09:00 (UTC)", 1)
	w.press("3/4 enter")
	w.sees("is ambiguous", 1)
	w.press("esc")
	w.sees("two", 1)
	w.hasDone()

	w.press("alt+e")
	w.tell(tea.PasteMsg{Content: "mon 2pm"})
	w.sees("Mon 16 Mar 2026 14:00 (UTC)", 1)
	w.press("enter")
	const line = "/schedule 2026-03-16T14:00:00Z -- one\ntwo"
	w.hasDone("quote 1", "#general 0 "+line)
	w.sees("two", 0)
	w.tell(linemode.CommandOutput{Ends: &linemode.Command{Line: line}, Failed: true, Lines: []string{"refused"}})
	w.press("esc enter")
	if len(w.sent) != 1 || w.sent[0].Body != "one\ntwo" || w.sent[0].ReplyTo != 1 {
		t.Errorf("sent %+v", w.sent)
	}

	w.press("up up enter reply alt+e enter")
	w.hasDone("#general 1 /schedule in 1 hour -- reply")
}

// A file that Ctrl+O asks for can be sent later too.
func TestSendFileLater(t *testing.T) {
	w := newTeam(t)
	w.chatter(general, 1)
	w.start(100, 24).press("up ^r ^o a.png alt+e esc")
	w.sees("a.png", 1)
	w.press("alt+e enter")
	w.hasDone("quote 1", "#general 0 /schedule in 1 hour --file a.png")
	w.sees("a.png", 0)
}

// A typed reminder returns to the field if it is refused. A draft stays there while the outbox cannot take it.
func TestScheduledTextIsKept(t *testing.T) {
	w := newTeam(t).start(100, 24)
	const line = "/remind tomorrow may be late"
	w.tell(tea.PasteMsg{Content: line})
	w.press("enter")
	w.hasDone("#general 0 " + line)
	w.sees(line, 0)
	w.tell(linemode.CommandOutput{Ends: &linemode.Command{Line: line}, Failed: true, Lines: []string{"refused"}})
	w.sees(line, 1)

	w.tell(linemode.State{Outage: "no majority", Busy: "/schedule 1h -- first"})
	w.press("^u second alt+e enter")
	w.hasDone()
	w.sees("second", 1)
}

// The conversation and the sidebar say what waits, and the list leads to each action. A new row does not
// take the choice.
func TestListOfScheduled(t *testing.T) {
	w := newTeam(t).start(100, 30)
	waits := chat.Scheduled{ID: 7, Kind: chat.ScheduledMessage, State: chat.Pending, Due: tomorrow, To: "#general",
		ToUID: 1, Body: "a\nb"}
	failed := chat.Scheduled{ID: 8, Kind: chat.ScheduledMessage, State: chat.Failed, LastDue: 1,
		To: "#general", ToUID: 1,
		Body: hostile, Cause: chat.NotMember}
	elsewhere := chat.Scheduled{ID: 9, Kind: chat.ScheduledMessage, State: chat.Pending, Due: tomorrow,
		To: "cy", ToUID: 1, Body: "c"}
	w.hasScheduled(waits, elsewhere)
	w.sees("1 scheduled Alt+A", 1)
	w.press("alt+a")
	w.hasScheduled(failed, waits)
	w.sees("1 scheduled, not sent", 1)
	w.press("enter down enter ^j c up left x enter")
	const line = "/later edit 7 -- a\nxb\nc"
	w.hasDone("#general 0 " + line)
	w.tell(linemode.CommandOutput{Ends: &linemode.Command{Line: line}, Failed: true})
	w.sees("xb", 1)

	w.press("esc alt+a enter")
	w.sees("Not sent: you are not a member of #general", 1)
	session{team: w}.checkScreen()
	w.press("enter down enter alt+a enter down down enter alt+a enter pgdown enter y")
	w.hasDone("#general 0 /later move 8 2026-03-13T09:00:00Z", "#general 0 /later send 8", "#general 0 /later cancel 8")
}

// One key sets a reminder about a message, and answers a reminder that has come.
func TestRemindOfMessage(t *testing.T) {
	w := newTeam(t)
	w.chatter(ops, 1)
	w.chatter(general, 1)
	w.start(100, 30).press("up alt+r enter")
	w.hasDone("#general 0 /remind-about 1 in 20 minutes --")
	w.post(general, "parley", event.Event{Body: "Reminder"})
	w.hasScheduled(chat.Scheduled{ID: 7, Kind: chat.Reminder, State: chat.Reminded, LastDue: 1,
		SentIn: general, SentSeq: 2,
		About: chat.Where{ID: ops, Name: "#ops"}, AboutSeq: 1})
	w.sees("done, or snooze", 1)
	w.press("up alt+r down enter down enter up alt+r down down enter")
	w.hasDone("#general 0 /later put-off 7 in 1 hour", "#general 0 /later done 7")
	w.press("up alt+r")
	w.sees("#ops bob: line 1.", 1)
	w.press("enter")
	w.sees("Message #ops", 1)
}

// The list ends with other people's reminders in the rooms that one manages, which can be taken, skipped or cancelled.
func TestRoomRemindersInLater(t *testing.T) {
	w := newTeam(t).start(100, 30)
	daily := chat.Scheduled{ID: 7, Kind: chat.Reminder, State: chat.Pending, Due: tomorrow, To: "#ops", Body: "stand-up",
		Repeat: chat.Repeat{Zone: "UTC", Days: chat.EveryDay}, Author: "bob"}
	w.ofRooms = []chat.Scheduled{daily}
	w.press("alt+a")
	w.sees("reminder for #ops by bob", 1)
	w.press("enter enter ! enter alt+a enter down enter y alt+a enter pgdown enter y")
	w.hasDone("#general 0 /later take 7 -- stand-up!", "#general 0 /later skip 7", "#general 0 /later cancel 7")

	daily.Author = ""
	w.ofRooms = nil
	w.hasScheduled(daily)
	w.press("alt+a enter pgdown up enter")
	w.hasDone("#general 0 /later skip 7")
}
