package sim

import (
	"io"
	"slices"

	"parley/sim/internal/check"
	"parley/sim/internal/report"
)

// NewCase runs a plan and records the run for reporting.
func NewCase(p Plan) Case { return Options{}.Case(p) }

// Case is like NewCase, but runs the plan with the options in o.
func (o Options) Case(p Plan) Case {
	o.Tape = &Tape{}
	return Case{Tape: o.Tape, Result: RunWith(p, o)}
}

// maxEventsAfterFailure limits how long AskPorcupine continues a run past its failure. A buggy run may never finish.
const maxEventsAfterFailure = 500_000

// AskPorcupine adds the client-visible effects of a bug to a failed case, for Card and WriteReport to show. Checkers
// usually stop a run before any client is affected, so AskPorcupine reruns the plan under o with Porcupine as the only
// checker. It does nothing if the case passed.
func (o Options) AskPorcupine(c *Case) {
	f := c.Result.Failure
	switch {
	case f == nil || c.Result.History == nil || c.Result.Plan.Load != nil:
	case slices.Contains([]string{check.AuditChecker, check.Porcupine, "invariant", "crash", "budget"}, f.Checker):
		// A rerun would stop at the same point.
		report.AttachUncheckedRun(c, c)
	default:
		o.Without = checkersExcept(check.Porcupine)
		o.Checks = nil
		o.Events = f.Event + maxEventsAfterFailure
		o.Tape = &Tape{}
		report.AttachUncheckedRun(c, &Case{Tape: o.Tape, Result: RunWith(c.Result.Plan, o)})
	}
}

// PassReport describes a successful run for a human reader, in one screen. Its wording may change between releases. The
// timeline argument should say how to view the run: a command, or a file from WriteReport.
func PassReport(r *Result, timeline string) string { return report.PassReport(r, timeline) }

// LeftOut lists the parts of a successful run's plan that had no effect, such as a fault scheduled after the fault
// phase. PassReport includes these lines.
func LeftOut(r *Result) []string { return report.SkippedParts(r) }

// Card returns a failure report of at most 45 lines. If the Raft log is short, the report also lists its entries.
func Card(c *Case) string { return report.Card(c) }

// WriteLog writes every event of the run, with one line per event and one column per node.
func WriteLog(w io.Writer, c *Case) error { return report.WriteLog(w, c) }

// WriteReport writes a self-contained HTML page that shows a run, whether or not it failed.
func WriteReport(w io.Writer, c *Case) error { return report.WriteReport(w, c) }
