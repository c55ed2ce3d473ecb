package world

import (
	"slices"
	"strings"

	"parley/core/replica"
	"parley/core/session"
	lin "parley/linearizability"
	"parley/sim/internal/check"
)

// recordOperators adds the commands that no client waits for to the history, at the moment at which they commit.
func (w *World) recordOperators() {
	r := &w.history
	for _, c := range w.Checks.TakeOperatorCommands() {
		if !r.closed {
			r.procs++
			reply := &replica.Reply{Class: session.Applied, Pos: replica.Pos{Index: c.At}, Result: c.Result}
			r.answer(r.begin(r.procs, c.Call), reply)
		}
	}
}

// checkHistory checks a history with Porcupine and the audits, unless they are disabled, and fails the run if it is
// illegal. An unknown verdict is only counted.
//
// A replica that halts or panics shows that something is wrong, but often not the cause. A violation in the history
// therefore replaces such a failure. Any other earlier failure skips the check.
func (w *World) checkHistory(h *lin.History) lin.Report {
	halt := w.failure
	checkers := slices.DeleteFunc([]string{check.Porcupine, check.AuditChecker}, func(name string) bool {
		return slices.Contains(w.without, name)
	})
	if len(checkers) == 0 || (halt != nil && halt.Checker != "halt" && halt.Checker != "invariant") {
		return lin.Report{}
	}
	for _, name := range checkers {
		w.Checks.Looked(name)
	}
	report := lin.Check(h, lin.Options{Budget: check.PorcupineBudget, AssumeComplete: true,
		NoAudits: !slices.Contains(checkers, check.AuditChecker)})
	for _, f := range report.Findings {
		checker := check.AuditChecker
		if f.Rule == lin.RuleSearch {
			checker = check.Porcupine
		}
		if f.Verdict != lin.Illegal || !slices.Contains(checkers, checker) {
			continue
		}
		// Split the message, because failure reports truncate long lines.
		text := strings.NewReplacer(": ", "\n", ", but ", "\nbut ", ", although ", "\nalthough ", "; ", "\n").Replace(f.Text)
		if halt != nil {
			halt.Text = text + "\n" + halt.Checker + ": " + halt.Text
			halt.Checker = checker
		} else {
			w.fail(checker, "%s", text)
		}
		w.failure.Rule = f.Rule
		break
	}
	return report
}
