package linemode

import (
	"fmt"
	"io"
	"strings"

	"parley/cmd/parley/internal/app"
	"parley/cmd/parley/internal/editor"
	"parley/cmd/parley/internal/problem"
	"parley/cmd/parley/internal/render"
	"parley/cmd/parley/internal/safe"
)

// console is where line mode asks and prints: a terminal, or a pipe. One question is open at a time.
type console interface {
	ask(editor.Question)
	lines() <-chan editor.Answer
	// redo withdraws the open question, which is answered with an error: something else is to
	// be asked. False: it stays, since the next line of a script is what it is, whatever has happened meanwhile.
	redo() bool
	say(text string) error
	note(text string)
	fail(words string, p *problem.Error) error
	// bell rings the terminal's bell, notify shows a notification on the desktop of whoever sits
	// there, if the terminal can. Both do nothing in a pipe.
	bell()
	notify(title, text string)
	// status shows a short text behind what is being typed. It does nothing in a pipe.
	status(text string)
	close()
}

// terminalConsole is a terminal with a line editor.
type terminalConsole struct{ editor *editor.Editor }

func (c *terminalConsole) ask(q editor.Question)       { c.editor.Ask(q) }
func (c *terminalConsole) lines() <-chan editor.Answer { return c.editor.Answers() }
func (c *terminalConsole) bell()                       { c.editor.Bell() }
func (c *terminalConsole) notify(title, text string)   { c.editor.Notify(title, text) }
func (c *terminalConsole) say(text string) error       { return c.editor.Say(text) }
func (c *terminalConsole) note(text string)            { _ = c.editor.Say("-- " + text) }
func (c *terminalConsole) status(text string)          { _ = c.editor.SetStatus(text) }
func (c *terminalConsole) close()                      { c.editor.Close() }

func (c *terminalConsole) redo() bool {
	c.editor.Withdraw()
	return true
}

func (c *terminalConsole) fail(words string, p *problem.Error) error {
	if words == "" {
		words = "-- " + safe.Text(p.Text)
	}
	return c.editor.Say(words)
}

// aside is standard error while line mode has the terminal: what is written there stands above the line being typed,
// and does not break it.
type aside struct {
	editor *editor.Editor
	stderr io.Writer // for when the terminal is given back
}

func (a *aside) Write(p []byte) (int, error) {
	if a.editor.Away() {
		return a.stderr.Write(p)
	}
	text := strings.TrimPrefix(strings.TrimSuffix(string(p), "\n"), "parley: ")
	return len(p), a.editor.Say(editor.Wrap("-- "+text, a.editor.Width(), len("-- ")))
}

// pipeConsole is for scripts: lines in, lines out. With prompts (--plain) it is a pipe that looks
// like the original's terminal.
type pipeConsole struct {
	app     *app.App
	prompts bool
	answers chan editor.Answer
}

func newPipeConsole(a *app.App, prompts bool) *pipeConsole {
	return &pipeConsole{app: a, prompts: prompts, answers: make(chan editor.Answer, 1)}
}

func (c *pipeConsole) ask(q editor.Question) {
	if c.prompts {
		fmt.Fprint(c.app.Stdout, q.Prompt)
	}
	go func() {
		text, err := c.app.ReadLine()
		if err != nil && c.prompts {
			fmt.Fprintln(c.app.Stdout)
		}
		c.answers <- editor.Answer{Text: text, Err: err}
	}()
}

func (c *pipeConsole) lines() <-chan editor.Answer { return c.answers }

func (c *pipeConsole) redo() bool { return false }

func (c *pipeConsole) say(text string) error { return c.app.Print("%s", text) }

func (c *pipeConsole) note(text string) {
	switch {
	case c.prompts:
		c.app.Print("-- %s", text)
	case !strings.HasPrefix(text, "logged in as"):
		c.app.Note("%s", text)
	}
}

func (c *pipeConsole) fail(words string, p *problem.Error) error {
	switch {
	case c.app.Settings.JSON:
		return render.PrintJSON(c.app.Stdout, render.ProblemObject(p))
	case c.prompts && words != "":
		return c.say(words)
	case c.prompts:
		return c.say("-- " + safe.Text(p.Text))
	}
	problem.Report(c.app.Stderr, p)
	return nil
}

func (c *pipeConsole) status(string)         {}
func (c *pipeConsole) bell()                 {}
func (c *pipeConsole) notify(string, string) {}

func (c *pipeConsole) close() {}
