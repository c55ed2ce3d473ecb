package linemode

import (
	"strconv"
	"strings"

	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
)

// This file implements the line-mode commands that are built into the Dialogue state machine, mostly because they
// prompt for further input. All other commands run as jobs, which they share with the one-shot commands.

// List handles \list [PREFIX].
func (d *Dialogue) List(c Call) []Action {
	if prefix := strings.TrimSpace(c.Rest); prefix != "" {
		return d.work(showNames{prefix})
	}
	d.mode = atQuery
	return d.hint("type the first letters of a name, or press Enter to list everyone")
}

// Outbox handles \outbox.
func (d *Dialogue) Outbox(Call) []Action { return d.work(showOutbox{}) }

// Status handles \status.
func (d *Dialogue) Status(Call) []Action { return d.work(showStatus{}) }

// Logout handles \logout.
func (d *Dialogue) Logout(Call) []Action { return d.work(logout{}) }

// Delete handles \delete, which first asks for confirmation.
func (d *Dialogue) Delete(Call) []Action {
	d.mode = atConfirm
	d.erases = false
	return nil
}

// RunAndDelete runs a job that prints warnings, and then asks to confirm the account's deletion. In a pipe the warnings
// are skipped, because the script's response is already fixed.
func (d *Dialogue) RunAndDelete(warn cluster.Job, c Call) []Action {
	if !d.terminal {
		return d.Delete(c)
	}
	return d.work(runJob{warn, func(d *Dialogue) []Action { return d.Delete(c) }})
}

// ChangePassword prompts for the current and the new password, and runs the job that changer creates for them.
func (d *Dialogue) ChangePassword(changer func(old, new string) cluster.Job) []Action {
	d.changer = changer
	return d.withPassword(atPresent)
}

// Quit handles \quit.
func (d *Dialogue) Quit(Call) []Action { return []Action{quit{exit.OK}} }

// Help handles \help.
func (d *Dialogue) Help(Call) []Action {
	if !d.terminal {
		return []Action{hello{d.verbs.sections(InPipes)}}
	}
	if d.fullScreen {
		return []Action{say{text: d.withSlashes(d.verbs.screenHelp())}}
	}
	return []Action{say{text: d.verbs.Help(), hang: helpColumn}}
}

// Send handles \send [NAME [TEXT]]. It prompts for any missing argument.
func (d *Dialogue) Send(c Call) []Action {
	line := strings.TrimLeft(c.Rest, " ")
	if group, text := format.CutSeveralNames(line, d.me); group != "" {
		return d.confirmGroup(line, func(d *Dialogue) []Action { return d.sendTo(group, text) })
	}
	to, text := CutWord(line)
	if to == "" {
		d.mode = atTo
		return nil
	}
	return d.sendTo(to, text)
}

// sendTo sends one message to a typed recipient. It prompts for the text if that is empty, even if the recipient is
// invalid, so that the next line doesn't go to the current conversation.
func (d *Dialogue) sendTo(to, text string) []Action {
	d.draftTo = to
	if text == "" {
		d.mode = atText
		return nil
	}
	return d.writeOnce(d.draftTo, text)
}

// maxHistoryMessages is the maximum number of messages that \history shows.
const maxHistoryMessages = 1000

// History handles \history [NAME] [N].
func (d *Dialogue) History(c Call) []Action {
	ask := showPast{with: d.to, limit: 20}
	named := false
	for _, word := range strings.Fields(c.Rest) {
		if n, err := strconv.Atoi(word); err == nil && n > 0 && ask.with != "" {
			ask.limit = min(n, maxHistoryMessages)
			continue
		}
		if named {
			return d.failure(&problem.Error{Exit: exit.Usage,
				Text: strconv.Quote(word) + " is not a number of messages",
				Hint: `type \history ` + ask.with + " 50 to see the last 50 messages"}, "")
		}
		ask.with = d.whole(word)
		named = true
	}
	if ask.with == "" {
		return d.Invalid(c.Line, `type \history NAME to choose a conversation`)
	}
	return d.work(ask)
}

// Notify handles \notify [HOW]. It demonstrates the new setting with a test alert.
func (d *Dialogue) Notify(c Call) []Action {
	const choices = `type \notify off, \notify bell or \notify desktop`
	how := strings.TrimSpace(c.Rest)
	switch {
	case !d.terminal:
		return d.unknownCommand(c.Verb, c.Line)
	case how == "":
		return d.hint(choices)
	case app.NotifyChoices[how] == "":
		return d.Invalid(c.Line, choices)
	}
	return []Action{choose{how}, note{app.NotifyChoices[how]},
		alert{"parley", "New messages will alert you like this."}}
}
