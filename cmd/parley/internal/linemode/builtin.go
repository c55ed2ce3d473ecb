package linemode

import (
	"strconv"
	"strings"

	"parley/cmd/parley/internal/app"
	"parley/cmd/parley/internal/cluster"
	"parley/cmd/parley/internal/exit"
	"parley/cmd/parley/internal/problem"
)

// The verbs that are part of the dialogue itself, mostly because they ask further questions. All others are jobs.

// List is \list [PREFIX].
func (d *Dialogue) List(c Call) []Action {
	if prefix := strings.TrimSpace(c.Rest); prefix != "" {
		return d.work(showNames{prefix})
	}
	d.mode = atQuery
	return d.hint("the first letters of names; Enter alone lists all")
}

// Outbox is \outbox.
func (d *Dialogue) Outbox(Call) []Action { return d.work(showOutbox{}) }

// Status is \status.
func (d *Dialogue) Status(Call) []Action { return d.work(showStatus{}) }

// Logout is \logout.
func (d *Dialogue) Logout(Call) []Action { return d.work(logout{}) }

// Delete is \delete. It asks first.
func (d *Dialogue) Delete(Call) []Action {
	d.mode = atConfirm
	d.erases = false
	return nil
}

// RunAndDelete is Delete after a job that warns. A pipe has its answer ready, so there the job is left out.
func (d *Dialogue) RunAndDelete(warn cluster.Job, c Call) []Action {
	if !d.terminal {
		return d.Delete(c)
	}
	return d.work(runJob{warn, func(d *Dialogue) []Action { return d.Delete(c) }})
}

// Passwd is \passwd.
func (d *Dialogue) Passwd(Call) []Action { return d.withPassword(atPresent) }

// Quit is \quit.
func (d *Dialogue) Quit(Call) []Action { return []Action{quit{exit.OK}} }

// Help is \help.
func (d *Dialogue) Help(Call) []Action {
	if !d.terminal {
		return []Action{hello{d.verbs.sections(InPipes)}}
	}
	if d.fullScreen {
		return []Action{say{text: d.withSlashes(d.verbs.screenHelp())}}
	}
	return []Action{say{text: d.verbs.Help(), hang: helpColumn}}
}

// Send is \send [NAME [TEXT]]. It asks for what the line does not say.
func (d *Dialogue) Send(c Call) []Action {
	to, text := CutWord(strings.TrimLeft(c.Rest, " "))
	if to == "" {
		d.mode = atTo
		return nil
	}
	d.draftTo = d.whole(to)
	if text == "" {
		d.mode = atText
		return nil
	}
	return d.writeOnce(d.draftTo, text)
}

// mostHistory is how many messages \history shows at most.
const mostHistory = 1000

// History is \history [NAME] [N].
func (d *Dialogue) History(c Call) []Action {
	ask := showPast{with: d.to, limit: 20}
	named := false
	for _, word := range strings.Fields(c.Rest) {
		if n, err := strconv.Atoi(word); err == nil && n > 0 && ask.with != "" {
			ask.limit = min(n, mostHistory)
			continue
		}
		if named {
			return d.failure(&problem.Error{Exit: exit.Usage,
				Text: strconv.Quote(word) + " is not a number of messages",
				Hint: `\history ` + ask.with + " 50 shows the last 50"}, "")
		}
		ask.with = d.whole(word)
		named = true
	}
	if ask.with == "" {
		return d.Invalid(c.Line, `with whom? \history NAME`)
	}
	return d.work(ask)
}

// Notify is \notify [HOW]. The choice is tried at once.
func (d *Dialogue) Notify(c Call) []Action {
	const choices = `\notify off, \notify bell or \notify desktop`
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
		alert{"parley", "this is how you are told of new messages"}}
}
