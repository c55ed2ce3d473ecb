package linemode

import (
	"cmp"
	"strings"

	"parley/cmd/parley/internal/cluster"
	"parley/cmd/parley/internal/event"
	"parley/cmd/parley/internal/render"
	"parley/core/chat"
)

// What the verbs for scheduled messages and reminders need of the dialogue.

// Draft is the message that a plain line would be, without a text.
func (d *Dialogue) Draft() chat.Send {
	return d.thread.place(pendingSend{to: d.to, uid: d.toUID, replyTo: d.thread.replyTo}, chat.InThread).command()
}

// AtTerminal reports whether a person reads the output, and can correct a line that is rejected.
func (d *Dialogue) AtTerminal() bool { return d.terminal }

// Whole is the conversation that a typed word names.
func (d *Dialogue) Whole(word string) string { return d.whole(word) }

// TransferAndRun does an upload, and then a job that Ctrl+C does not end.
func (d *Dialogue) TransferAndRun(upload, then cluster.Job) []Action {
	return d.work(runTransfer{runJob{upload, func(d *Dialogue) []Action { return d.Run(then) }}})
}

// fullScreenText is the text of a line for the full screen, which has a list of what is scheduled.
func fullScreenText(line say) string {
	item, _ := line.object.(render.ScheduledJSON)
	return cmp.Or(item.Brief, line.text)
}

// answerHint says below a reminder, or a notice about a scheduled message, what can be done.
func (d *Dialogue) answerHint(e *event.Event) []Action {
	switch {
	case e.Kind != event.KindMessage || !e.FromServers() || e.Unsent():
		return nil
	case strings.HasPrefix(e.Body, "Reminder"):
		return d.hint(`\later done last, or \later put-off last TIME`)
	case strings.Contains(e.Body, "parley later"): // a notice that only says "late" leaves nothing to do
		return d.hint(`\later shows what is not sent, with its text`)
	}
	return nil
}
