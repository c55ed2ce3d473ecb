package report

import (
	"fmt"

	lin "parley/linearizability"
	"parley/linearizability/crosscheck"
	"parley/sim/internal/check"
	"parley/sim/internal/coverage"
	"parley/sim/internal/describe"
	"parley/sim/internal/result"
)

// verdict is the result of the invariant checkers, Parley's linearizability checker or Porcupine.
type verdict struct {
	By   string `json:"by"`
	Word string `json:"word"` // Pass, Fail, Unknown or Skipped
	Why  string `json:"why"`
}

const notRun = "this check did not run"

func verdicts(r *result.Result) []verdict {
	o := porcupineVerdict(r)
	return []verdict{invariantsVerdict(r), linearizabilityVerdict(r), {"Porcupine", o.Word, o.Why}}
}

// verdicts returns the verdicts for a case. It runs Porcupine even if another checker has failed first.
func (c *Case) verdicts() []verdict {
	all := verdicts(&c.Result)
	if last := &all[len(all)-1]; c.Result.Failure != nil {
		o := Porcupine(c)
		last.Word = o.Word
		last.Why = describe.OneLine(o.Why)
		if c.seenByClients() != c {
			last.Why = "with the checkers off, " + last.Why
		}
		last.Why += textIf(o.Word == "Pass", c.passScope())
	}
	return all
}

func failedBy(r *result.Result, checker string) bool {
	return r.Failure != nil && r.Failure.Checker == checker
}

func invariantsVerdict(r *result.Result) verdict {
	const by = "invariants"
	if r.Failure != nil && !failedBy(r, "history") && !failedBy(r, check.Porcupine) {
		return verdict{by, "Fail", fmt.Sprintf("the checker %q found a violation", r.Failure.Checker)}
	}
	if r.Stats.Marks[coverage.RollbackUndetectable] > 0 {
		return verdict{by, "Unknown", "the run ended early, at a disk rollback that no reachable server could detect"}
	}
	return verdict{by, "Pass", "no violation in " + describe.Count(int(r.Stats.Events), "event")}
}

func linearizabilityVerdict(r *result.Result) verdict {
	const by = "linearizable"
	s := &r.Report.Stats
	switch {
	case failedBy(r, "history"), r.Report.Verdict > lin.Unknown:
		return verdict{by, "Fail", "Parley's checker rejects the responses that the clients received"}
	case s.Events == 0 && failedBy(r, check.Porcupine) && r.Stats.EpilogueCalls > 0:
		// The final phase produces no Report.
		return verdict{by, "Unknown", "no violation, but only a part of the final phase may have been checked"}
	case s.Events == 0:
		return verdict{by, "Skipped", notRun}
	case result.IsInconclusive(&r.Report):
		return verdict{by, "Unknown", result.InconclusiveText}
	case r.Report.Verdict == lin.Unknown && s.Outside > 0:
		return verdict{by, "Unknown", fmt.Sprintf("no violation, but Parley's checker doesn't model %d of %s",
			s.Outside, describe.Count(s.Operations, "response"))}
	case r.Report.Verdict == lin.Unknown:
		return verdict{by, "Unknown", "no violation, but too few operations completed"}
	}
	return verdict{by, "Pass",
		"Parley's checker found a valid order for all " + describe.Count(s.Operations, "client operation")}
}

func porcupineVerdict(r *result.Result) PorcupineVerdict {
	switch {
	case failedBy(r, check.Porcupine):
		return PorcupineVerdict{"Fail", "no order of the operations explains their responses"}
	case r.Stats.Checks.Of(check.Porcupine) == 0:
		return PorcupineVerdict{"Skipped", notRun}
	}
	return opinionOf(r.Stats.Porcupine)
}

// opinionOf returns Porcupine's verdict for a history in which it has found no violation.
func opinionOf(c crosscheck.Counts) PorcupineVerdict {
	switch {
	case c.Unknown > 0:
		return PorcupineVerdict{"Unknown", fmt.Sprintf("%d operations are linearizable, and the search gave up on %d",
			c.Checked, c.Unknown)}
	case c.Checked == 0:
		return PorcupineVerdict{"Unknown", "no operation on names or messages completed"}
	}
	return PorcupineVerdict{"Pass",
		"this independent checker found " + describe.Count(c.Checked, "operation") + " linearizable"}
}
