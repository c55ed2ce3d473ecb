// Package problem converts any error into a user-facing message, a hint and an exit code.
package problem

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"parley/core/replica"
	"parley/core/session"
	"parley/internal/sys/bounded"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/safe"
	"parley/realnet/client"
	"parley/realnet/trust"
)

// Error is a user-facing error: a message, a hint and an exit code.
type Error struct {
	Exit  int
	Code  string // the cluster's E_… error code, if any
	Class string // "rejected", "not applied" or "unknown"; empty for a local error
	Text  string
	Hint  string
	Quiet bool // already reported, so print nothing
	Line  int  // the input line at which send --lines stopped

	Where string          // for E_LOGGED_IN_ELSEWHERE: which device, and since when
	TLS   *trust.TLSError // set if the cause is a TLS failure

	noServer bool // no server responded
}

func (p *Error) Error() string { return p.Text }

// HintedCommand returns the parley command that the hint starts by suggesting, such as "room", or "" if there is none.
func (p *Error) HintedCommand() string {
	rest, ok := strings.CutPrefix(strings.TrimPrefix(p.Hint, "run "), "parley ")
	if !ok {
		return ""
	}
	command, _, _ := strings.Cut(rest, " ")
	return command
}

// HasCode reports whether err has one of the given error codes.
func HasCode(err error, codes ...string) bool {
	return err != nil && slices.Contains(codes, From(err).Code)
}

// Usage returns an error for incorrect command-line usage.
func Usage(format string, args ...any) *Error {
	return &Error{Exit: exit.Usage, Text: fmt.Sprintf(format, args...), Hint: "for usage, run parley help"}
}

// BadConfig returns an error about local settings or files.
func BadConfig(hint, format string, args ...any) *Error {
	return &Error{Exit: exit.Config, Text: fmt.Sprintf(format, args...), Hint: hint}
}

// From converts an error from any layer into an *Error with an exit code and a hint. Neither repeats a long input.
func From(err error) *Error {
	p := convert(err)
	short := *p
	short.Text = bounded.Message(p.Text)
	short.Hint = bounded.Message(p.Hint)
	if short != *p {
		return &short
	}
	return p
}

func convert(err error) *Error {
	var p *Error
	var unknown *client.UnknownError
	var none *client.NotAppliedError
	var gap *client.GapError
	var ended *client.FeedEndedError
	switch {
	case errors.As(err, &p):
		return p
	case errors.As(err, &unknown) && unknown.Code == string(session.Window):
		// No longer in the outbox, so it can't be retried.
		return Refusal(session.Unknown, string(session.SeqReused), Details{})
	case errors.As(err, &unknown) && unknown.Code == string(session.Outdated): // also no longer in the outbox
		return Refusal(session.Unknown, unknown.Code, Details{})
	case errors.As(err, &unknown) && unknown.Code == string(session.NoSession):
		return &Error{Exit: exit.Unknown, Class: "unknown",
			Text: "this device was signed out, and " + unconfirmed,
			Hint: "run parley login NAME to sign in and see your unconfirmed messages"}
	case errors.As(err, &unknown) && unknown.Code == "E_BAD_PASSWORD":
		// This happens if a busy server took so long that the client retried.
		return &Error{Exit: exit.Unknown, Class: "unknown",
			Text: "the password was rejected, but an earlier attempt timed out, so " + unconfirmed,
			Hint: "run parley outbox retry to enter the password again and find out"}
	case errors.As(err, &unknown) && unknown.Cause != nil:
		return &Error{Exit: exit.Unknown, Class: "unknown", Text: unconfirmed + ": " + Reason(unknown.Cause), Hint: RetryHint}
	case errors.As(err, &unknown):
		return &Error{Exit: exit.Unknown, Class: "unknown", Text: unconfirmed, Hint: RetryHint}
	case errors.As(err, &none):
		return Refusal(session.NotApplied, none.Code, Details{retryAfterMs: none.AfterMs, Why: none.Cause})
	case errors.As(err, &gap):
		return &Error{Exit: exit.Bug, Text: gap.Error(), Hint: "this is a bug in parley; nothing was acknowledged"}
	case errors.As(err, &ended) && ended.Why == replica.OtherHistory:
		return &Error{Exit: exit.Refused, Class: "rejected", Text: ended.Error(), Hint: otherHistoryHint}
	case errors.As(err, &ended):
		return &Error{Exit: exit.Refused, Class: "rejected", Text: ended.Error(), Hint: "run parley login NAME to sign in again"}
	case errors.Is(err, context.DeadlineExceeded):
		return &Error{Exit: exit.NotApplied, Class: "not applied", Text: "timed out waiting for the servers",
			Hint: "run parley status to check the servers"}
	case errors.Is(err, context.Canceled):
		return &Error{Exit: exit.Interrupted, Text: "interrupted", Quiet: true}
	}
	return &Error{Exit: exit.No, Text: err.Error()}
}

// Report prints err and its hint to stderr, and returns the exit code.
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

// Local marks p as detected locally, before any request was sent.
func (p *Error) Local() *Error {
	p.Class = ""
	return p
}

const unconfirmed = "the command may or may not have taken effect"

// RetryHint is the hint for a command that is in the outbox and may or may not have taken effect.
const RetryHint = "run parley outbox retry instead of repeating the command, which could apply it twice"
