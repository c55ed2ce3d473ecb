package report

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/sim/internal/describe"
	"parley/sim/internal/result"
	"parley/sim/plan"
)

// maxListedSkips is how many faults, and how many timed operations, a report lists individually as skipped. A generated
// plan deliberately has more that don't happen.
const maxListedSkips = 3

// faultOutcome says whether a planned fault was injected.
type faultOutcome int

const (
	faultCompleted    faultOutcome = iota
	faultCutShort                  // the fault phase ended while the fault was active
	faultTooLate                   // it was planned for after the fault phase
	faultNotTriggered              // the event that it waited for never occurred
	faultNoTarget                  // no server or client matched its target
)

func (o faultOutcome) occurred() bool { return o <= faultCutShort }

// outcomeOf returns what became of a planned fault, and how long it lasted if it was cut short.
func outcomeOf(r *result.Result, f plan.Fault) (faultOutcome, time.Duration) {
	end := r.Plan.Chaos
	i := slices.IndexFunc(r.Pinned.Faults, func(g plan.Fault) bool { return g.ID == f.ID })
	switch {
	case i >= 0 && (r.Plan.Load != nil || isScenario(f.Kind) || r.Pinned.Faults[i].At+f.For <= end):
		return faultCompleted, 0
	case i >= 0:
		return faultCutShort, time.Duration(end - r.Pinned.Faults[i].At).Round(time.Millisecond)
	case f.At >= end:
		return faultTooLate, 0
	case f.When != "":
		return faultNotTriggered, 0
	}
	return faultNoTarget, 0
}

// whySkipped names a fault that did not run as planned and gives the reason. It returns "" for other faults.
func whySkipped(r *result.Result, f plan.Fault) string {
	name := fmt.Sprintf("%q at %v", f.Kind, f.At)
	switch outcome, lasted := outcomeOf(r, f); outcome {
	case faultCutShort:
		return fmt.Sprintf("the rest of %s (it lasted %v of %v, until faults ended)", name, lasted, f.For)
	case faultTooLate:
		return fmt.Sprintf("%s (faults end at %v)", name, r.Plan.Chaos)
	case faultNotTriggered:
		return name + " (its trigger never occurred)"
	case faultNoTarget:
		return name + " (no server or client matched its target)"
	}
	return ""
}

// SkippedParts describes the faults and timed operations of a passing run's plan that were not carried out.
func SkippedParts(r *result.Result) (lines []string) {
	if len(r.Plan.Faults) <= maxListedSkips || r.Plan.Seed == 0 {
		for _, f := range r.Plan.Faults {
			if text := whySkipped(r, f); text != "" {
				lines = append(lines, text)
			}
		}
	}
	if len(lines) == 0 || len(lines) > maxListedSkips {
		lines = countSkippedFaults(r)
	}
	ops := skippedOps(r)
	if len(ops) > maxListedSkips {
		ops = []string{describe.Count(len(ops), "timed operation")}
	}
	return append(lines, ops...)
}

// countSkippedFaults returns a line that counts the faults which never occurred, or nil if there are none.
func countSkippedFaults(r *result.Result) []string {
	counts := map[faultOutcome]int{}
	for _, f := range r.Plan.Faults {
		outcome, _ := outcomeOf(r, f)
		counts[outcome]++
	}
	total := counts[faultTooLate] + counts[faultNotTriggered] + counts[faultNoTarget]
	if total == 0 {
		return nil
	}
	reasons := slices.DeleteFunc([]string{
		textIf(counts[faultNotTriggered] > 0, "trigger never occurred"),
		textIf(counts[faultNoTarget] > 0, "no matching target"),
		textIf(counts[faultTooLate] > 0, "too late"),
	}, func(reason string) bool { return reason == "" })
	return []string{fmt.Sprintf("%s (%s)", describe.Count(total, "planned fault"), strings.Join(reasons, ", or "))}
}

// skippedOps describes each timed operation that did not happen.
func skippedOps(r *result.Result) (lines []string) {
	for _, op := range r.Plan.Ops {
		why := result.WhySkipped(r, op)
		if op.At > r.Plan.Chaos {
			why = fmt.Sprint("faults end at ", r.Plan.Chaos)
		}
		switch {
		case why == "" || !op.IsTimed():
		case op.Text != "":
			lines = append(lines, fmt.Sprintf("the message %q at %v was not sent, because %s",
				describe.CutTo(op.Text, 40), op.At, why))
		default:
			lines = append(lines, fmt.Sprintf("the read at %v did not happen, because %s", op.At, why))
		}
	}
	return lines
}
