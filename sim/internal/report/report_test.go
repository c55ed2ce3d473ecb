package report

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"parley/sim/internal/check"
	"parley/sim/internal/cluster"
	"parley/sim/internal/result"
	"parley/sim/internal/shrink"
	"parley/sim/internal/simtest"
	"parley/sim/internal/tape"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// failing is a case of the planted bug.
func failing(t *testing.T, p plan.Plan) *Case {
	t.Helper()
	recorded := &tape.Tape{}
	r := simtest.RunPlanted(p, world.Config{Config: cluster.Config{Tape: recorded}})
	if r.Failure == nil {
		t.Fatal("the planted bug does not show")
	}
	return &Case{Result: r, Tape: recorded, Repro: "go test ./sim -seed=1"}
}

// A card has at most cardLines lines and its story at most eight, which end at the violation and name what
// matters.
func TestACardTellsTheFailure(t *testing.T) {
	p := simtest.Planted()
	s := shrunk(p)
	c := failing(t, s.Now.Plan)
	c.Was = &s
	for _, c := range []*Case{failing(t, p), c} {
		card := Card(c)
		lines := strings.Split(strings.TrimSpace(card), "\n")
		if len(lines) > cardLines {
			t.Errorf("%d lines:\n%s", len(lines), card)
		}
		for _, want := range []string{"FAIL durable-ack: ", "repro    go test ./sim -seed=1", "run ", "rule ", "state    n2", "<- here", "trace "} {
			if !strings.Contains(card, want) {
				t.Errorf("nothing says %q:\n%s", want, card)
			}
		}
		story := c.Story()
		if len(story) == 0 || len(story) > storyLines || !story[len(story)-1].Here {
			t.Errorf("a story of %d lines:\n%s", len(story), card)
		}
	}
	card := Card(c)
	for _, want := range []string{"shrunk ", "crash of n2", "n2 goes down", "n2 restarts"} {
		if !strings.Contains(card, want) {
			t.Errorf("nothing says %q:\n%s", want, card)
		}
	}
}

// The log has a line for every event that came to something, in order, and every name in a column.
func TestTheLogHasOneEventALine(t *testing.T) {
	c := failing(t, simtest.Planted())
	var out bytes.Buffer
	if err := WriteLog(&out, c); err != nil {
		t.Fatal(err)
	}
	last, rows := uint64(0), 0
	for _, line := range strings.Split(out.String(), "\n") {
		var event uint64
		var at string
		if n, _ := fmt.Sscan(line, &event, &at); n == 2 {
			rows++
			if event < last {
				t.Fatalf("event %d after %d", event, last)
			}
			last = event
		}
	}
	if rows < 100 || last != c.Result.Failure.Event || !strings.Contains(out.String(), "\nFAIL durable-ack") {
		t.Errorf("%d rows up to event %d:\n%s", rows, last, out.Bytes()[:min(2000, out.Len())])
	}
}

// Whatever a history says stays text: on a terminal, and on the page.
func TestNothingThatARunSaysIsObeyed(t *testing.T) {
	c := failing(t, simtest.Planted())
	evil := "\x1b[31m</script><img src=x onerror=alert(1)>\u202e"
	c.Result.Failure.Text, c.Result.Failure.Rule = "n2 says "+evil, "n says"
	c.Repro, c.Build = "go test "+evil, evil
	for i := range c.Tape.Facts {
		c.Tape.Facts[i].Text += evil
	}
	c.Result.Plan.Note = evil
	var log, page bytes.Buffer
	if err := WriteLog(&log, c); err != nil {
		t.Fatal(err)
	}
	if err := WriteReport(&page, c); err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{Card(c), log.String()} {
		if strings.ContainsAny(text, "\x1b\u202e") {
			t.Error("an escape sequence reaches the terminal")
		}
	}
	if strings.Contains(page.String(), "<img") || strings.Count(page.String(), "</script>") != 2 {
		t.Error("what a run says became part of the page")
	}
}

// The page holds its data, as JSON, and asks for nothing from anywhere.
func TestThePageNeedsNothingElse(t *testing.T) {
	p := simtest.Planted()
	s := shrunk(p)
	c := failing(t, s.Now.Plan)
	c.Was = &s
	var page bytes.Buffer
	if err := WriteReport(&page, c); err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(page.String(), `id="data">`)
	data, _, _ := strings.Cut(rest, "</script>")
	var got picture
	if err := json.Unmarshal([]byte(data), &got); err != nil {
		t.Fatal(err)
	}
	if len(got.Steps) == 0 || len(got.Story) == 0 || len(got.Packets) == 0 || len(got.Faults) == 0 || got.Tried != s.Tried {
		t.Errorf("%d steps, %d packets, %d faults", len(got.Steps), len(got.Packets), len(got.Faults))
	}
	if at := got.Steps[got.Here]; at.Event != c.Result.Failure.Event || !at.Cone {
		t.Errorf("the violation is shown at event %d, it was at %d", at.Event, c.Result.Failure.Event)
	}
	cone := 0
	for i, s := range got.Steps {
		if s.Cause >= i {
			t.Fatalf("step %d is because of %d", i, s.Cause)
		}
		if s.Cone {
			cone++
		}
	}
	if cone < 5 || cone > len(got.Steps)/2 {
		t.Errorf("%d of %d steps are the violation's past", cone, len(got.Steps))
	}
	for _, m := range got.Packets {
		if m.From < 0 || m.To >= 0 && m.To <= m.From {
			t.Fatalf("a packet from step %d to step %d", m.From, m.To)
		}
	}
	for _, bad := range []string{"src=", "href=", "@import", "url(", "fetch(", "/*STYLE*/", "/*DATA*/", "/*SCRIPT*/"} {
		if strings.Contains(page.String(), bad) {
			t.Errorf("%q on the page", bad)
		}
	}
}

// Every checker can say what it wants.
func TestEveryCheckerHasADemand(t *testing.T) {
	for _, name := range append(check.Names(), "client", "codec", "disk", "recovery") {
		if says := check.Demand(name); strings.Contains(says, name) && strings.HasPrefix(says, "the rules of") {
			t.Errorf("%s: %q", name, says)
		}
	}
}

// shrunk makes a plan with the planted bug small.
func shrunk(p plan.Plan) shrink.Shrunk {
	try := func(list []shrink.Candidate, good func(result.Result) bool) (out []result.Result) {
		out = make([]result.Result, len(list))
		for i, c := range list {
			if out[i] = simtest.RunPlanted(c.Plan, world.Config{Config: cluster.Config{Events: c.Events}}); good(out[i]) {
				break
			}
		}
		return out
	}
	record := func(p plan.Plan) *tape.Tape {
		recorded := &tape.Tape{}
		simtest.RunPlanted(p, world.Config{Config: cluster.Config{Tape: recorded}})
		return recorded
	}
	return shrink.Search{Plan: p, Try: try, Check: (*plan.Plan).Check, Record: record}.Run()
}

// The first card leaves out the faults that struck others, or were over long before.
func TestCardTellsOnlyFaultsThatBearOnTheFailure(t *testing.T) {
	t.Parallel()
	p, second := simtest.Calm(3), plan.Span(time.Second)
	p.Faults = []plan.Fault{
		{ID: 1, At: second / 2, For: second / 10, Kind: plan.SlowDisk, On: "n2"},
		{ID: 2, At: 3 * second, For: second, Kind: plan.ClientSlow, On: "c0"},
		{ID: 3, At: 3 * second, For: second, Kind: plan.ClockJump, On: "n2", Arg: 400},
		{ID: 4, At: 3 * second, For: second / 10, Kind: plan.Crash, On: "n2"},
	}
	card := Card(failing(t, p))
	if !strings.Contains(card, "fault: crash of n2") || strings.Count(card, " fault: ") != 1 ||
		!strings.Contains(card, "4 injected, of which 1 may be related") {
		t.Error(card)
	}
}

// The card of a world that is stuck shows what servers keep saying to each other.
func TestCardOfAStuckWorldShowsWhatRepeats(t *testing.T) {
	recorded := &tape.Tape{}
	recorded.Begin(tape.Step{Name: "heal", Cause: -1})
	recorded.Tell(tape.Fact{Kind: tape.FactHealed})
	for i := range 10 {
		recorded.Begin(tape.Step{At: time.Duration(i) * time.Second, Cause: -1})
		for _, kind := range []string{"missing", "heartbeat"} {
			recorded.Tell(tape.Fact{Kind: tape.FactSent, On: tape.Node(2), To: tape.Node(1), Say: plan.Saying{Kind: kind}})
		}
	}
	card := Card(&Case{Tape: recorded, Result: result.Result{Failure: &result.Failure{Checker: "liveness", Text: "nobody leads", At: 9 * time.Second}}})
	if !strings.Contains(card, "repeats  n2 sends log repair request to n1, 4 times in the last 3s") || strings.Count(card, "repeats ") != 1 {
		t.Error(card)
	}
}
