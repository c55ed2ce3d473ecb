package sim

import (
	"io"

	"parley/sim/internal/report"
)

// NewCase runs a plan, once more, with a tape.
func NewCase(p Plan) Case { return Options{}.Case(p) }

// Case is NewCase under the other conditions of o.
func (o Options) Case(p Plan) Case {
	o.Tape = &Tape{}
	return Case{Tape: o.Tape, Result: RunWith(p, o)}
}

// Card tells a failure in at most forty lines. If the world's log is short, it also lists all its entries.
func Card(c *Case) string { return report.Card(c) }

// WriteLog writes all that happened, one event a line and one column a node.
func WriteLog(w io.Writer, c *Case) error { return report.WriteLog(w, c) }

// WriteReport writes a page that shows a run, failed or not, and needs nothing else: no network, no other file.
func WriteReport(w io.Writer, c *Case) error { return report.WriteReport(w, c) }
