package report

import (
	"fmt"
	"slices"
	"time"

	"parley/sim/internal/describe"
	"parley/sim/internal/result"
	"parley/sim/plan"
)

// maxListedLeftOut is how many faults, and how many timed operations, LeftOut lists individually. A generated plan
// deliberately has more that don't happen.
const maxListedLeftOut = 3

// LeftOut describes the parts of a passed run's plan that were not carried out: faults that never occurred or were cut
// short, and timed operations that did not happen.
func LeftOut(r *result.Result) (lines []string) {
	never := 0
	short := 0
	for _, f := range r.Plan.Faults {
		text, struck := faultLeftOut(r, f)
		switch {
		case text == "":
			continue
		case struck:
			short++
		default:
			never++
		}
		lines = append(lines, text)
	}
	if len(lines) > maxListedLeftOut {
		lines = slices.DeleteFunc([]string{
			textIf(never > 0, describe.Count(never, "planned fault")+" never struck"),
			textIf(short > 0, fmt.Sprintf("the end of the chaos at %v cut %s short",
				r.Plan.Chaos, describe.Count(short, "fault"))),
		}, func(line string) bool { return line == "" })
	}
	skipped := timedOpsLeftOut(r)
	if len(skipped) > maxListedLeftOut {
		skipped = []string{describe.Count(len(skipped), "timed operation") + " did not happen"}
	}
	return append(lines, skipped...)
}

// faultLeftOut explains why a fault did not run as planned, or returns "" if it did. struck reports whether the fault
// occurred at all.
func faultLeftOut(r *result.Result, f plan.Fault) (text string, struck bool) {
	chaos := r.Plan.Chaos
	name := fmt.Sprintf("fault %d (%s at %v)", f.ID, f.Kind, f.At)
	i := slices.IndexFunc(r.Pinned.Faults, func(g plan.Fault) bool { return g.ID == f.ID })
	switch family, _ := ExplainFault(f.Kind, ""); {
	case i >= 0 && (r.Plan.Load != nil || family == scenarios || r.Pinned.Faults[i].At+f.For <= chaos):
		return "", true
	case i >= 0:
		lasted := time.Duration(chaos - r.Pinned.Faults[i].At).Round(time.Millisecond)
		return fmt.Sprintf("%s lasted %v instead of %v, because the chaos ends at %v", name, lasted, f.For, chaos), true
	case f.At >= chaos:
		return fmt.Sprintf("%s never struck, because the chaos ends at %v", name, chaos), false
	case f.When != "":
		return fmt.Sprintf("%s never struck: it waited for %q in vain", name, f.When), false
	}
	return name + " never struck, because it found nobody to hit", false
}

func timedOpsLeftOut(r *result.Result) (lines []string) {
	for _, op := range r.Plan.Ops {
		why := result.WhySkipped(r, op)
		if op.At > r.Plan.Chaos {
			why = fmt.Sprint("the chaos ends at ", r.Plan.Chaos)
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
