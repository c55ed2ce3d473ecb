package report

import (
	"fmt"
	"slices"
	"sort"
	"strings"
	"time"

	"parley/internal/simnames"
	lin "parley/linearizability"
	"parley/linearizability/crosscheck"
	"parley/sim/internal/check"
	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// Opinion is what Porcupine says of a run.
type Opinion struct {
	Word string // Pass, Fail, Unknown or Skipped
	Why  string
}

// SetUnchecked gives a failed case the same run with the checkers off, in which Porcupine sees what came of the bug.
// It is no method, because package sim exports those of Case.
func SetUnchecked(c, unchecked *Case) { c.unchecked = unchecked }

// seenByClients returns the run without checkers, or the case itself if that run got no further: a replica may break
// down in both.
func (c *Case) seenByClients() *Case {
	u := c.unchecked
	if u == nil || u.Result.History == nil || (u.isCutShort() && u.Result.Stats.Events <= c.Result.Stats.Events) {
		return c
	}
	return u
}

// isCutShort says that a run has stopped before its end, where the judge and Porcupine are asked.
func (c *Case) isCutShort() bool {
	r := &c.Result
	return r.Stopped != "" || (r.Failure != nil && !failedBy(r, "history") && !failedBy(r, check.Porcupine))
}

// howFar limits Porcupine's Pass to the part of the run that it has seen. It is "" if that is all.
func (c *Case) howFar() string {
	seen := c.seenByClients()
	return only(seen.isCutShort(), fmt.Sprintf(", until the run stopped at event %d", seen.Result.Stats.Events))
}

// crosschecked has Porcupine check the history of a case, as far as it goes. It is false if no client has recorded any.
func (c *Case) crosschecked() (crosscheck.Report, bool) {
	if c.Result.History == nil || c.Result.Plan.Load != nil {
		return crosscheck.Report{}, false
	}
	return crosscheck.Check(c.withFaultTimes(), crosscheck.Options{Budget: check.PorcupineBudget, Whole: true}), true
}

// Porcupine asks Porcupine about any case, also one that a checker has stopped.
func Porcupine(c *Case) Opinion {
	seen := c.seenByClients()
	report, ok := seen.crosschecked()
	if !ok {
		return Opinion{"Skipped", notAsked}
	}
	if i := slices.IndexFunc(report.Findings, func(f lin.Finding) bool { return f.Verdict == lin.Illegal }); i >= 0 {
		if !c.KeepIDs {
			return Opinion{"Fail", c.withNamesOf(seen, report.WithNames(simnames.Replace).Explanation())}
		}
		text := strings.Replace(report.Findings[i].Text, "after 1 operations", "after 1 operation", 1)
		return Opinion{"Fail", c.withNamesOf(seen, text)}
	}
	return opinionOf(report.Counts)
}

// shownFailure is said for display. Unless ids are kept, Porcupine's finding is replaced by its explanation.
func (c *Case) shownFailure() (head string, rest []string) {
	if !c.KeepIDs && failedBy(&c.Result, check.Porcupine) {
		if o := Porcupine(c); o.Word == "Fail" {
			object, why, _ := strings.Cut(o.Why, ": ")
			return object + " is not linearizable", []string{why}
		}
	}
	return c.said()
}

// porcupinePage has Porcupine draw the history.
func (c *Case) porcupinePage() (string, error) {
	report, ok := c.seenByClients().crosschecked()
	if !ok || report.Counts.Checked == 0 {
		return "", nil
	}
	var page strings.Builder
	err := report.WithNames(simnames.Replace).HTML(&page)
	return page.String(), err
}

// withFaultTimes returns a copy of the history in which each fault lasts until the line at which it has ended. A
// recorder writes a fault before it knows that line. Scenarios break nothing, and are left out.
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
		step := max(0, t.StepOfLine(i+2)) // lines count from 1, and the first is the header
		facts := t.FactsOf(step)
		k := slices.IndexFunc(facts, func(f tape.Fact) bool { return f.Kind == tape.FactFault && f.Text == e.Kind })
		if family, _ := ExplainFault(plan.FaultKind(e.Kind), ""); family == scenarios {
			*e = lin.Event{E: lin.Phase, T: e.T, Name: e.Kind}
		} else if k >= 0 {
			e.Until = max(e.T, c.stampAt(c.endOf(t.Steps[step].At, time.Duration(facts[k].M)))) + 1
		}
	}
	return &h
}

// endOf is when a fault ends that strikes at a time for so long: with the chaos, at the latest.
func (c *Case) endOf(at, length time.Duration) time.Duration {
	p := &c.Result.Plan
	if chaos := time.Duration(p.Chaos); p.Load == nil && at <= chaos { // under load, the end of the chaos heals nothing
		return min(at+length, chaos)
	}
	return at + length
}

// stampAt is the time stamp of the last line that the history had at a virtual time.
func (c *Case) stampAt(at time.Duration) uint64 {
	steps := c.Tape.Steps
	events := c.Result.History.Events
	if next := sort.Search(len(steps), func(i int) bool { return steps[i].At > at }); next < len(steps) {
		events = events[:min(len(events), steps[next].Lines)]
	}
	for _, e := range slices.Backward(events) {
		if e.T != 0 { // the lines about the log have none
			return e.T
		}
	}
	return 0
}

// leadsWithImpact reports whether a card starts with what clients see of the bug. A checker often fires long before
// that, on an unrelated entry. Cards for scripts keep their released order.
func (c *Case) leadsWithImpact() bool {
	return !c.KeepIDs && c.unchecked != nil && Porcupine(c).Word == "Fail"
}

// outside writes the lines of a card that tell what clients see of the bug.
func (c *Case) outside(line func(label, format string, args ...any)) {
	if c.unchecked == nil {
		return
	}
	if losses := Losses(c); len(losses) > 0 {
		line("people", "%s", losses[0])
	}
	if failedBy(&c.Result, check.Porcupine) {
		return
	}
	intro := "Porcupine"
	if c.seenByClients() != c {
		intro = "with the checkers off the run goes on, and Porcupine"
	}
	switch o := Porcupine(c); o.Word {
	case "Fail":
		object, rest, _ := strings.Cut(o.Why, ": ")
		line("outside", "%s finds no order for %s:", intro, object)
		line("outside", "%s", rest)
	case "Pass":
		line("outside", "%s finds nothing wrong in what the clients saw%s", intro, c.howFar())
	case "Unknown":
		line("outside", "%s cannot decide: %s", intro, o.Why)
	}
}
