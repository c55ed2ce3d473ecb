package linemode

import (
	"fmt"
	"io"
	"strings"

	"parley/internal/terminal/app"
	"parley/internal/terminal/editor"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
	"parley/internal/terminal/safe"
)

// console is line mode's input and output: a terminal or a pipe. At most one prompt is open at a time.
type console interface {
	ask(editor.Question)
	lines() <-chan editor.Answer
	// redo cancels the open prompt, which then yields an error, so that a different one can be shown. It returns false
	// if the prompt stays open, as in a script, whose next line is fixed regardless of what has happened.
	redo() bool
	say(text string) error
	note(text string)
	fail(words string, p *problem.Error) error
	// bell rings the terminal's bell, and notify shows a desktop notification if the terminal supports it. Both do
	// nothing in a pipe.
	bell()
	notify(title, text string)
	// status shows a short text after the input line. It does nothing in a pipe.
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

// aside replaces standard error while line mode controls the terminal. It prints above the input line without
// disturbing it.
type aside struct {
	editor *editor.Editor
	stderr io.Writer // used while the editor has released the terminal
}

func (a *aside) Write(p []byte) (int, error) {
	if a.editor.Away() {
		return a.stderr.Write(p)
	}
	text := strings.TrimPrefix(strings.TrimSuffix(string(p), "\n"), "parley: ")
	return len(p), a.editor.Say(editor.Wrap("-- "+text, a.editor.Width(), len("-- ")))
}

// pipeConsole is the console for scripts, which reads and writes plain lines. With prompts (--plain), it prints the
// same prompts as the original client's terminal interface.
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
	c.app.Report(p)
	return nil
}

func (c *pipeConsole) status(string)         {}
func (c *pipeConsole) bell()                 {}
func (c *pipeConsole) notify(string, string) {}

func (c *pipeConsole) close() {}
