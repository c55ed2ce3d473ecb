package world

import (
	"slices"
	"strings"

	lin "parley/linearizability"
	"parley/linearizability/crosscheck"
	"parley/sim/internal/check"
)

// askPorcupine has Porcupine check the history of a world that has not failed. What it cannot decide is counted, and
// fails no world.
func (w *World) askPorcupine(h *lin.History) crosscheck.Counts {
	if w.failure != nil || slices.Contains(w.without, check.Porcupine) {
		return crosscheck.Counts{}
	}
	w.Checks.Looked(check.Porcupine)
	report := crosscheck.Check(h, crosscheck.Options{Budget: check.PorcupineBudget, Whole: true})
	if i := slices.IndexFunc(report.Findings, func(f lin.Finding) bool { return f.Verdict == lin.Illegal }); i >= 0 {
		f := report.Findings[i]
		// a card cuts long lines
		w.fail(check.Porcupine, "%s %s", f.Rule, strings.NewReplacer(": ", "\n", ", but ", "\nbut ").Replace(f.Text))
		w.failure.Rule = f.Rule
	}
	return report.Counts
}
