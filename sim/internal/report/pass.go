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

// passLines is the maximum number of lines in the report of a passing run, so that it fits on one screen.
const passLines = 24

// passText is a section of the report of a passing run.
type passText []string

func (t *passText) line(label, text string) {
	*t = append(*t, fmt.Sprintf("%-12s %s", label, describe.OneLine(text)))
}

// PassReport describes a passing run in one screen: the faults, how the cluster coped, and what was checked. timeline
// tells the user how to view the whole run.
func PassReport(r *result.Result, timeline string) string {
	var top, end passText
	top.line("cluster", clusterSize(r))
	for _, text := range SkippedParts(r) {
		end.line("skipped", simnames.Replace(text))
	}
	if r.Plan.Load == nil {
		end.outcome(r)
	} else {
		end.verdict(invariantsVerdict(r))
	}
	end.line("timeline", timeline)
	end = append(end, fmt.Sprintf("PASS: seed %d, no failures", r.Plan.Seed))

	room := passLines - len(top) - len(end)
	if r.Plan.Load == nil {
		top.faults(r, room)
	} else {
		top.loadEvents(r, room)
	}
	return strings.Join(slices.Concat(top, end), "\n") + "\n"
}

// faults writes the number of faults and the most important ones, in at most room lines.
func (t *passText) faults(r *result.Result, room int) {
	total, counts := countFaults(r.Stats.Faults)
	if total == 0 {
		t.line("faults", "none")
		return
	}
	t.line("faults", fmt.Sprintf("%d (%s)", total, counts))
	listed := mainFaults(r, min(maxListedFaults, room-2))
	for _, f := range listed {
		_, text := ExplainFault(f.Kind, string(f.On))
		t.line(fmt.Sprintf("%9s", formatSeconds(time.Duration(f.At))), simnames.Replace(text))
	}
	if total > len(listed) {
		t.line("", fmt.Sprintf("… and %d more (see the timeline)", total-len(listed)))
	}
}

// outcome writes what the cluster achieved, and the result of each check.
func (t *passText) outcome(r *result.Result) {
	s := &r.Stats
	if s.Packets > 0 {
		t.line("network", fmt.Sprintf("lost %d of %s between servers", s.Lost, describe.Count(int(s.Packets), "packet")))
	}
	t.line("servers", fmt.Sprintf("elected a leader %s and committed %d log entries",
		describe.Count(s.Marks[coverage.ElectionWon], "time"), s.Committed))
	t.line("clients", fmt.Sprintf("received %s and retried on another server %s",
		describe.Count(int(s.Acknowledged), "response"), describe.Count(s.Marks[coverage.RetriedElsewhere], "time")))
	if r.History != nil {
		t.line("messages", messageOutcome(r))
	}
	for _, v := range verdicts(r) {
		t.verdict(v)
	}
	if s.EpilogueCalls > 0 {
		t.line("final phase", finalPhaseChecks(s))
	}
}

func (t *passText) verdict(v verdict) { t.line(v.By, v.Word+": "+v.Why) }

// finalPhaseChecks says how much of the run's final phase was checked. The verdicts count only the earlier operations.
func finalPhaseChecks(s *result.Stats) string {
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

// mainFaults returns the faults that occurred, in chronological order. If there are more than limit, it takes the first
// of each kind, and prefers the disruptive kinds.
func mainFaults(r *result.Result, limit int) (main []plan.Fault) {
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
