package sim

import (
	"regexp"
	"strings"
	"testing"
	"unicode/utf8"

	"parley/internal/testing/tier"
	"parley/sim/internal/report"
	"parley/sim/plan"
)

var (
	// rawID matches the IDs of clients, accounts, faults and devices, and hashes.
	rawID        = regexp.MustCompile(`\b[cu][0-9]+\b|\bfault [0-9]+|\b[0-9a-f]{8,}\b`)
	obsoleteWord = regexp.MustCompile(
		`(?i)\b(worlds?|judge|epilogue|picture|dice|accidents?|card|life|struck|strikes?|in vain|crowd|pages)\b`)
)

const screenColumns = 100

// wantPlainLines fails the test if a line of text is wider than columns, or contains a raw ID or an obsolete word.
func wantPlainLines(t *testing.T, text string, columns int) {
	t.Helper()
	for _, line := range strings.Split(text, "\n") {
		if utf8.RuneCountInString(line) > columns || rawID.MatchString(line) || obsoleteWord.MatchString(line) {
			t.Errorf("this line is too long, or has a raw ID or an obsolete word:\n%s", line)
		}
	}
}

// The report of any passing seed fits on one screen, and uses no raw IDs or obsolete words.
func TestPassReportFitsOneScreen(t *testing.T) {
	tier.Again(t, "slow")
	t.Parallel()
	results := []Result{runSeed(4711, plan.Lite)}
	for _, seed := range tier.Sample(t, nil, []uint64{38}) {
		results = append(results, runSeed(seed, plan.UnderLoad))
	}
	for seed := range tier.Sample[uint64](t, 2, 20) {
		results = append(results, runSeed(seed+1, plan.Lite))
	}
	for _, r := range results {
		text := PassReport(&r, "how")
		if strings.Count(text, "\n") > 24 || !strings.HasSuffix(text, ", no failures\n") {
			t.Errorf("the report is too long or has no verdict:\n%s", text)
		}
		wantPlainLines(t, text, screenColumns)
	}
}

// The description of every fault fits next to its label, and uses no obsolete words.
func TestFaultDescriptionsArePlain(t *testing.T) {
	for _, kind := range FaultKinds() {
		columns := screenColumns - len("linearizable ")
		family, text := report.ExplainFault(kind, "n1")
		if family == "scenarios" { // only the timeline shows these
			columns = 200
		}
		wantPlainLines(t, text, columns)
	}
}

// The report of a small plan names each fault and message that was skipped, with the reason.
func TestPassReportNamesSkippedParts(t *testing.T) {
	t.Parallel()
	r := Run(smallPlan(t, `"faults": [{"kind": "power-cut", "at": "10s", "for": "1s"},
		{"kind": "crash", "on": "n1", "at": "3s", "for": "5s"}, {"kind": "crash", "on": "leader", "at": "0s"}],
		"ops": [{"op": "send", "client": 0, "to": 1, "at": "9s", "text": "Late"}]`))
	wantAll(t, PassReport(&r, "how"), `"power-cut" at 10s (faults end at 4s)`, `"crash" at 3s (it lasted 1s of 5s`,
		`"crash" at 0s (no server or client matched`, `the message "Late" at 9s was not sent`, "none acknowledged")
}

// A failure report says what to run next, with the tool that ran the simulation.
func TestFailureReportSaysWhatToRunNext(t *testing.T) {
	t.Parallel()
	c := NewCase(smallPlan(t, lyingDisks))
	c.Repro = "go test ./sim -seed=7"
	text := Card(&c)
	wantAll(t, text, "\nrule ", "next     go test ./sim -seed=7 -shrink", "-seed=7 -html=", "-seed=7 -until=")
	if word := obsoleteWord.FindString(text); word != "" {
		t.Errorf("the report says %q:\n%s", word, text)
	}
	c.Repro = "parleysim run --seed=7"
	wantAll(t, Card(&c), "\nrepro    parleysim run", "\nrun      seed", "\nstate    n1",
		"parleysim shrink --seed=7", "parleysim report --seed=7 --html=", "parleysim replay --seed=7 --until=")
}

// A violation of linearizability is reported with the actual and the expected response.
func TestFailureReportExplainsLinearizability(t *testing.T) {
	t.Parallel()
	c := Options{Without: checkersExcept("history", "porcupine")}.Case(smallPlan(t, lyingDisks))
	text := Card(&c)
	wantAll(t, text, "FAIL porcupine: the conversation of", "but at that point", "which is stored as message")
}
