package editor

import (
	"fmt"
	"os"

	"golang.org/x/term"
)

// terminal keeps an editor's terminal in raw mode while the process has it.
type terminal struct {
	*Editor
	in    *os.File
	out   *os.File
	state *term.State // before
}

// terminal modes: pasted text is marked, and the arrows are sent as everybody expects them.
const (
	modesOn  = "\x1b[?1l\x1b[?2004h"
	modesOff = "\x1b[?2004l"
)

// Open puts a terminal into raw mode, and returns its editor. Close gives the terminal back.
func Open(in, out *os.File, history *History) (*Editor, error) {
	state, err := term.MakeRaw(int(in.Fd()))
	if err != nil {
		return nil, fmt.Errorf("open the terminal: %w", err)
	}
	c := &terminal{in: in, out: out, state: state}
	width, height := c.size()
	c.Editor = New(in, out, width, history)
	c.mu.Lock()
	defer c.mu.Unlock()
	*c.display.charset = *newCharset(os.Getenv)
	c.display.height = height
	c.suspend = suspendAll
	_ = c.display.send(modesOn)
	c.stopSignals = keepTerminal(c.enter, c.leave, c.resized)
	c.giveBack = c.leave
	return c.Editor, nil
}

func (c *terminal) size() (width, height int) {
	width, height, err := term.GetSize(int(c.out.Fd()))
	if err != nil || width <= 0 {
		return 80, 0
	}
	return width, height
}

// resized draws the line anew. Of the terminals in use only these do not break lines anew themselves.
func (c *terminal) resized() {
	fixed := os.Getenv("XTERM_VERSION") != "" || os.Getenv("STY") != "" || os.Getenv("TERM") == "linux"
	width, height := c.size()
	c.mu.Lock()
	defer c.mu.Unlock()
	_ = c.display.resize(width, height, !fixed)
}

// leave gives the terminal to others, with the cursor at the beginning of a line.
func (c *terminal) leave() {
	c.mu.Lock()
	defer c.mu.Unlock()
	_ = c.display.leave()
	_ = c.display.send(modesOff)
	_ = term.Restore(int(c.in.Fd()), c.state)
}

// enter takes it back. Whoever had it may have changed everything.
func (c *terminal) enter() {
	width, height := c.size()
	c.mu.Lock()
	defer c.mu.Unlock()
	_, _ = term.MakeRaw(int(c.in.Fd()))
	_ = c.display.send(modesOn)
	_ = c.display.enter(width, height)
}
