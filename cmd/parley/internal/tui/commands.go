package tui

import (
	"cmp"
	"strings"

	"parley/cmd/parley/internal/format"
	"parley/cmd/parley/internal/linemode"
)

// command has line mode do a verb in the active place. Files are the next message, so they take the draft's quote.
func (m *model) command(line string) {
	m.output = output{}
	c := linemode.Command{Place: m.active.forShell(), Line: line}
	word, _ := linemode.CutWord(line[1:])
	if d := m.draft(); (word == "upload" || word == "schedule") && d.about != nil && !d.editing {
		c.ReplyTo = d.about.Seq
		d.cancel()
	}
	m.backend.Do(c)
}

// parseDraft tells a command from a message. Pasted code often begins with a slash or two. So several lines are a
// message as they stand, unless their first word means send, with its marks. submit asks about the other verbs.
func (m *model) parseDraft(text string) (_ string, isCommand bool) {
	word, _ := linemode.CutWord(text)
	switch {
	case strings.IndexAny(word, `\/`) != 0:
		return text, false
	case strings.Contains(text, "\n") && verbFor(strings.TrimLeft(word, word[:1])) != "send":
		return text, false
	case len(word) > 1 && word[1] == word[0]:
		return strings.Replace(text, word[:1], "", 1), false
	}
	return text, true
}

// asDraft is the inverse of parseDraft: what the field must have, so that Enter sends this text.
func (m *model) asDraft(text string) string {
	if sent, isCommand := m.parseDraft(text); sent == text && !isCommand {
		return text
	}
	i := strings.IndexAny(text, `\/`)
	return text[:i+1] + text[i:]
}

// verbBeforeLines returns the verb that a text of several lines begins with, or "".
func (m *model) verbBeforeLines(text string) string {
	word, _ := linemode.CutWord(text)
	if strings.Contains(text, "\n") && strings.IndexAny(word, `\/`) == 0 && m.isCommandWord(word[1:]) {
		return word[1:]
	}
	return ""
}

// askTextOrCommand is for several lines that begin with a verb. They may be pasted text, or a command
// whose words are private.
func (m *model) askTextOrCommand(p *pane, d *draft) {
	verb := m.verbBeforeLines(d.Text())
	send := func() { m.sendText(p, d.Text()) }
	if !m.backend.IsVerb(verb) || !m.backend.IsMultiline(verb) {
		m.confirm("/"+verb+" only accepts one line. Send these lines as a message?", send)
		return
	}
	// As for a dropped file, Enter twice or typing on sends the text.
	m.push(&dialog{kind: choice, title: "These lines start with /" +
		verb, height: 2, typingAccepts: true, items: []item{
		{left: "send them as a message to " + p.in.label, choose: send},
		{left: "run the command", choose: func() { m.typedCommand(d) }},
	}})
}

// ircVerbs gives the verbs for the commands of IRC and Slack that mean the same.
var ircVerbs = map[string]string{
	"msg": "send", "dm": "send", "j": "join", "part": "leave", "names": "members", "who": "members", "whois": "people",
}

// ircHints answer those that have no such verb.
var ircHints = map[string]string{
	"away": "/me status TEXT tells others that you are away, and /pause stops notifications",
	"dnd":  "/pause 1h stops notifications for an hour, and /resume turns them on again",
	"nick": "/me name TEXT changes your display name",
}

func verbFor(word string) string { return cmp.Or(ircVerbs[word], word) }

// isCommandWord reports whether typedCommand knows a word.
func (m *model) isCommandWord(word string) bool {
	return word == "query" || ircHints[word] != "" || m.backend.IsVerb(verbFor(word))
}

// typedCommand does the command in a field. An unknown one stays there, because it may be a text: /tmp is full.
func (m *model) typedCommand(d *draft) {
	line := d.Text()
	word, rest := linemode.CutWord(line[1:])
	mark := line[:1]
	verb := verbFor(word)
	if !m.isCommandWord(word) {
		m.command(line) // line mode suggests a verb
		return
	}
	name := format.Bare(strings.TrimSpace(rest))
	hasList := word == "later" || word == "remind"
	wantsList := (hasList && name == "list") || (word == "later" && name == "")
	if (word == "schedule" || word == "remind") && !wantsList { // their times are easily refused
		m.commandFromDraft(m.active, "/"+line[1:])
		return
	}
	d.remember()
	d.Clear()
	m.output = output{}
	switch {
	case wantsList:
		m.showLater()
	case word == "status" && name != "":
		m.print("/me status TEXT sets your status; /status alone shows the servers")
	case word == "query" && name == "":
		m.askWhereTo()
	case word == "query":
		m.openNamed(name, m.open)
	case ircHints[word] != "":
		m.print(ircHints[word])
	default:
		m.command(mark + verb + line[len(mark+word):])
		m.output.isHelp = verb == "help"
	}
}
