package sim

import (
	"io"
	"slices"

	"parley/sim/internal/check"
	"parley/sim/internal/report"
)

// NewCase runs a plan, once more, with a tape.
func NewCase(p Plan) Case { return Options{}.Case(p) }

// Case is NewCase under the other conditions of o.
func (o Options) Case(p Plan) Case {
	o.Tape = &Tape{}
	return Case{Tape: o.Tape, Result: RunWith(p, o)}
}

// afterFailure is for how many events AskPorcupine lets a world go on. With a bug in it, it may never come to rest.
const afterFailure = 500_000

// AskPorcupine adds to a failed case what clients see of its bug, for Card and WriteReport to tell. A checker stops a
// world at the first wrong step, mostly before any client has noticed. So AskPorcupine runs the plan once more under o,
// with Porcupine as its only checker. It does nothing for a case that has passed.
func (o Options) AskPorcupine(c *Case) {
	f := c.Result.Failure
	switch {
	case f == nil || c.Result.History == nil || c.Result.Plan.Load != nil:
	case slices.Contains([]string{"history", check.Porcupine, "invariant", "budget"}, f.Checker):
		// it would get no further
		report.SetUnchecked(c, c)
	default:
		o.Without = checkersExcept(check.Porcupine)
		o.Checks = nil
		o.Events = f.Event + afterFailure
		o.Tape = &Tape{}
		report.SetUnchecked(c, &Case{Tape: o.Tape, Result: o.newWorld(c.Result.Plan).Try()})
	}
}

// Summary tells a run that has passed in a few lines for people, and ends with what became of its messages.
// Its line "picture" has the given text, which should say how to see the run: a command, or the file of WriteReport.
func Summary(r *Result, picture string) string { return report.Summary(r, picture) }

// LeftOut says what the plan of a run that has passed asks for in vain, such as a fault after the end of the chaos.
// Summary includes these lines.
func LeftOut(r *Result) []string { return report.LeftOut(r) }

// Card tells a failure in at most forty lines. If the world's log is short, it also lists all its entries.
func Card(c *Case) string { return report.Card(c) }

// WriteLog writes all that happened, one event a line and one column a node.
func WriteLog(w io.Writer, c *Case) error { return report.WriteLog(w, c) }

// WriteReport writes a page that shows a run, failed or not, and needs nothing else: no network, no other file.
func WriteReport(w io.Writer, c *Case) error { return report.WriteReport(w, c) }
