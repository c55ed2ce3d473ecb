package report

import (
	"fmt"
	"slices"
	"sort"
	"strings"
	"time"

	"parley/internal/testing/simnames"
	lin "parley/linearizability"
	"parley/sim/internal/check"
	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// PorcupineVerdict is Porcupine's verdict on a run.
type PorcupineVerdict struct {
	Word string // Pass, Fail, Unknown or Skipped
	Why  string
}

// AttachUncheckedRun attaches to a failed case the same run with the checkers disabled, in which Porcupine can see the
// bug's consequences. It is not a method, because package sim exports the methods of Case.
func AttachUncheckedRun(c, unchecked *Case) { c.withoutCheckers = unchecked }

// uncheckedRun returns the run without checkers, or the case itself if that run got no further, for example because a
// replica crashes in both.
func (c *Case) uncheckedRun() *Case {
	u := c.withoutCheckers
	if u == nil || u.Result.History == nil || (u.endedEarly() && u.Result.Stats.Events <= c.Result.Stats.Events) {
		return c
	}
	return u
}

// endedEarly reports whether a run stopped before its end, where its history is checked.
func (c *Case) endedEarly() bool {
	r := &c.Result
	return r.Stopped != "" || (r.Failure != nil && !failedInHistory(r))
}

// describePassScope returns a phrase that limits Porcupine's Pass to the part of the run that it has seen, or "" if it
// has seen the whole run.
func (c *Case) describePassScope() string {
	seen := c.uncheckedRun()
	return textIf(seen.endedEarly(), fmt.Sprintf(", until the run stopped at event %d", seen.Result.Stats.Events))
}

// porcupineReport runs Porcupine on the recorded history of a case. It returns false if there is no history to check.
func (c *Case) porcupineReport() (lin.Report, bool) {
	if c.Result.History == nil || c.Result.Plan.Load != nil {
		return lin.Report{}, false
	}
	return lin.Check(c.withFaultTimes(),
		lin.Options{Budget: check.PorcupineBudget, AssumeComplete: true, NoAudits: true, Rename: simnames.Replace}), true
}

// Porcupine returns Porcupine's verdict on any case, including one that a checker has stopped.
func Porcupine(c *Case) PorcupineVerdict {
	seen := c.uncheckedRun()
	report, ok := seen.porcupineReport()
	if !ok {
		return PorcupineVerdict{"Skipped", notRun}
	}
	if report.Verdict == lin.Illegal {
		return PorcupineVerdict{"Fail", tape.WithDisplayNames(seen.Tape, report.Findings[0].Text)}
	}
	return verdictWithoutViolation(report.Counts)
}

// explainedHeadline is like rawHeadline, but replaces Porcupine's finding with its explanation.
func (c *Case) explainedHeadline() (head string, rest []string) {
	if failedBy(&c.Result, check.Porcupine) {
		if o := Porcupine(c); o.Word == "Fail" {
			object, why, _ := strings.Cut(o.Why, ": ")
			return object + " is not linearizable", strings.Split(why, "; ")
		}
	}
	return c.rawHeadline()
}

// porcupinePage returns Porcupine's HTML visualisation of the history.
func (c *Case) porcupinePage() (string, error) {
	report, ok := c.uncheckedRun().porcupineReport()
	if !ok || report.Counts.Checked == 0 {
		return "", nil
	}
	var page strings.Builder
	err := report.HTML(&page)
	return page.String(), err
}

// withFaultTimes returns a copy of the history in which each fault has its end time, which the recorder doesn't know
// when it writes the fault. Scenarios break nothing, so they become phase markers.
func (c *Case) withFaultTimes() *lin.History {
	t := c.Tape
	h := *c.Result.History
	if t == nil {
		return &h
	}
	h.Events = slices.Clone(h.Events)
	for i := range h.Events {
		e := &h.Events[i]
		if e.E != lin.Fault {
			continue
		}
		step := max(0, t.StepOfLine(i+2)) // lines are numbered from 1, and the first is the header
		facts := t.FactsOf(step)
		k := slices.IndexFunc(facts, func(f tape.Fact) bool { return f.Kind == tape.FactFault && f.Text == e.Kind })
		if family, _ := ExplainFault(plan.FaultKind(e.Kind), ""); family == scenarios {
			*e = lin.Event{E: lin.Phase, T: e.T, Name: e.Kind}
		} else if k >= 0 {
			e.Until = max(e.T, c.historyTimestampAt(c.faultEndTime(t.Steps[step].At, time.Duration(facts[k].M)))) + 1
		}
	}
	return &h
}

// faultEndTime returns the end of a fault that starts at the time at and has the given length. A fault ends no later
// than the chaos phase.
func (c *Case) faultEndTime(at, length time.Duration) time.Duration {
	p := &c.Result.Plan
	// In a load run, faults continue after the end of the chaos phase.
	if chaos := time.Duration(p.Chaos); p.Load == nil && at <= chaos {
		return min(at+length, chaos)
	}
	return at + length
}

// historyTimestampAt returns the timestamp of the last event that the history contained at a simulated time.
func (c *Case) historyTimestampAt(at time.Duration) uint64 {
	steps := c.Tape.Steps
	events := c.Result.History.Events
	if next := sort.Search(len(steps), func(i int) bool { return steps[i].At > at }); next < len(steps) {
		events = events[:min(len(events), steps[next].Lines)]
	}
	for _, e := range slices.Backward(events) {
		if e.T != 0 { // events about the log have no timestamp
			return e.T
		}
	}
	return 0
}

// startsWithClientImpact reports whether a failure report starts with the bug's effect on clients. A checker often
// fires long before that, on an unrelated entry.
func (c *Case) startsWithClientImpact() bool {
	return c.withoutCheckers != nil && Porcupine(c).Word == "Fail"
}

// writeClientImpact writes the lines of a failure report that describe the bug's effect on clients.
func (c *Case) writeClientImpact(line func(label, format string, args ...any)) {
	if c.withoutCheckers == nil {
		return
	}
	if losses := DescribeLostMessages(c); len(losses) > 0 {
		line("impact", "%s", losses[0])
	}
	if failedBy(&c.Result, check.Porcupine) {
		return
	}
	intro := "Porcupine"
	if c.uncheckedRun() != c {
		intro = "in a rerun that continues past this failure, Porcupine"
	}
	switch o := Porcupine(c); o.Word {
	case "Fail":
		object, rest, _ := strings.Cut(o.Why, ": ")
		line("clients", "%s finds that %s is not linearizable:", intro, object)
		for part := range strings.SplitSeq(rest, "; ") {
			line("clients", "%s", part)
		}
	case "Pass":
		line("clients", "%s finds the clients' history linearizable%s", intro, c.describePassScope())
	case "Unknown":
		line("clients", "%s cannot decide: %s", intro, o.Why)
	}
}
