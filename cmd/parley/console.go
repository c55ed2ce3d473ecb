package main

import (
	"fmt"
	"io"
	"strings"
)

// console is where line mode asks and prints: a terminal, or a pipe. One question is open at a time.
type console interface {
	ask(question)
	lines() <-chan typedLine
	// redo withdraws the open question, which is answered with errWithdrawn: something else is to
	// be asked. False: it stays, since the next line of a script is what it is, whatever has happened meanwhile.
	redo() bool
	say(text string) error
	note(text string)
	fail(words string, p *problem) error
	// bell rings the terminal's bell, notify shows a notification on the desktop of whoever sits
	// there, if the terminal can. Both do nothing in a pipe.
	bell()
	notify(title, text string)
	close()
}

// terminalConsole is a terminal with a line editor.
type terminalConsole struct{ editor *editor }

func (c *terminalConsole) ask(q question)            { c.editor.put(q) }
func (c *terminalConsole) lines() <-chan typedLine   { return c.editor.answers() }
func (c *terminalConsole) bell()                     { c.editor.bell() }
func (c *terminalConsole) notify(title, text string) { c.editor.notify(title, text) }
func (c *terminalConsole) say(text string) error     { return c.editor.say(text) }
func (c *terminalConsole) note(text string)          { c.editor.say("-- " + text) }
func (c *terminalConsole) close()                    { c.editor.close() }

func (c *terminalConsole) redo() bool {
	c.editor.redo()
	return true
}

func (c *terminalConsole) fail(words string, p *problem) error {
	if words == "" {
		words = "-- " + safe(p.text)
	}
	return c.editor.say(words)
}

// aside is standard error while line mode has the terminal: what is written there stands above the line being typed,
// and does not break it.
type aside struct {
	editor *editor
	stderr io.Writer // for when the terminal is given back
}

func (a *aside) Write(p []byte) (int, error) {
	if a.editor.away() {
		return a.stderr.Write(p)
	}
	text := strings.TrimPrefix(strings.TrimSuffix(string(p), "\n"), "parley: ")
	return len(p), a.editor.say(wrap("-- "+text, a.editor.width(), len("-- ")))
}

// pipeConsole is for scripts: lines in, lines out. With prompts (--plain) it is a pipe that looks
// like the original's terminal.
type pipeConsole struct {
	app     *app
	prompts bool
	answers chan typedLine
}

func newPipeConsole(a *app, prompts bool) *pipeConsole {
	return &pipeConsole{app: a, prompts: prompts, answers: make(chan typedLine, 1)}
}

func (c *pipeConsole) ask(q question) {
	if c.prompts {
		fmt.Fprint(c.app.stdout, q.prompt)
	}
	go func() {
		text, err := c.app.line()
		if err != nil && c.prompts {
			fmt.Fprintln(c.app.stdout)
		}
		c.answers <- typedLine{text: text, err: err}
	}()
}

func (c *pipeConsole) lines() <-chan typedLine { return c.answers }

func (c *pipeConsole) redo() bool { return false }

func (c *pipeConsole) say(text string) error { return c.app.print("%s", text) }

func (c *pipeConsole) note(text string) {
	switch {
	case c.prompts:
		c.app.print("-- %s", text)
	case !strings.HasPrefix(text, "logged in as"):
		c.app.note("%s", text)
	}
}

func (c *pipeConsole) fail(words string, p *problem) error {
	switch {
	case c.app.settings.json:
		return printJSON(c.app.stdout, problemShape(p))
	case c.prompts && words != "":
		return c.say(words)
	case c.prompts:
		return c.say("-- " + safe(p.text))
	}
	report(c.app.stderr, p)
	return nil
}

func (c *pipeConsole) bell()                 {}
func (c *pipeConsole) notify(string, string) {}

func (c *pipeConsole) close() {}
