package linemode

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"parley/cmd/internal/suggest"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/safe"
)

// This file contains the hints that line mode prints only at a terminal, in addition to its stable output: what to do
// next, and what to type instead.

// hint returns one note per line of the formatted text, or nothing if the output is not a terminal.
func (d *Dialogue) hint(format string, args ...any) []Action {
	text := d.withSlashes(fmt.Sprintf(format, args...))
	if !d.terminal || text == "" {
		return nil
	}
	var acts []Action
	for line := range strings.Lines(text) {
		acts = append(acts, note{strings.TrimSuffix(line, "\n")})
	}
	return acts
}

const (
	nameRule = "A name has up to 32 letters, digits or . _ - and can't start with a symbol."

	loginPromptHelp = `1|NAME    create an account
2|NAME    sign in
2|NAME!   sign in here, sign out elsewhere
Ctrl+C    quit
` + nameRule

	// firstSteps is shown to new users. It fits in 40 columns.
	firstSteps = `What to try next:
  \list           list users
  @NAME hello     send a message
  \history NAME   show past messages
  \rooms          list rooms
  \help           all commands
  Ctrl+D          quit, stay signed in`

	// nextSteps is shown to returning users.
	nextSteps = `@NAME TEXT writes to NAME, \help shows all commands, Ctrl+D quits`

	// OneDevice explains why a second sign-in is rejected.
	OneDevice = "This cluster allows one device at a time. An operator can allow several: parleyd set login-policy multi"
)

// welcome returns the hints shown at startup. name is the account that was last signed in, if any.
func (d *Dialogue) welcome(name string) []Action {
	if name != "" {
		return d.hint("You were signed in as %s: 2|%s! signs you in here again. Type help for more.", name, name)
	}
	return d.hint("Welcome to Parley. To sign up as anna, type 1|anna\nType help for more, or press Ctrl+C to quit.\n%s",
		nameRule)
}

// lost handles an unrecognised line at the sign-in prompt, and explains what was expected.
func (d *Dialogue) lost(line string) []Action {
	if d.terminal {
		switch strings.ToLower(strings.TrimLeft(line, `\/`)) {
		case "help", "?", "h":
			return d.hint(loginPromptHelp)
		case "quit", "exit", "q":
			return []Action{quit{exit.OK}}
		}
	}
	how := "type 1|NAME to sign up or 2|NAME to sign in"
	refused := []Action{fail{invalidInput, &problem.Error{Exit: exit.Usage, Text: invalidInput, Hint: how}}}
	what, name, cut := strings.Cut(line, "|")
	bareName := strings.Trim(name, "{}") // the prompt shows 1|{Username}
	switch {
	case format.ValidName(line):
		how = fmt.Sprintf("type 1|%s to sign up or 2|%s to sign in", line, line)
	case strings.Contains(line, "/reset#"), strings.Contains(line, "/rescue#"):
		return append(refused, d.shellHint("that is a reset link. In a shell: parley reset")...)
	case secretLink.MatchString(line):
		return append(refused, d.shellHint("that is an invite. In a shell: parley join")...)
	case cut && name != "" && (what == "1" || what == "2"):
		how = nameRule
		if format.ValidName(bareName) {
			how = "leave out the braces: " + what + "|" + bareName
		}
	}
	return append(refused, d.hint("%s", how)...)
}

// remedy returns the hint for an error. If the hint names a shell command that has a line-mode equivalent, it names the
// equivalent instead.
func (d *Dialogue) remedy(p *problem.Error) []Action {
	hintedCommand := p.HintedCommand()
	switch {
	case d.fullScreen && d.lastCall.Verb == "join" && p.Code == "E_NO_SUCH_ROOM":
		room := safe.Text(format.Room(strings.TrimSpace(d.lastCall.Rest)))
		return d.hint(`\create %s creates it, and \rooms lists the others; a private room needs an invitation`, room)
	case hintedCommand == "":
		return d.shellHint(p.Hint)
	case slices.Contains([]string{"room", "device", "settings", "later"}, hintedCommand):
		return d.hint("%s", safe.Text(d.verbs.shortHint(p.Hint)))
	case p.Code == "E_NO_SUCH_MESSAGE", p.Code == "E_NOT_ALLOWED":
		return d.hint(`type \reply or \edit on its own to see message numbers`)
	case p.Exit == exit.NotApplied && d.me == "" && d.hints != nil:
		return d.shellHint(d.hints.NoServerHint())
	case p.Exit == exit.NotApplied:
		return d.hint(`type \status to check the servers`)
	case p.Code == "E_BLOCKED":
		return d.shellHint("in a shell, " + p.Hint)
	}
	return nil
}

// hinter adapts hints to how the program was invoked.
type hinter interface {
	Complete(hint string) string
	NoServerHint() string
}

// shellHint returns a hint that may mention shell commands.
func (d *Dialogue) shellHint(text string) []Action {
	if d.hints != nil {
		text = d.hints.Complete(text)
	}
	return d.hint("%s", safe.Text(text))
}

// toWhom handles a line of text typed when no recipient is selected.
func (d *Dialogue) toWhom(text string) []Action {
	switch word := strings.ToLower(text); {
	case d.terminal && (word == "help" || word == "?"):
		return d.Help(Call{})
	case slices.Contains(d.verbs.names(), word):
		return d.Invalid(text, `commands begin with \: `+`\`+word)
	case strings.HasPrefix(word, "send "):
		return d.Invalid(text, `commands begin with \: \send NAME TEXT`)
	}
	if len(text) > 20 || strings.Contains(text, "\n") {
		text = "TEXT"
	}
	name := cmp.Or(d.heard, "NAME")
	return d.Invalid(text, fmt.Sprintf("choose a recipient first: %s %s",
		d.address(name), safe.Text(text)))
}

func (d *Dialogue) unknownCommand(word, line string) []Action {
	otherwise := `\help shows all commands`
	similar := suggest.BySpelling(word, append(d.verbs.names(), d.botCommands.names()...))
	// Don't suggest sending a mistyped command as text, because its arguments may be private.
	if line[0] == '/' && len(similar) == 0 && !strings.Contains(line, "@") {
		otherwise += ", // begins a text with /"
	}
	return d.Invalid(line, "there is no "+line[:1]+safe.Text(word)+": "+problem.DidYouMean(line[:1], similar, otherwise))
}
