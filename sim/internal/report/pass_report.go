package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/internal/testing/simnames"
	"parley/sim/internal/coverage"
	"parley/sim/internal/describe"
	"parley/sim/internal/result"
	"parley/sim/plan"
)

// maxPassReportLines is the maximum number of lines in the report of a passing run, so that it fits on one screen.
const maxPassReportLines = 24

// passReportLines is a section of the report of a passing run.
type passReportLines []string

func (t *passReportLines) addLine(label, text string) {
	*t = append(*t, fmt.Sprintf("%-12s %s", label, describe.OneLine(text)))
}

// PassReport describes a passing run in one screen: the faults, how the cluster coped, and what was checked. timeline
// tells the user how to view the whole run.
func PassReport(r *result.Result, timeline string) string {
	var top, end passReportLines
	top.addLine("cluster", clusterSize(r))
	for _, text := range SkippedParts(r) {
		end.addLine("skipped", simnames.Replace(text))
	}
	if r.Plan.Load == nil {
		end.writeOutcome(r)
	} else {
		end.writeVerdict(invariantsVerdict(r))
	}
	end.addLine("timeline", timeline)
	end = append(end, fmt.Sprintf("PASS: seed %d, no failures", r.Plan.Seed))

	maxLines := maxPassReportLines - len(top) - len(end)
	if r.Plan.Load == nil {
		top.writeFaults(r, maxLines)
	} else {
		top.writeLoadEvents(r, maxLines)
	}
	return strings.Join(slices.Concat(top, end), "\n") + "\n"
}

// writeFaults writes the number of faults and the most important ones, within the given number of lines.
func (t *passReportLines) writeFaults(r *result.Result, maxLines int) {
	total, counts := countFaults(r.Stats.Faults)
	if total == 0 {
		t.addLine("faults", "none")
		return
	}
	t.addLine("faults", fmt.Sprintf("%d (%s)", total, counts))
	listed := mostDisruptiveFaults(r, min(maxListedFaults, maxLines-2))
	for _, f := range listed {
		_, text := ExplainFault(f.Kind, string(f.On))
		t.addLine(fmt.Sprintf("%9s", formatSeconds(time.Duration(f.At))), simnames.Replace(text))
	}
	if total > len(listed) {
		t.addLine("", fmt.Sprintf("… and %d more (see the timeline)", total-len(listed)))
	}
}

// writeOutcome writes what the cluster achieved, and the result of each check.
func (t *passReportLines) writeOutcome(r *result.Result) {
	s := &r.Stats
	if s.Packets > 0 {
		t.addLine("network",
			fmt.Sprintf("lost %d of %s between servers", s.Lost, describe.Count(int(s.Packets), "packet")))
	}
	t.addLine("servers", fmt.Sprintf("elected a leader %s and committed %d log entries",
		describe.Count(s.Marks[coverage.ElectionWon], "time"), s.Committed))
	t.addLine("clients", fmt.Sprintf("received %s and retried on another server %s",
		describe.Count(int(s.Acknowledged), "response"), describe.Count(s.Marks[coverage.RetriedElsewhere], "time")))
	if r.History != nil {
		t.addLine("messages", summarizeMessages(r))
	}
	for _, v := range verdicts(r) {
		t.writeVerdict(v)
	}
	if s.EpilogueCalls > 0 {
		t.addLine("final phase", describeFinalPhaseChecks(s))
	}
}

func (t *passReportLines) writeVerdict(v checkVerdict) { t.addLine(v.Checker, v.Result+": "+v.Reason) }

// describeFinalPhaseChecks says how much of the run's final phase was checked. The verdicts count only the earlier
// operations.
func describeFinalPhaseChecks(s *result.Stats) string {
	text := describe.Count(s.EpilogueCalls, "more operation") + " in a closing scenario"
	if unknown := s.EpiloguePorcupine.Unknown; unknown > 0 {
		return fmt.Sprintf("%s; no violation, but the search gave up on %d", text, unknown)
	}
	return text + ", all linearizable"
}

func formatSeconds(d time.Duration) string {
	n := d.Round(time.Second/10) / (time.Second / 10)
	return fmt.Sprintf("%d.%d s", n/10, n%10)
}

// clusterSize says how many servers and clients ran, and for how long.
func clusterSize(r *result.Result) string {
	servers := describe.Count(r.Plan.Voters, "server")
	if r.Plan.Spares > 0 {
		servers += ", " + describe.Count(r.Plan.Spares, "spare")
	}
	clients := describe.Count(r.Plan.Clients, "client")
	switch n := r.Plan.Clients; {
	case r.Plan.Load != nil:
		clients = describe.Count(r.Plan.Load.Pages, "browser tab")
	case n > 0:
		var names []string
		for i := range min(n, 3) {
			names = append(names, simnames.Person(i))
		}
		clients += " (" + strings.Join(names, ", ") + textIf(n > 3, ", …") + ")"
	}
	return fmt.Sprintf("%s and %s ran for %s of simulated time", servers, clients, formatSeconds(r.Stats.Virtual))
}

// countFaults returns the number of faults, and a list of the numbers by family, such as "2 process, 1 disk".
func countFaults(counts result.FaultCounts) (total int, list string) {
	byFamily := faultsPerFamily(counts)
	var parts []string
	for _, f := range slices.Concat(faultFamilies, []faultFamily{{name: ""}}) {
		if n := byFamily[f.name]; n > 0 && f.name != scenarios {
			parts = append(parts, fmt.Sprint(n, " ", cmp.Or(f.singular, "custom")))
			total += n
		}
	}
	return total, strings.Join(parts, ", ")
}

func faultsPerFamily(counts result.FaultCounts) map[string]int {
	byFamily := map[string]int{}
	for kind, n := range counts { //arch:allow map order: a sum does not depend on it
		family, _ := ExplainFault(kind, "")
		byFamily[family] += n
	}
	return byFamily
}

// maxListedFaults is the maximum number of faults that a report lists individually.
const maxListedFaults = 8

// disruptiveFaults lists the kinds of faults that disturb a cluster most.
var disruptiveFaults = []plan.FaultKind{plan.PowerCut, plan.CrashLeader, plan.Isolate, plan.ReplaceServer, plan.BadStart,
	plan.CrashWhen, plan.Suspend, plan.PauseLeader, plan.Groups, plan.Rolling, plan.Stall, plan.Partition, plan.Crash,
	plan.CutLink, plan.Pause, plan.ClientCrash}

// mostDisruptiveFaults returns the faults that occurred, in chronological order. If there are more than limit, it takes
// the first of each kind, and prefers the disruptive kinds.
func mostDisruptiveFaults(r *result.Result, limit int) (main []plan.Fault) {
	injected := slices.DeleteFunc(slices.Clone(r.Pinned.Faults), func(f plan.Fault) bool { return isScenario(f.Kind) })
	if len(injected) <= limit {
		return injected
	}
	kinds := slices.Clone(disruptiveFaults)
	for _, f := range injected {
		if !slices.Contains(kinds, f.Kind) {
			kinds = append(kinds, f.Kind)
		}
	}
	for _, kind := range kinds {
		i := slices.IndexFunc(injected, func(f plan.Fault) bool { return f.Kind == kind })
		if i >= 0 && len(main) < limit {
			main = append(main, injected[i])
		}
	}
	slices.SortStableFunc(main, func(a, b plan.Fault) int { return cmp.Compare(a.At, b.At) })
	return main
}

func isScenario(kind plan.FaultKind) bool {
	family, _ := ExplainFault(kind, "")
	return family == scenarios
}
