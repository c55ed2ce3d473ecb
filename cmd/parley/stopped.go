package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"syscall"

	"parley/core/chat"
	"parley/realnet"
)

// signalled is why a command was cancelled.
type signalled struct{ os.Signal }

func (s signalled) Error() string { return "stopped by " + s.Signal.String() }

// toldToLeave reports whether somebody ended this process in an orderly way: what runs until it is stopped has then done
// all it was to do.
func toldToLeave(ctx context.Context) bool {
	var s signalled
	return errors.As(context.Cause(ctx), &s) && s.Signal != os.Interrupt
}

// stopped is what a command ends with that a signal ended: 75 if it leaves a command in the outbox, which will take
// effect, and else what a shell gives for that signal. Ctrl+C is always 130.
func stopped(by signalled, err error) *problem {
	p := &problem{exit: exitInterrupted, quiet: true}
	if n, ok := by.Signal.(syscall.Signal); ok {
		p.exit = 128 + int(n)
	}
	var kept *unsettled
	if errors.As(err, &kept) {
		p.quiet, p.class, p.text, p.hint = false, "unknown", kept.Error(), kept.hint()
		if by.Signal != os.Interrupt {
			p.exit = exitUnknown
		}
	}
	return p
}

// unsettled says that a command was stopped while the outbox holds something without an answer.
type unsettled struct {
	lines []realnet.PendingLine
	cause error
}

func (u *unsettled) Unwrap() error { return u.cause }

func (u *unsettled) Error() string {
	last := u.lines[len(u.lines)-1]
	what := describe(last.Command)
	if send, ok := last.Command.(chat.Send); ok {
		what = "the message to " + send.To
	}
	switch n := len(u.lines); {
	case n > 1:
		return fmt.Sprintf("stopped before the answer came: %d commands are kept, and take effect once, with the next parley command", n)
	case last.Secret:
		return fmt.Sprintf("stopped before the answer came: it is not known whether %s was done", what)
	}
	return fmt.Sprintf("stopped before the answer came: %s is kept, and takes effect once, with the next parley command", what)
}

func (u *unsettled) hint() string {
	switch c := u.lines[0].Command.(type) {
	case chat.Signup:
		return "parley signup " + c.Name + " again finds out"
	case chat.Login:
		return "parley login " + c.Name + " again finds out"
	}
	return "parley outbox void gives it up, parley outbox retry waits for the answer"
}
