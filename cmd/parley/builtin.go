package main

import (
	"strconv"
	"strings"
)

// The verbs that are part of the dialogue itself, mostly because they ask further questions. All others are jobs.

// listVerb is \list [PREFIX].
func (d *dialogue) listVerb(c verbCall) []act {
	if prefix := strings.TrimSpace(c.rest); prefix != "" {
		return d.work(showNames{prefix})
	}
	d.mode = atQuery
	return d.hint("the first letters of names; Enter alone lists all")
}

// outboxVerb is \outbox.
func (d *dialogue) outboxVerb(verbCall) []act { return d.work(showOutbox{}) }

// statusVerb is \status.
func (d *dialogue) statusVerb(verbCall) []act { return d.work(showStatus{}) }

// logoutVerb is \logout.
func (d *dialogue) logoutVerb(verbCall) []act { return d.work(logout{}) }

// deleteVerb is \delete. It asks first.
func (d *dialogue) deleteVerb(verbCall) []act {
	d.mode = atConfirm
	return nil
}

// passwdVerb is \passwd.
func (d *dialogue) passwdVerb(verbCall) []act { return d.withPassword(atPresent) }

// quitVerb is \quit.
func (d *dialogue) quitVerb(verbCall) []act { return []act{quit{exitOK}} }

// helpVerb is \help.
func (d *dialogue) helpVerb(verbCall) []act {
	if !d.terminal {
		return []act{hello{d.verbs.sections(inPipes)}}
	}
	return []act{say{text: d.verbs.fullHelp(), hang: helpColumn}}
}

// sendVerb is \send [NAME [TEXT]]. It asks for what the line does not say.
func (d *dialogue) sendVerb(c verbCall) []act {
	to, text := cutWord(strings.TrimLeft(c.rest, " "))
	if to == "" {
		d.mode = atTo
		return nil
	}
	d.draftTo = strings.TrimPrefix(to, "@")
	if text == "" {
		d.mode = atText
		return nil
	}
	return d.write(d.draftTo, text)
}

// historyVerb is \history [NAME] [N].
func (d *dialogue) historyVerb(c verbCall) []act {
	ask := showPast{with: d.to, limit: 20}
	named := false
	for _, word := range strings.Fields(c.rest) {
		if n, err := strconv.Atoi(word); err == nil && n > 0 && ask.with != "" {
			ask.limit = min(n, 1000)
			continue
		}
		if named {
			return d.failure(&problem{exit: exitUsage, text: strconv.Quote(word) + " is not a number of messages",
				hint: `\history ` + ask.with + " 50 shows the last 50"}, "")
		}
		ask.with, named = strings.TrimPrefix(word, "@"), true
	}
	if ask.with == "" {
		return d.invalid(c.line, `with whom? \history NAME`)
	}
	return d.work(ask)
}

// notifyVerb is \notify [HOW]. The choice is tried at once.
func (d *dialogue) notifyVerb(c verbCall) []act {
	const choices = `\notify off, \notify bell or \notify desktop`
	how := strings.TrimSpace(c.rest)
	switch {
	case !d.terminal:
		return d.unknownCommand(c.verb, c.line)
	case how == "":
		return d.hint(choices)
	case notices[how] == "":
		return d.invalid(c.line, choices)
	}
	return []act{choose{how}, note{notices[how]}, alert{"parley", "this is how you are told of new messages"}}
}
