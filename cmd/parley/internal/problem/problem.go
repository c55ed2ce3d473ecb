// Package problem converts any error into a user-facing message, a hint and an exit code.
package problem

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"parley/cmd/parley/internal/exit"
	"parley/cmd/parley/internal/safe"
	"parley/core/replica"
	"parley/core/session"
	"parley/realnet/client"
	"parley/realnet/trust"
)

// Error is an error as people and programs get it: what happened, what helps, and the number.
type Error struct {
	Exit  int
	Code  string // E_…; empty if the cluster has no word for it
	Class string // rejected, not applied, unknown; empty: never left this machine
	Text  string
	Hint  string
	Quiet bool // it has been said already
	Line  int  // of standard input, at which send --lines stopped

	Where string          // E_LOGGED_IN_ELSEWHERE: the device in use, and since when
	TLS   *trust.TLSError // if that is the cause
}

func (p *Error) Error() string { return p.Text }

// HasCode reports whether err is a refusal with one of the codes.
func HasCode(err error, codes ...string) bool {
	return err != nil && slices.Contains(codes, From(err).Code)
}

// Usage is a mistake on the command line.
func Usage(format string, args ...any) *Error {
	return &Error{Exit: exit.Usage, Text: fmt.Sprintf(format, args...), Hint: "parley help"}
}

// BadConfig is a problem with this machine's settings or files.
func BadConfig(hint, format string, args ...any) *Error {
	return &Error{Exit: exit.Config, Text: fmt.Sprintf(format, args...), Hint: hint}
}

// From finds the number and the hint for an error of any layer.
func From(err error) *Error {
	var p *Error
	var unknown *client.UnknownError
	var none *client.NotAppliedError
	var gap *client.GapError
	var ended *client.FeedEndedError
	switch {
	case errors.As(err, &p):
		return p
	case errors.As(err, &unknown) && unknown.Code == string(session.Window): // and the outbox does not have it any more
		return Refusal(session.Unknown, string(session.SeqReused), Details{})
	case errors.As(err, &unknown) && unknown.Code == string(session.Outdated): // nor this one
		return Refusal(session.Unknown, unknown.Code, Details{})
	case errors.As(err, &unknown) && unknown.Code == string(session.NoSession):
		return &Error{Exit: exit.Unknown, Class: "unknown",
			Text: "this device is not logged in any more, and " + unknown.Error(),
			Hint: "parley login NAME; messages without an answer are kept, and shown then"}
	case errors.As(err, &unknown) && unknown.Code == "E_BAD_PASSWORD":
		// a busy server has taken so long that the client asked again
		return &Error{Exit: exit.Unknown, Class: "unknown",
			Text: "the password was refused, but an earlier attempt got no answer, so " + unknown.Error(),
			Hint: "parley outbox retry asks for the password again, and settles it"}
	case errors.As(err, &unknown):
		return &Error{Exit: exit.Unknown, Class: "unknown", Text: unknown.Error(),
			Hint: "parley outbox retry settles it; running the command again would do it twice"}
	case errors.As(err, &none):
		return Refusal(session.NotApplied, none.Code, Details{afterMs: none.AfterMs, Why: none.Cause})
	case errors.As(err, &gap):
		return &Error{Exit: exit.Bug, Text: gap.Error(), Hint: "this is a bug in parley; nothing was acknowledged"}
	case errors.As(err, &ended) && ended.Why == replica.OtherHistory:
		return &Error{Exit: exit.Refused, Class: "rejected", Text: ended.Error(), Hint: otherHistoryHint}
	case errors.As(err, &ended):
		return &Error{Exit: exit.Refused, Class: "rejected", Text: ended.Error(), Hint: "parley login NAME"}
	case errors.Is(err, context.DeadlineExceeded):
		return &Error{Exit: exit.NotApplied, Class: "not applied", Text: "no answer in time",
			Hint: "parley status shows all servers"}
	case errors.Is(err, context.Canceled):
		return &Error{Exit: exit.Interrupted, Text: "interrupted", Quiet: true}
	}
	return &Error{Exit: exit.No, Text: err.Error()}
}

// Report says what is wrong to people, and gives the exit code.
func Report(stderr io.Writer, err error) int {
	if err == nil {
		return exit.OK
	}
	p := From(err)
	if p.Quiet {
		return p.Exit
	}
	fmt.Fprintf(stderr, "parley: %s\n", safe.Text(p.Text))
	if p.Hint != "" {
		fmt.Fprintf(stderr, "hint: %s\n", safe.Text(p.Hint))
	}
	return p.Exit
}

// Local says that p was found before anything left this machine.
func (p *Error) Local() *Error {
	p.Class = ""
	return p
}
