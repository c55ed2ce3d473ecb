package linemode

import (
	"cmp"
	"strings"

	"parley/core/chat"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/event"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
)

// This file contains the dialogue's support for scheduled messages and reminders.

// Draft returns an empty message addressed to the current conversation or thread.
func (d *Dialogue) Draft() chat.Send {
	return d.thread.place(pendingSend{to: d.to, uid: d.toUID, replyTo: d.thread.replyTo}, chat.InThread).command()
}

// AtTerminal reports whether a user is reading the output and can correct a rejected line.
func (d *Dialogue) AtTerminal() bool { return d.terminal }

// CheckRecipients returns an error if the start of line doesn't identify one conversation beyond doubt.
func (d *Dialogue) CheckRecipients(line string) error {
	return problem.OfRecipients(strings.TrimLeft(line, " "), d.me)
}

// ResolveName returns the full name of the conversation that a typed word refers to.
func (d *Dialogue) ResolveName(word string) string { return d.whole(word) }

// TransferAndRun runs an upload, followed by a job that Ctrl+C can't cancel.
func (d *Dialogue) TransferAndRun(upload, then cluster.Job) []Action {
	return d.work(runTransfer{runJob{upload, func(d *Dialogue) []Action { return d.Run(then) }}})
}

// fullScreenText returns an output line's text for the terminal UI. It is shorter for scheduled messages and reminders,
// which the UI lists separately.
func fullScreenText(line say) string {
	item, _ := line.object.(render.ScheduledJSON)
	return cmp.Or(item.Brief, line.text)
}

// reminderHint returns a hint with the available commands, to print after a reminder or a notice about a scheduled
// message.
func (d *Dialogue) reminderHint(e *event.Event) []Action {
	switch {
	case e.Kind != event.KindMessage || !e.FromServers() || e.Unsent():
		return nil
	case strings.HasPrefix(e.Body, "Reminder"):
		return d.hint(`\later done last, or \later put-off last TIME`)
	case strings.Contains(e.Body, "parley later"):
		// This excludes notices that only report a late delivery, which need no action.
		return d.hint(`\later shows what is not sent, with its text`)
	}
	return nil
}
