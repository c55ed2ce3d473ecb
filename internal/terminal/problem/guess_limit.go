package problem

import (
	"errors"

	"parley/core/replica"
	"parley/internal/terminal/exit"
	"parley/realnet/client"
)

// GuessLimitError means that the limit on wrong passwords blocked the retry of an unconfirmed command. The command
// stays unconfirmed, but the user needs to know about the limit, because no attempt can succeed until it has passed.
type GuessLimitError struct {
	Limit *Error // the rejection of the retry, with the time to wait
	cause error
}

func (e *GuessLimitError) Error() string { return e.Limit.Text }

// Unwrap returns the error to report, and the client's error.
func (e *GuessLimitError) Unwrap() []error {
	return []error{&Error{Exit: exit.Unknown, Class: "unknown", Code: e.Limit.Code,
		Text: e.Limit.Text + ". An earlier attempt timed out, so " + unconfirmed,
		Hint: "run parley outbox retry to find out; " + e.Limit.Hint}, e.cause}
}

func isGuessLimit(err error) bool {
	unknown, ok := errors.AsType[*client.UnknownError](err)
	return ok && unknown.Code == string(replica.Guesses)
}
