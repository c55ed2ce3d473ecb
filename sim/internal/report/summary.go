package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/internal/simnames"
	lin "parley/linearizability"
	"parley/linearizability/crosscheck"
	"parley/sim/internal/check"
	"parley/sim/internal/coverage"
	"parley/sim/internal/describe"
	"parley/sim/internal/result"
	"parley/sim/plan"
)

// Summary describes a passed run in about twenty short lines. picture tells the user how to view the run. The last
// lines say what happened to the chat messages.
func Summary(r *result.Result, picture string) string {
	var b strings.Builder
	line := func(label, text string) { fmt.Fprintf(&b, "%-10s %s\n", label, describe.OneLine(text)) }
	s := &r.Stats
	line("world", whoRan(r))
	if r.Plan.Load != nil {
		for _, text := range r.Story {
			line("", text)
		}
		word, why := checkersVerdict(r)
		for _, text := range LeftOut(r) {
			line("left out", simnames.Replace(text))
		}
		line("checkers", word+": "+why)
		line("picture", picture)
		return b.String()
	}
	line("faults", faultsByFamily(s.Faults))
	for _, f := range mainFaults(r) {
		_, text := ExplainFault(f.Kind, string(f.On))
		line("  "+formatSeconds(time.Duration(f.At)), simnames.Replace(text))
	}
	if text := describeUnlistedFaults(r); text != "" {
		line("", text)
	}
	for _, text := range LeftOut(r) {
		line("left out", simnames.Replace(text))
	}
	line("network", fmt.Sprintf("lost %d of %s between servers", s.Lost, describe.Count(int(s.Packets), "packet")))
	line("servers", fmt.Sprintf("elected a leader %s, and committed %d log entries",
		describe.Count(s.Marks[coverage.ElectionWon], "time"), s.Committed))
	line("clients", fmt.Sprintf("got %s to calls of all kinds, and retried on another server %s",
		describe.Count(int(s.Acknowledged), "answer"), describe.Count(s.Marks[coverage.RetriedElsewhere], "time")))
	for _, v := range verdicts(r) {
		line(v.By, v.Word+": "+v.Why)
	}
	if s.EpilogueCalls > 0 {
		line("epilogue", epilogueChecks(s))
	}
	line("picture", picture)
	if r.History != nil {
		count, fate := summarizeMessages(r)
		line("messages", count)
		if fate != "" {
			line("", fate)
		}
	}
	return b.String()
}

func formatSeconds(d time.Duration) string {
	n := d.Round(time.Second/10) / (time.Second / 10)
	return fmt.Sprintf("%d.%d s", n/10, n%10)
}

func whoRan(r *result.Result) string {
	servers := describe.Count(r.Plan.Voters, "server")
	if r.Plan.Spares > 0 {
		servers += ", " + describe.Count(r.Plan.Spares, "spare")
	}
	clients := describe.Count(r.Plan.Clients, "client")
	if r.Plan.Load != nil {
		clients = describe.Count(r.Plan.Load.Pages, "page")
	}
	return fmt.Sprintf("%s and %s ran for %s of virtual time", servers, clients, formatSeconds(r.Stats.Virtual))
}

func faultsByFamily(counts result.FaultCounts) string {
	byFamily := map[string]int{}
	for kind, n := range counts { //arch:allow map order: a sum does not depend on it
		family, _ := ExplainFault(kind, "")
		byFamily[family] += n
	}
	var parts []string
	all := 0
	for _, f := range slices.Concat(faultFamilies, []faultFamily{{name: ""}}) {
		if n := byFamily[f.name]; n > 0 && f.name != scenarios {
			parts = append(parts, fmt.Sprintf("%s %d", cmp.Or(f.name, "your own"), n))
			all += n
		}
	}
	if all == 0 {
		return "none"
	}
	return fmt.Sprintf("%d (%s)", all, strings.Join(parts, ", "))
}

// maxListedFaults is how many faults a summary lists individually.
const maxListedFaults = 8

// disruptiveFaults lists the kinds of faults that disturb a cluster most.
var disruptiveFaults = []plan.FaultKind{plan.PowerCut, plan.CrashLeader, plan.Isolate, plan.ReplaceServer, plan.BadStart,
	plan.CrashWhen, plan.Suspend, plan.PauseLeader, plan.Groups, plan.Rolling, plan.Stall, plan.Partition, plan.Crash,
	plan.CutLink, plan.Pause, plan.ClientCrash}

// mainFaults returns the faults that occurred, in chronological order. If there are too many, it takes the first of
// each kind, and prefers the disruptive kinds.
func mainFaults(r *result.Result) (main []plan.Fault) {
	struck := slices.DeleteFunc(slices.Clone(r.Pinned.Faults), func(f plan.Fault) bool { return isScenario(f.Kind) })
	if len(struck) <= maxListedFaults {
		return struck
	}
	kinds := slices.Clone(disruptiveFaults)
	for _, f := range struck {
		if !slices.Contains(kinds, f.Kind) {
			kinds = append(kinds, f.Kind)
		}
	}
	for _, kind := range kinds {
		i := slices.IndexFunc(struck, func(f plan.Fault) bool { return f.Kind == kind })
		if i >= 0 && len(main) < maxListedFaults {
			main = append(main, struck[i])
		}
	}
	slices.SortStableFunc(main, func(a, b plan.Fault) int { return cmp.Compare(a.At, b.At) })
	return main
}

// describeUnlistedFaults says how many faults have no line in the summary, or returns "" if all have one.
func describeUnlistedFaults(r *result.Result) string {
	n := -len(mainFaults(r))
	for kind, count := range r.Stats.Faults { //arch:allow map order: a sum does not depend on it
		if !isScenario(kind) {
			n += count
		}
	}
	return textIf(n > 0, fmt.Sprintf("and %d more, which the picture shows", n))
}

func isScenario(kind plan.FaultKind) bool {
	family, _ := ExplainFault(kind, "")
	return family == scenarios
}

// epilogueChecks describes how much of the histories from the run's final phase was checked. The verdicts count only
// the calls before that phase.
func epilogueChecks(s *result.Stats) string {
	text := fmt.Sprintf("the judge passed %d of %s", s.EpilogueCalls-s.EpilogueUnjudged,
		describe.Count(s.EpilogueCalls, "later call"))
	if c := s.EpiloguePorcupine; c.Checked+c.Unknown > 0 {
		text += ", and Porcupine " + describe.Count(c.Checked, "operation")
	}
	if n := s.EpiloguePorcupine.Unknown; n > 0 {
		text += fmt.Sprintf(" (it gave up on %d)", n)
	}
	return text
}

// verdict is the result of the invariant checkers, Parley's linearizability checker or Porcupine.
type verdict struct {
	By   string `json:"by"`
	Word string `json:"word"` // Pass, Fail, Unknown or Skipped
	Why  string `json:"why"`
}

func verdicts(r *result.Result) []verdict {
	all := []verdict{{By: "checkers"}, {By: "judge"}, {By: "Porcupine"}}
	for i, decide := range []func(*result.Result) (string, string){checkersVerdict, judgeVerdict, porcupineVerdict} {
		all[i].Word, all[i].Why = decide(r)
	}
	return all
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

func checkersVerdict(r *result.Result) (word, why string) {
	if r.Failure != nil && !failedBy(r, "history") && !failedBy(r, check.Porcupine) {
		return "Fail", "a rule of " + r.Failure.Checker + " is broken"
	}
	if r.Stats.Marks[coverage.RollbackUndetectable] > 0 {
		return "Unknown", "the run ended early, after a disk rollback that no reachable server could detect"
	}
	return "Pass", "no rule was broken in " + describe.Count(int(r.Stats.Events), "event")
}

const notAsked = "it was not asked about this run"

func judgeVerdict(r *result.Result) (word, why string) {
	s := &r.Report.Stats
	switch {
	case failedBy(r, "history"), r.Report.Verdict > lin.Unknown:
		return "Fail", "it does not accept what the clients saw"
	case s.Events == 0 && failedBy(r, check.Porcupine) && r.Stats.EpilogueCalls > 0:
		// The final phase produces no Report.
		return "Unknown", "it found nothing wrong, but may have seen only a part of the epilogue"
	case s.Events == 0:
		return "Skipped", notAsked
	case r.Report.Verdict == lin.Unknown:
		return "Unknown", "nothing is wrong, but it saw too little: " + result.Gravest(&r.Report).Text
	}
	return "Pass", "our own linearizability checker found one order for all " + describe.Count(s.Operations, "call")
}

func porcupineVerdict(r *result.Result) (word, why string) {
	switch {
	case failedBy(r, check.Porcupine):
		return "Fail", "no order explains the answers"
	case r.Stats.Checks.Of(check.Porcupine) == 0:
		return "Skipped", notAsked
	}
	o := opinionOf(r.Stats.Porcupine)
	return o.Word, o.Why
}

// opinionOf returns Porcupine's verdict for a history in which it has found no violation.
func opinionOf(c crosscheck.Counts) Opinion {
	switch {
	case c.Unknown > 0:
		return Opinion{"Unknown", fmt.Sprintf("%d operations are linearizable, and it gave up on %d",
			c.Checked, c.Unknown)}
	case c.Checked == 0:
		return Opinion{"Unknown", "no call that its model knows was answered"}
	}
	return Opinion{"Pass", "it found " + describe.Count(c.Checked, "operation") + " on names and messages linearizable"}
}
