package app

import (
	"context"
	"errors"
	"fmt"
	"os"
	"syscall"

	"parley/cmd/parley/internal/exit"
	"parley/cmd/parley/internal/problem"
	"parley/cmd/parley/internal/render"
	"parley/core/chat"
	"parley/realnet/client"
)

// signalled is why a command was cancelled.
type signalled struct{ os.Signal }

func (s signalled) Error() string { return "stopped by " + s.Signal.String() }

// ToldToLeave reports whether somebody ended this process in an orderly way: what runs until it is stopped has then
// done all it was to do.
func ToldToLeave(ctx context.Context) bool {
	var s signalled
	return errors.As(context.Cause(ctx), &s) && s.Signal != os.Interrupt
}

// stopped is what a command ends with that a signal ended: 75 if it leaves a command in the outbox, which will take
// effect, and else what a shell gives for that signal. Ctrl+C is always 130.
func stopped(by signalled, err error) *problem.Error {
	p := &problem.Error{Exit: exit.Interrupted, Quiet: true}
	if n, ok := by.Signal.(syscall.Signal); ok {
		p.Exit = 128 + int(n)
	}
	var kept *Unsettled
	if errors.As(err, &kept) {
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

// Unsettled says that a command was stopped while the outbox holds something without an answer.
type Unsettled struct {
	Lines []client.PendingLine
	Cause error
}

func (u *Unsettled) Unwrap() error { return u.Cause }

func (u *Unsettled) Error() string {
	last := u.Lines[len(u.Lines)-1]
	what := render.Describe(last.Command)
	if send, ok := last.Command.(chat.Send); ok {
		what = "the message to " + send.To
	}
	switch n := len(u.Lines); {
	case n > 1:
		return fmt.Sprintf(
			"stopped before the answer came: %d commands are kept, and take effect once, with the next parley command", n,
		)
	case last.Secret:
		return fmt.Sprintf("stopped before the answer came: it is not known whether %s was done", what)
	}
	return fmt.Sprintf(
		"stopped before the answer came: %s is kept, and takes effect once, with the next parley command", what,
	)
}

func (u *Unsettled) hint() string {
	switch c := u.Lines[0].Command.(type) {
	case chat.Signup:
		return "parley signup " + c.Name + " again finds out"
	case chat.Login:
		return "parley login " + c.Name + " again finds out"
	case chat.UseReset:
		return "parley reset again, with the same link and password, finds out"
	}
	return "parley outbox void gives it up, parley outbox retry waits for the answer"
}
