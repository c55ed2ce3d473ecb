package linemode

import (
	"strings"

	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
)

// Text goes only to the conversation that the user addressed. A script, or a user on a slow link, enters the next lines
// before seeing the result of a switch. The current conversation is therefore deselected as soon as a line names
// another one, and stays deselected if that conversation can't be opened.

// Deselect leaves the current conversation, because the following lines are meant for the named one.
func (d *Dialogue) Deselect(meant string) {
	d.to = ""
	d.toUID = 0
	d.thread = thread{}
	if d.terminal { // a script gets an error for each line instead
		d.gone = meant
	}
}

// toNames handles a line that starts with @NAME.
func (d *Dialogue) toNames(line string) []Action {
	word, text := CutWord(line)
	if group, rest := format.CutSeveralNames(line, d.me); group != "" {
		d.Deselect(group)
		if rest == "" && d.terminal {
			return d.at("@" + group)
		}
		return d.confirmGroup(line, func(d *Dialogue) []Action { return d.at("@" + group + " " + rest) })
	}
	if err := problem.OfMention(word); err != nil {
		d.Deselect(word)
		return append(d.failure(err, ""), d.unsaid(word, text)...)
	}
	return append(d.notAMention(line), d.at(line)...)
}

// confirmGroup asks whether a line such as "@bob @cy text" is for a group DM, because it could also be a message to bob
// about cy. A script gets an error.
func (d *Dialogue) confirmGroup(line string, yes func(*Dialogue) []Action) []Action {
	group, text := format.CutSeveralNames(line, d.me)
	if !d.terminal {
		return append(d.failure(problem.OfRecipients(line, d.me), ""), d.unsaid(group, text)...)
	}
	first, _, _ := strings.Cut(group, ",")
	no := func(d *Dialogue) []Action {
		return append(d.unsaid(group, text), d.hint(`\send %s TEXT writes only to %[1]s`, first)...)
	}
	d.mode = atQuestion
	d.question = &question{text: "Write to the group DM with " + strings.ReplaceAll(group, ",", ", ") + "?", yes: yes, no: no}
	return nil
}
