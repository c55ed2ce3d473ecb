// Package report presents a simulation run as a summary or failure report in the terminal, as a log of all events, or
// as an HTML page with a timeline.
package report

import (
	"parley/sim/internal/result"
	"parley/sim/internal/shrink"
	"parley/sim/internal/tape"
)

// Case is a failure, ready to be told: to a terminal as a Card, line by line as a log, as a page.
type Case struct {
	Result result.Result  // of the run that is told
	Tape   *tape.Tape     // of that run
	Was    *shrink.Shrunk // how it was made small; nil: it is as it was found
	Repro  string         // the command that repeats it
	Report string         // where the page is; empty: nowhere
	Log    string         // where the log is; empty: nowhere
	Build  string         // commit and Go version; empty: not known

	// KeepIDs makes the card say c0 for the first client and u0 for its account, as plans and histories do. Otherwise
	// both are ada.
	KeepIDs bool

	unchecked *Case // the same run with the checkers off, or the case itself; nil until SetUnchecked sets it
}

// withNames makes a text about the run fit for people.
func (c *Case) withNames(text string) string { return c.withNamesOf(c, text) }

// withNamesOf is withNames for a text about another run of the plan, which may have more devices and accounts.
func (c *Case) withNamesOf(run *Case, text string) string {
	if c.KeepIDs {
		return run.Tape.WithClientNames(text)
	}
	return tape.Named(run.Tape, text)
}
