package report

import (
	"fmt"
	"slices"

	lin "parley/linearizability"
	"parley/sim/internal/check"
	"parley/sim/internal/coverage"
	"parley/sim/internal/describe"
	"parley/sim/internal/result"
)

// verdict is the result of the invariant checkers, Porcupine or the audits.
type verdict struct {
	By   string `json:"by"`
	Word string `json:"word"` // Pass, Fail, Unknown or Skipped
	Why  string `json:"why"`
}

const notRun = "this check did not run"

func verdicts(r *result.Result) []verdict {
	o := porcupineVerdict(r)
	return []verdict{invariantsVerdict(r), {"Porcupine", o.Word, o.Why}, auditsVerdict(r)}
}

// verdicts returns the verdicts for a case. It runs Porcupine even if another checker has failed first.
func (c *Case) verdicts() []verdict {
	all := verdicts(&c.Result)
	if shown := &all[1]; c.Result.Failure != nil {
		o := Porcupine(c)
		shown.Word = o.Word
		shown.Why = describe.OneLine(o.Why)
		if c.seenByClients() != c {
			shown.Why = "with the checkers off, " + shown.Why
		}
		shown.Why += textIf(o.Word == "Pass", c.passScope())
	}
	return all
}

func failedBy(r *result.Result, checker string) bool {
	return r.Failure != nil && r.Failure.Checker == checker
}

func failedInHistory(r *result.Result) bool {
	return failedBy(r, check.Porcupine) || failedBy(r, check.Audits)
}

func invariantsVerdict(r *result.Result) verdict {
	const by = "invariants"
	if r.Failure != nil && !failedInHistory(r) {
		return verdict{by, "Fail", fmt.Sprintf("the checker %q found a violation", r.Failure.Checker)}
	}
	if r.Stats.Marks[coverage.RollbackUndetectable] > 0 {
		return verdict{by, "Unknown", "the run ended early, at a disk rollback that no reachable server could detect"}
	}
	return verdict{by, "Pass", "no violation in " + describe.Count(int(r.Stats.Events), "event")}
}

func auditsVerdict(r *result.Result) verdict {
	const by = "audits"
	for _, f := range r.Report.Findings {
		isAudit := !slices.Contains([]string{lin.RuleSearch, lin.RuleBudget, lin.RuleUnrecorded, lin.RuleVacuous}, f.Rule)
		if isAudit && f.Verdict == lin.Illegal {
			return verdict{by, "Fail", fmt.Sprintf("the %s audit found a violation", f.Rule)}
		} else if isAudit {
			return verdict{by, "Unknown", fmt.Sprintf("no violation, but the %s audit could not decide", f.Rule)}
		}
	}
	switch {
	case failedBy(r, check.Audits):
		return verdict{by, "Fail", fmt.Sprintf("the %s audit found a violation", r.Failure.Rule)}
	case r.Stats.Checks.Of(check.Audits) == 0:
		return verdict{by, "Skipped", notRun}
	}
	return verdict{by, "Pass", "no gap, duplicate or leak in " + describe.Count(r.Report.Stats.Pushes, "pushed event")}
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
func opinionOf(c lin.Counts) PorcupineVerdict {
	switch {
	case c.Unknown > 0:
		return PorcupineVerdict{"Unknown", fmt.Sprintf("%d operations are linearizable, and the search gave up on %d",
			c.Checked, c.Unknown)}
	case c.Checked == 0:
		return PorcupineVerdict{"Unknown", "no operation on names or messages completed"}
	}
	return PorcupineVerdict{"Pass",
		describe.Count(c.Checked, "operation") + " found linearizable"}
}
