package describe

import (
	"fmt"
	"time"

	"parley/core/chat"
	"parley/sim/internal/timing"
)

// scheduledCommand describes a command about a scheduled message, a reminder or a status expiry.
func scheduledCommand(cmd chat.Command) string {
	switch c := cmd.(type) {
	case chat.Schedule:
		return schedule(c)
	case chat.ChangeScheduled:
		text := ifElse(c.Parts&chat.ScheduledText != 0, fmt.Sprintf(", to the text %q", c.Body), "")
		return fmt.Sprint("change scheduled item ",
			c.ID, text, ifElse(c.Parts&chat.ScheduledTime != 0, ", to "+scheduleText(c.Due, c.Repeat), ""))
	case chat.ManageScheduled:
		forms := [...]string{chat.CancelScheduled: "cancel scheduled item %d",
			chat.SendScheduledNow: "send scheduled item %d now",
			chat.PutOffReminder:   "put reminder %d off until " + Date(c.Due),
			chat.ReminderDone:     "mark reminder %d as done"}
		if c.Op != 0 && int(c.Op) < len(forms) {
			return fmt.Sprintf(forms[c.Op], c.ID)
		}
	case chat.ManageReminder:
		switch what := fmt.Sprintf("reminder %d of %q", c.ID, c.Room); c.Op {
		case chat.SkipReminder:
			return "skip " + what + " until " + Date(c.Due)
		case chat.CancelReminder:
			return "cancel " + what
		case chat.TakeOverReminder:
			return fmt.Sprintf("take over %s with the text %q, from %s", what, c.Body, Date(c.Due))
		}
	case chat.Rewind:
		return fmt.Sprintf("rewind reminder %d from %s to %s", c.ID, Date(c.Due), Date(c.Next))
	case chat.Fire:
		next := ifElse(c.Next == 0, "", ", and is next due at "+Date(c.Next))
		return fmt.Sprintf("send scheduled item %d, which is due at %s%s", c.ID, Date(c.Due), next)
	case chat.TellWriter:
		return fmt.Sprintf("tell account %d of scheduled items that were late, have failed or are held", c.Account)
	}
	return ValueWithType(cmd)
}

func schedule(c chat.Schedule) string {
	at := scheduleText(c.Due, c.Repeat)
	switch c.Kind {
	case chat.ScheduledMessage:
		send := chat.Send{To: c.To, Body: c.Body, ReplyTo: c.ReplyTo, Placement: c.Placement, Files: c.Files}
		return Command(send) + ", later: at " + at
	case chat.Reminder:
		about := ifElse(c.AboutSeq == 0, "", fmt.Sprintf(" about message %d of %s", c.AboutSeq, where(c.About)))
		return fmt.Sprintf("remind %s%s with %q, at %s",
			ifElse(c.To == "", "oneself", fmt.Sprintf("%q", c.To)), about, c.Body, at)
	case chat.StatusExpiry:
		return fmt.Sprintf("set the status %.30q until %s", c.Body, at)
	}
	return ValueWithType(c)
}

func scheduleText(first int64, r chat.Repeat) string {
	if r == (chat.Repeat{}) {
		return Date(first)
	}
	days := ifElse(r.MonthDay == 0, fmt.Sprintf("the weekdays %07b", r.Days),
		fmt.Sprint("day ", r.MonthDay, " of each month"))
	if r.Interval != 0 {
		days += fmt.Sprintf(", with interval %d and phase %d", r.Interval, r.Phase)
	}
	return fmt.Sprintf("%s and then at %02d:%02d in %q on %s", Date(first), r.Minute/60, r.Minute%60, r.Zone, days)
}

// Date formats Unix milliseconds as the time since the start of the simulated wall clocks.
func Date(ms int64) string {
	return (time.Duration(ms-timing.WallClockStart) * time.Millisecond).String()
}
