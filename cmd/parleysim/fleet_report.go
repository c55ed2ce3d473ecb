package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// report summarises a fleet. With details, it also lists every count.
func (t *tally) report(details bool) string {
	var out strings.Builder
	line := func(label, format string, args ...any) {
		fmt.Fprintf(&out, "%-10s %s\n", label, fmt.Sprintf(format, args...))
	}
	var profiles []string
	for _, p := range slices.Sorted(maps.Keys(t.Profiles)) {
		profiles = append(profiles, fmt.Sprintf("%d %s", t.Profiles[p], p))
	}
	faults := 0
	kinds := 0
	for _, n := range t.Faults {
		faults += n
		kinds += min(n, 1)
	}
	line("runs", "%d (%s): %v of simulated time in %.1f s",
		t.Seeds, strings.Join(profiles, ", "), time.Duration(t.Virtual)*time.Second, t.Seconds)
	line("faults", "%d injected, of %s", faults, plural(kinds, "kind"))
	line("cluster", "sent %d responses to clients and committed %d log entries", t.Answered, t.Entries)
	line("checked", "%d events for invariants, and %d operations for linearizability", t.Events, t.Porcupine.Checked)
	if checker, caught := strings.CutPrefix(t.Canary, "died of "); caught {
		line("self-test", "the checker %q detected a disk that deliberately loses synced data", checker)
	}
	if details {
		t.writeDetails(line)
	} else {
		line("details", "pass --details to list the faults, checks and coverage points")
	}
	for _, f := range t.Failures {
		line("failure", "%s in %s: seeds %d", f.Signature, plural(f.Count, "run"), f.Seeds)
		line("repro", "%s", f.Again)
	}
	for _, h := range t.Holes {
		line("gap", "%s", h)
	}
	return out.String() + t.verdict() + "\n"
}

func (t *tally) writeDetails(line func(label, format string, args ...any)) {
	line("clients", "%d operations in %d attempts; %d events pushed", t.Asked, t.Tried, t.Pushed)
	line("speed", "%.0f events and %.1f runs per second", float64(t.Events)/t.Seconds, float64(t.Seeds)/t.Seconds)
	line("faults", "by kind: %s", counts(t.Faults))
	line("checks", "by checker: %s", counts(t.Checks))
	line("coverage", "runs by coverage point: %s", counts(t.Marks))
	if len(t.Never) > 0 {
		line("missed", "common coverage points that no run reached: %q", t.Never)
	}
	last := t.Novelty[len(t.Novelty)-1]
	line("growth", "%d coverage points and %d pairs, the newest from seed %d; pairs by number of runs:%s",
		last.Marks, last.Pairs, t.Newest, t.curve())
	line("deadlines", "highest share of each time limit used: %s", counts(t.Heat))
	line("failovers", "%s", counts(t.Failovers))
	line("weak runs", "%d responded to under 20%% of attempts, and %d had too little to check for linearizability",
		t.Low, t.Nothing)
	p := t.Porcupine
	line("Porcupine", "%d operations checked and %d undecided: %d of %d acknowledged sends, %d of %d page reads",
		p.Checked, p.Unknown, p.SendsChecked, p.Sends, p.PagesChecked, p.Pages)
}

// verdict returns the last line of the report.
func (t *tally) verdict() string {
	runs := plural(int(t.Seeds), "run")
	failed := 0
	for _, f := range t.Failures {
		failed += f.Count
	}
	switch {
	case t.Canary == canaryLived:
		return "FAIL: the checkers missed the self-test's disk, which loses synced data"
	case failed > 0:
		return fmt.Sprintf("FAIL: %s, %s of %s", runs, plural(failed, "failure"), plural(len(t.Failures), "kind"))
	case len(t.Holes) > 0:
		return fmt.Sprintf("FAIL: %s, no failures, but %s", runs, plural(len(t.Holes), "coverage gap"))
	case t.Interrupted:
		return fmt.Sprintf("INTERRUPTED: %s, no failures", runs)
	}
	return fmt.Sprintf("PASS: %s, no failures", runs)
}

func plural(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}
