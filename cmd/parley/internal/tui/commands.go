package tui

import (
	"cmp"
	"strings"

	"parley/cmd/parley/internal/linemode"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
)

// runCommand runs a slash command in the active pane. An upload or scheduled message counts as the next message, so it
// takes over the draft's quote.
func (m *model) runCommand(line string) {
	m.output = output{}
	c := linemode.Command{Place: m.active.toLineModePlace(), Line: line}
	word, _ := linemode.CutWord(line[1:])
	if d := m.draft(); (word == "upload" || word == "schedule") && d.target != nil && !d.editing {
		c.ReplyTo = d.target.Seq
		d.cancel()
	}
	m.backend.Do(c)
}

// parseDraft distinguishes a command from a message, and removes an escaping slash. Pasted code often starts with one
// or two slashes, so multi-line text is a literal message unless its first word is /send or an alias. submit asks the
// user about other verbs.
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

// asDraft is the inverse of parseDraft. It returns the draft that makes Enter send exactly this text.
func (m *model) asDraft(text string) string {
	if sent, isCommand := m.parseDraft(text); sent == text && !isCommand {
		return text
	}
	i := strings.IndexAny(text, `\/`)
	return text[:i+1] + text[i:]
}

// verbOfMultilineText returns the name of the slash command that a multi-line text starts with, or "" if there is none.
func (m *model) verbOfMultilineText(text string) string {
	word, _ := linemode.CutWord(text)
	if strings.Contains(text, "\n") && strings.IndexAny(word, `\/`) == 0 && m.isCommandWord(word[1:]) {
		return word[1:]
	}
	return ""
}

// askTextOrCommand asks whether multi-line input that starts with a verb is pasted text or a command, whose arguments
// could be private.
func (m *model) askTextOrCommand(p *pane, d *draft) {
	verb := m.verbOfMultilineText(d.Text())
	send := func() { m.sendText(p, d.Text()) }
	if !m.backend.IsVerb(verb) || !m.backend.IsMultiline(verb) {
		m.confirm("/"+verb+" only accepts one line. Send these lines as a message?", send)
		return
	}
	// As with a dropped file, pressing Enter again or continuing to type sends it as text.
	m.pushDialog(&dialog{kind: listDialog, title: "These lines start with /" +
		verb, height: 2, typingAccepts: true, items: []item{
		{left: "send them as a message to " + p.in.label, choose: send},
		{left: "run the command", choose: func() { m.runDraftCommand(d) }},
	}})
}

// ircVerbs maps IRC and Slack commands to the equivalent verbs.
var ircVerbs = map[string]string{
	"msg": "send", "dm": "send", "j": "join", "part": "leave", "names": "members", "who": "members", "whois": "people",
}

// ircHints holds hints for the IRC and Slack commands that have no equivalent verb.
var ircHints = map[string]string{
	"away": "/me status TEXT tells others that you are away, and /pause stops notifications",
	"dnd":  "/pause 1h stops notifications for an hour, and /resume turns them on again",
	"nick": "/me name TEXT changes your display name",
}

func verbFor(word string) string { return cmp.Or(ircVerbs[word], word) }

// isCommandWord reports whether word names a slash command, an IRC-style alias of one, or an IRC command that has a
// hint.
func (m *model) isCommandWord(word string) bool {
	return word == "query" || ircHints[word] != "" || m.backend.IsVerb(verbFor(word))
}

// runDraftCommand runs the slash command in a draft. An unknown command stays in the draft, because it may be text such
// as "/tmp is full".
func (m *model) runDraftCommand(d *draft) {
	line := d.Text()
	word, rest := linemode.CutWord(line[1:])
	mark := line[:1]
	verb := verbFor(word)
	if m.backend.IsBotCommand(verb) && word != "query" && ircHints[word] == "" {
		m.runBotCommand(d, "/"+verb+line[len(mark+word):])
		return
	}
	if mistake := m.describeMistypedCommand(line); mistake != "" {
		m.output = output{}
		m.print(mistake + " Nothing was sent. /help shows all commands.")
		return
	}
	if !m.isCommandWord(word) {
		// Run the unknown command anyway, so that line mode reports it and explains how to send a path.
		m.runCommand(line)
		return
	}
	addresses := verb == "send" || word == "query"
	if recipient, _ := linemode.CutWord(strings.TrimSpace(rest)); addresses && problem.OfMention(recipient) != nil {
		m.output = output{}
		m.showError(problem.OfMention(recipient))
		return
	}
	name := format.Bare(strings.TrimSpace(rest))
	hasList := word == "later" || word == "remind"
	wantsList := (hasList && name == "list") || (word == "later" && name == "")
	// The time in a /schedule or /remind command is easy to mistype, so restore the draft if the command fails.
	if (word == "schedule" || word == "remind") && !wantsList {
		if !m.askWhomToRemind(m.active, "/"+line[1:]) {
			m.commandFromDraft(m.active, "/"+line[1:])
		}
		return
	}
	d.addToHistory()
	d.Clear()
	m.output = output{}
	switch {
	case wantsList:
		m.showLater()
	case word == "status" && name != "":
		m.print("/me status TEXT sets your status; /status alone shows the servers")
	case addresses && m.openRecipients(rest, word != "query"):
	case ircHints[word] != "":
		m.print(ircHints[word])
	default:
		m.runSwitchingCommand(mark + verb + line[len(mark+word):])
		m.output.isHelp = verb == "help"
	}
}

// runBotCommand sends the draft to a bot as a slash command, and restores the draft if that fails.
func (m *model) runBotCommand(d *draft, line string) {
	d.addToHistory()
	d.Clear()
	m.commandWithText(linemode.Command{Place: m.active.toLineModePlace(), Line: line}, func() { d.appendText(line) })
}
