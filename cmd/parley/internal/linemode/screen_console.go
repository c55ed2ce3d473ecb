package linemode

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"sync/atomic"

	"parley/internal/terminal/editor"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/safe"
)

// screenConsole buffers line mode's output for a Screen. It also replaces standard error.
type screenConsole struct {
	screen *Screen
	view   View
	stderr io.Writer // used after the view has released the terminal
	closed atomic.Bool
}

// screenColumns is the width used to format progress output.
const screenColumns = 60

// Screen.report handles prompts, so ask, lines and redo do nothing.
func (c *screenConsole) ask(editor.Question)         {}
func (c *screenConsole) lines() <-chan editor.Answer { return nil }
func (c *screenConsole) redo() bool                  { return false }
func (c *screenConsole) status(string)               {}

func (c *screenConsole) bell() { c.screen.tell(Alert("\a")) }

func (c *screenConsole) notify(title, text string) {
	c.screen.tell(Alert(editor.Notification(title, text, c.screen.Session.Getenv)))
}

func (c *screenConsole) note(text string) {
	c.screen.printed.Lines = append(c.screen.printed.Lines, text)
}

func (c *screenConsole) say(text string) error {
	c.note(text)
	return nil
}

func (c *screenConsole) fail(words string, p *problem.Error) error {
	c.screen.printed.Failed = true
	return c.say(cmp.Or(words, safe.Text(p.Text)))
}

// close closes the view and prints any output that it didn't get to show.
func (c *screenConsole) close() {
	d := &c.screen.shell.dialogue
	d.reading = c.view.Close()
	c.closed.Store(true)
	for _, line := range c.screen.printed.Lines {
		fmt.Fprintln(c.stderr, line)
	}
}

func (c *screenConsole) Write(p []byte) (int, error) {
	if c.closed.Load() {
		return c.stderr.Write(p)
	}
	text := strings.TrimPrefix(strings.TrimSuffix(string(p), "\n"), "parley: ")
	c.screen.shell.tasks.post(func() { c.note(text) })
	return len(p), nil
}
