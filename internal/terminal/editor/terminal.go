package editor

import (
	"fmt"
	"os"

	"golang.org/x/term"
)

// terminal keeps an Editor's terminal in raw mode while the process is in the foreground.
type terminal struct {
	*Editor
	in    *os.File
	out   *os.File
	state *term.State // the original state, restored by leave
}

// modesOn enables bracketed paste and selects the normal escape sequences for arrow keys. modesOff disables bracketed
// paste.
const (
	modesOn  = "\x1b[?1l\x1b[?2004h"
	modesOff = "\x1b[?2004l"
)

// Open puts a terminal into raw mode and returns an Editor for it. Editor.Close restores the terminal.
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

// resized redraws the line after a window size change. Of the common terminals, only xterm, screen and the Linux
// console don't reflow lines themselves.
func (c *terminal) resized() {
	fixed := os.Getenv("XTERM_VERSION") != "" || os.Getenv("STY") != "" || os.Getenv("TERM") == "linux"
	width, height := c.size()
	c.mu.Lock()
	defer c.mu.Unlock()
	_ = c.display.resize(width, height, !fixed)
}

// leave restores the terminal for other programs, with the cursor at the start of a line.
func (c *terminal) leave() {
	c.mu.Lock()
	defer c.mu.Unlock()
	_ = c.display.leave()
	_ = c.display.send(modesOff)
	_ = term.Restore(int(c.in.Fd()), c.state)
}

// enter takes over the terminal again. It reapplies every setting, because another program may have changed them.
func (c *terminal) enter() {
	width, height := c.size()
	c.mu.Lock()
	defer c.mu.Unlock()
	_, _ = term.MakeRaw(int(c.in.Fd()))
	_ = c.display.send(modesOn)
	_ = c.display.enter(width, height)
}
