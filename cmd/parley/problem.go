package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"parley/core/session"
	"parley/realnet"
)

// problem is an error as people and programs get it: what happened, what helps, and the number.
type problem struct {
	exit  int
	code  string // E_…; empty if the cluster has no word for it
	class string // rejected, not applied, unknown; empty: never left this machine
	text  string
	hint  string
	quiet bool // it has been said already
	line  int  // of standard input, at which send --lines stopped

	where string            // E_LOGGED_IN_ELSEWHERE: the device in use, and since when
	tls   *realnet.TLSError // if that is the cause
}

func (p *problem) Error() string { return p.text }

// hasCode reports whether err is a refusal with one of the codes.
func hasCode(err error, codes ...string) bool {
	return err != nil && slices.Contains(codes, asProblem(err).code)
}

// usage, config and bug are problems of this machine's own.
func usage(format string, args ...any) *problem {
	return &problem{exit: exitUsage, text: fmt.Sprintf(format, args...), hint: "parley help"}
}

func badConfig(hint, format string, args ...any) *problem {
	return &problem{exit: exitConfig, text: fmt.Sprintf(format, args...), hint: hint}
}

// asProblem finds the number and the hint for an error of any layer.
func asProblem(err error) *problem {
	var p *problem
	var unknown *realnet.UnknownError
	var none *realnet.NotAppliedError
	var gap *realnet.GapError
	var ended *realnet.FeedEndedError
	switch {
	case errors.As(err, &p):
		return p
	case errors.As(err, &unknown) && unknown.Code == string(session.Window): // and the outbox does not have it any more
		return refusal(session.Unknown, string(session.SeqReused), details{})
	case errors.As(err, &unknown):
		return &problem{exit: exitUnknown, class: "unknown", text: unknown.Error(),
			hint: "parley outbox retry settles it; running the command again would do it twice"}
	case errors.As(err, &none):
		return refusal(session.NotApplied, none.Code, details{afterMs: none.AfterMs, why: none.Cause})
	case errors.As(err, &gap):
		return &problem{exit: exitBug, text: gap.Error(), hint: "this is a bug in parley; nothing was acknowledged"}
	case errors.As(err, &ended):
		return &problem{exit: exitRefused, class: "rejected", text: ended.Error(), hint: "parley login NAME"}
	case errors.Is(err, context.DeadlineExceeded):
		return &problem{exit: exitNotApplied, class: "not applied", text: "no answer in time", hint: "parley status shows all servers"}
	case errors.Is(err, context.Canceled):
		return &problem{exit: exitInterrupted, text: "interrupted", quiet: true}
	}
	return &problem{exit: exitNo, text: err.Error()}
}

// report says what is wrong to people, and gives the exit code.
func report(stderr io.Writer, err error) int {
	if err == nil {
		return exitOK
	}
	p := asProblem(err)
	if p.quiet {
		return p.exit
	}
	fmt.Fprintf(stderr, "parley: %s\n", safe(p.text))
	if p.hint != "" {
		fmt.Fprintf(stderr, "hint: %s\n", safe(p.hint))
	}
	return p.exit
}

// local says that p was found before anything left this machine.
func (p *problem) local() *problem {
	p.class = ""
	return p
}
