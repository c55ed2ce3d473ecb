// Package report presents a simulation run as a summary or failure report in the terminal, as a log of all events, or
// as an HTML page with a timeline.
package report

import (
	"parley/sim/internal/result"
	"parley/sim/internal/shrink"
	"parley/sim/internal/tape"
)

// Case is a simulation run, usually a failed one, that is ready to be presented as a failure report (Card), as a log or
// as an HTML page.
type Case struct {
	Result result.Result  // the result of the run
	Tape   *tape.Tape     // the recording of the run
	Was    *shrink.Shrunk // how the plan was shrunk; nil if it was not
	Repro  string         // the command that reproduces the run
	Report string         // path of the HTML report; empty if there is none
	Log    string         // path of the log; empty if there is none
	Build  string         // commit and Go version; empty if unknown

	// withoutCheckers is the same run with the checkers disabled, or the case itself. It is nil until
	// AttachUncheckedRun is called.
	withoutCheckers *Case
}

// withNames replaces the IDs in a text about the run with readable names.
func (c *Case) withNames(text string) string { return tape.WithDisplayNames(c.Tape, text) }
