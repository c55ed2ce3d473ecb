package cli

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"parley/cmd/internal/exitcode"
	"parley/internal/sys/bounded"
)

// These are parleyd's exit codes, which parleyd help exit-codes documents.
const (
	ExitOK       = exitcode.OK
	ExitNo       = exitcode.Failure
	ExitNoQuorum = exitcode.NoQuorum
	ExitUsage    = exitcode.Usage
	ExitNoServer = exitcode.NoServer
	ExitDisk     = exitcode.Disk
	ExitTryAgain = exitcode.TryAgain
	ExitConfig   = exitcode.Config
)

// Error is an error with an exit code and an optional hint on how to fix it.
type Error struct {
	Code int
	Err  error
	Hint string
}

// Error returns the text of Err, without the hint.
func (e *Error) Error() string { return e.Err.Error() }

// Unwrap returns Err.
func (e *Error) Unwrap() error { return e.Err }

// Fail returns an error with an exit code and a hint, which may be empty.
func Fail(code int, err error, hint string) error { return &Error{code, err, hint} }

// Usage formats an error with ExitUsage.
func Usage(format string, args ...any) error {
	return &Error{Code: ExitUsage, Err: fmt.Errorf(format, args...)}
}

// Misconfigured returns an error with the exit code ExitConfig.
func Misconfigured(err error, hint string) error { return &Error{ExitConfig, err, hint} }

// BadArguments returns a usage error that shows how to call cmd.
func BadArguments(cmd *cobra.Command) error {
	return Usage("missing or invalid arguments\nusage: %s %s", cmd.Parent().CommandPath(), cmd.Use)
}

// Report prints err and its hint to w, and returns the exit code.
func Report(err error, w io.Writer) int {
	if err == nil {
		return ExitOK
	}
	exit := classify(err)
	if text := exit.Error(); text != "" {
		fmt.Fprintf(w, "parleyd: %s\n", bounded.Message(text))
	}
	if exit.Hint != "" {
		fmt.Fprintf(w, "hint: %s\n", bounded.Message(exit.Hint))
	}
	return exit.Code
}

// classify returns err with its exit code and hint.
func classify(err error) *Error {
	err = explainPermission(err)
	if exit, ok := errors.AsType[*Error](err); ok {
		return &Error{exit.Code, err, exit.Hint}
	}
	if strings.HasPrefix(err.Error(), "unknown command") { // cobra has no type for this error
		return &Error{ExitUsage, err, "run parleyd help to list the commands"}
	}
	return &Error{ExitNo, err, ""}
}

// Problems is an error that lists several messages.
type Problems []string

// Error joins the messages.
func (p Problems) Error() string { return strings.Join(p, "; ") }
