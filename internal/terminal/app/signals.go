package app

import (
	"context"
	"errors"
	"fmt"
	"os"
	"syscall"

	"parley/core/chat"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
	"parley/realnet/client"
)

// signalError is the cancellation cause of a command that received a signal.
type signalError struct{ os.Signal }

func (s signalError) Error() string { return "stopped by " + s.Signal.String() }

// ToldToLeave reports whether ctx was cancelled by SIGTERM or SIGHUP. A command that runs until it is stopped treats
// this as a successful exit.
func ToldToLeave(ctx context.Context) bool {
	var s signalError
	return errors.As(context.Cause(ctx), &s) && s.Signal != os.Interrupt
}

// errorForSignal returns the error for a command that was stopped by a signal. The exit code is 75 if a command remains
// in the outbox and will still take effect, and otherwise the shell convention of 128 plus the signal number. Ctrl+C
// always exits with 130.
func errorForSignal(by signalError, err error) *problem.Error {
	p := &problem.Error{Exit: exit.Interrupted, Quiet: true}
	if n, ok := by.Signal.(syscall.Signal); ok {
		p.Exit = 128 + int(n)
	}
	if kept, ok := errors.AsType[*UnconfirmedError](err); ok {
		p.Quiet = false
		p.Class = "unknown"
		p.Text = kept.Error()
		p.Hint = kept.hint()
		if by.Signal != os.Interrupt {
			p.Exit = exit.Unknown
		}
	}
	return p
}

// UnconfirmedError is the error returned when parley is stopped while commands in the outbox still await a response.
type UnconfirmedError struct {
	Lines []client.PendingLine
	Cause error
}

func (u *UnconfirmedError) Unwrap() error { return u.Cause }

func (u *UnconfirmedError) Error() string {
	last := u.Lines[len(u.Lines)-1]
	what := render.Describe(last.Command)
	if send, ok := last.Command.(chat.Send); ok {
		what = "the message to " + send.To
	}
	switch n := len(u.Lines); {
	case n > 1:
		return fmt.Sprintf(
			"interrupted: %d commands are still in the outbox and will complete the next time you run parley", n,
		)
	case last.Secret:
		return fmt.Sprintf("interrupted: %s may or may not have taken effect", what)
	}
	return fmt.Sprintf(
		"interrupted: %s is still in the outbox and will complete the next time you run parley", what,
	)
}

func (u *UnconfirmedError) hint() string {
	switch c := u.Lines[0].Command.(type) {
	case chat.Signup:
		return "run parley signup " + c.Name + " again to find out"
	case chat.Login:
		return "run parley login " + c.Name + " again to find out"
	case chat.UseReset:
		return "run parley reset again with the same link and password to find out"
	}
	return "run parley outbox retry to complete it now, or parley outbox void to cancel it"
}
