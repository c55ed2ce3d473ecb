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

// checkVerdict is the result of the invariant checkers, Porcupine or the audits.
type checkVerdict struct {
	Checker string `json:"by"`
	Result  string `json:"word"` // Pass, Fail, Unknown or Skipped
	Reason  string `json:"why"`
}

const notRun = "this check did not run"

func verdicts(r *result.Result) []checkVerdict {
	o := porcupineVerdict(r)
	return []checkVerdict{invariantsVerdict(r), {"Porcupine", o.Word, o.Why}, auditsVerdict(r)}
}

// verdicts returns the verdicts for a case. It runs Porcupine even if another checker has failed first.
func (c *Case) verdicts() []checkVerdict {
	all := verdicts(&c.Result)
	if shown := &all[1]; c.Result.Failure != nil {
		o := Porcupine(c)
		shown.Result = o.Word
		shown.Reason = describe.OneLine(o.Why)
		if c.uncheckedRun() != c {
			shown.Reason = "with the checkers off, " + shown.Reason
		}
		shown.Reason += textIf(o.Word == "Pass", c.describePassScope())
	}
	return all
}

func failedBy(r *result.Result, checker string) bool {
	return r.Failure != nil && r.Failure.Checker == checker
}

func failedInHistory(r *result.Result) bool {
	return failedBy(r, check.Porcupine) || failedBy(r, check.AuditChecker)
}

func invariantsVerdict(r *result.Result) checkVerdict {
	const by = "invariants"
	if r.Failure != nil && !failedInHistory(r) {
		return checkVerdict{by, "Fail", fmt.Sprintf("the checker %q found a violation", r.Failure.Checker)}
	}
	if r.Stats.Marks[coverage.RollbackUndetectable] > 0 {
		return checkVerdict{by, "Unknown", "the run ended early, at a disk rollback that no reachable server could detect"}
	}
	return checkVerdict{by, "Pass", "no violation in " + describe.Count(int(r.Stats.Events), "event")}
}

func auditsVerdict(r *result.Result) checkVerdict {
	const by = "audits"
	for _, f := range r.Report.Findings {
		isAudit := !slices.Contains([]string{lin.RuleSearch, lin.RuleBudget, lin.RuleUnrecorded, lin.RuleVacuous}, f.Rule)
		if isAudit && f.Verdict == lin.Illegal {
			return checkVerdict{by, "Fail", fmt.Sprintf("the %s audit found a violation", f.Rule)}
		} else if isAudit {
			return checkVerdict{by, "Unknown", fmt.Sprintf("no violation, but the %s audit could not decide", f.Rule)}
		}
	}
	switch {
	case failedBy(r, check.AuditChecker):
		return checkVerdict{by, "Fail", fmt.Sprintf("the %s audit found a violation", r.Failure.Rule)}
	case r.Stats.Checks.Of(check.AuditChecker) == 0:
		return checkVerdict{by, "Skipped", notRun}
	}
	return checkVerdict{by, "Pass",
		"no gap, duplicate or leak in " + describe.Count(r.Report.Stats.Pushes, "pushed event")}
}

func porcupineVerdict(r *result.Result) PorcupineVerdict {
	switch {
	case failedBy(r, check.Porcupine):
		return PorcupineVerdict{"Fail", "no order of the operations explains their responses"}
	case r.Stats.Checks.Of(check.Porcupine) == 0:
		return PorcupineVerdict{"Skipped", notRun}
	}
	return verdictWithoutViolation(r.Stats.Porcupine)
}

// verdictWithoutViolation returns Porcupine's verdict for a history in which it has found no violation.
func verdictWithoutViolation(c lin.Counts) PorcupineVerdict {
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
