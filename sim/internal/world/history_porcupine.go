package world

import (
	"slices"
	"strings"

	lin "parley/linearizability"
	"parley/linearizability/crosscheck"
	"parley/sim/internal/check"
)

// askPorcupine checks a history with Porcupine, unless the run has already failed. Undecided results are counted, but
// don't fail the run.
func (w *World) askPorcupine(h *lin.History) crosscheck.Counts {
	if w.failure != nil || slices.Contains(w.without, check.Porcupine) {
		return crosscheck.Counts{}
	}
	w.Checks.Looked(check.Porcupine)
	report := crosscheck.Check(h, crosscheck.Options{Budget: check.PorcupineBudget, AssumeComplete: true})
	if i := slices.IndexFunc(report.Findings, func(f lin.Finding) bool { return f.Verdict == lin.Illegal }); i >= 0 {
		f := report.Findings[i]
		// Split the message, because failure reports truncate long lines.
		w.fail(check.Porcupine, "%s %s", f.Rule, strings.NewReplacer(": ", "\n", ", but ", "\nbut ").Replace(f.Text))
		w.failure.Rule = f.Rule
	}
	if h == &w.history.h {
		report.Counts.Sends += w.history.cut.sends // sends after the cut are undecided too
	}
	return report.Counts
}
