package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/internal/simnames"
	"parley/sim/internal/coverage"
	"parley/sim/internal/describe"
	"parley/sim/internal/result"
	"parley/sim/plan"
)

// This file and summary_faults.go produce the text of sim.Summary and sim.LeftOut. Programs depend on that text, so it
// must not change. Users see PassReport instead.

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
		for _, text := range LeftOut(r) {
			line("left out", simnames.Replace(text))
		}
		line("checkers", checkersSummary(r))
		line("picture", picture)
		return b.String()
	}
	line("faults", faultsByFamily(s.Faults))
	listed := mainFaults(r, maxListedFaults)
	for _, f := range listed {
		line("  "+formatSeconds(time.Duration(f.At)), simnames.Replace(summarySentence(f)))
	}
	if total, _ := countFaults(s.Faults); total > len(listed) {
		line("", fmt.Sprintf("and %d more, which the picture shows", total-len(listed)))
	}
	for _, text := range LeftOut(r) {
		line("left out", simnames.Replace(text))
	}
	line("network", fmt.Sprintf("lost %d of %s between servers", s.Lost, describe.Count(int(s.Packets), "packet")))
	line("servers", fmt.Sprintf("elected a leader %s, and committed %d log entries",
		describe.Count(s.Marks[coverage.ElectionWon], "time"), s.Committed))
	line("clients", fmt.Sprintf("got %s to calls of all kinds, and retried on another server %s",
		describe.Count(int(s.Acknowledged), "answer"), describe.Count(s.Marks[coverage.RetriedElsewhere], "time")))
	line("checkers", checkersSummary(r))
	line("judge", judgeSummary(r))
	line("Porcupine", porcupineSummary(r))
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
	byFamily := faultsPerFamily(counts)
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

const notAsked = "Skipped: it was not asked about this run"

func checkersSummary(r *result.Result) string {
	switch invariantsVerdict(r).Word {
	case "Fail":
		return "Fail: a rule of " + r.Failure.Checker + " is broken"
	case "Unknown":
		return "Unknown: the run ended early, after a disk rollback that no reachable server could detect"
	}
	return "Pass: no rule was broken in " + describe.Count(int(r.Stats.Events), "event")
}

func judgeSummary(r *result.Result) string {
	switch word := linearizabilityVerdict(r).Word; {
	case word == "Fail":
		return "Fail: it does not accept what the clients saw"
	case word == "Skipped":
		return notAsked
	case word == "Unknown" && r.Report.Stats.Events == 0:
		return "Unknown: it found nothing wrong, but may have seen only a part of the epilogue"
	case word == "Unknown":
		return "Unknown: nothing is wrong, but it saw too little: " + result.Gravest(&r.Report).Text
	}
	return "Pass: our own linearizability checker found one order for all " +
		describe.Count(r.Report.Stats.Operations, "call")
}

func porcupineSummary(r *result.Result) string {
	c := r.Stats.Porcupine
	switch word := porcupineVerdict(r).Word; {
	case word == "Fail":
		return "Fail: no order explains the answers"
	case word == "Skipped":
		return notAsked
	case c.Unknown > 0:
		return fmt.Sprintf("Unknown: %d operations are linearizable, and it gave up on %d", c.Checked, c.Unknown)
	case c.Checked == 0:
		return "Unknown: no call that its model knows was answered"
	}
	return "Pass: it found " + describe.Count(c.Checked, "operation") + " on names and messages linearizable"
}

func summarizeMessages(r *result.Result) (count, fate string) {
	l := readMessages(r.History)
	if len(l.sends) == 0 {
		return "no message was acknowledged", ""
	}
	count = describe.Count(len(l.sends), "message") + " acknowledged"
	if total, _ := countFaults(r.Stats.Faults); total > 0 {
		count += fmt.Sprintf(", %d of them during the chaos", l.sentDuringFaults())
	}
	switch {
	case !isHistoryChecked(r):
		return count, "the judge has not passed this run, so some may be lost, repeated or reordered"
	case !l.drained:
		return count,
			"no answer shows one lost, repeated or reordered, but the servers had stopped before the final reads"
	}
	return count, "none was lost, repeated or reordered"
}

// LeftOut describes the parts of a passed run's plan that were not carried out: faults that never occurred or were cut
// short, and timed operations that did not happen.
func LeftOut(r *result.Result) (lines []string) {
	never := 0
	short := 0
	for _, f := range r.Plan.Faults {
		switch outcome, _ := outcomeOf(r, f); outcome {
		case faultCompleted:
			continue
		case faultCutShort:
			short++
		default:
			never++
		}
		lines = append(lines, faultLeftOut(r, f))
	}
	if len(lines) > maxListedSkips {
		lines = slices.DeleteFunc([]string{
			textIf(never > 0, describe.Count(never, "planned fault")+" never struck"),
			textIf(short > 0, fmt.Sprintf("the end of the chaos at %v cut %s short",
				r.Plan.Chaos, describe.Count(short, "fault"))),
		}, func(line string) bool { return line == "" })
	}
	skipped := skippedOps(r, "the chaos ends")
	if len(skipped) > maxListedSkips {
		skipped = []string{describe.Count(len(skipped), "timed operation") + " did not happen"}
	}
	return append(lines, skipped...)
}

func faultLeftOut(r *result.Result, f plan.Fault) string {
	chaos := r.Plan.Chaos
	name := fmt.Sprintf("fault %d (%s at %v)", f.ID, f.Kind, f.At)
	switch outcome, lasted := outcomeOf(r, f); outcome {
	case faultCutShort:
		return fmt.Sprintf("%s lasted %v instead of %v, because the chaos ends at %v", name, lasted, f.For, chaos)
	case faultTooLate:
		return fmt.Sprintf("%s never struck, because the chaos ends at %v", name, chaos)
	case faultNotTriggered:
		return fmt.Sprintf("%s never struck: it waited for %q in vain", name, f.When)
	}
	return name + " never struck, because it found nobody to hit"
}
