package sim

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/internal/testing/tier"
	"parley/sim/plan"
)

// documentedPlans holds, for each page, a check of what the text claims about each of its example plans.
var documentedPlans = map[string][]func(*testing.T, *Case){
	"README.md": {func(t *testing.T, c *Case) {
		crash := c.Result.Pinned.Faults[0]
		sent := c.Result.Plan.Ops[0].At
		if crash.Kind != plan.Crash || sent <= crash.At || sent >= crash.At+crash.For || c.Result.Stats.Elections < 2 {
			t.Errorf("the message is not sent while the leader is down: %v", c.Result.String())
		}
		wantAcknowledged(t, c, 1)
	}},
	"../docs/internals/simulator/members.md": {func(t *testing.T, c *Case) {
		if c.Result.Stats.Marks[raisedInChaos] == 0 || c.Result.Plan.Faults[0].Arg >= uint64(chat.NewestLevel) {
			t.Errorf("the cluster is not upgraded: %v", c.Result.Stats.Marks)
		}
		wantAcknowledged(t, c, 2)
	}},
	"../docs/internals/simulator/people.md": {func(t *testing.T, c *Case) {
		if sizes := c.Result.Plan.Knobs.Sizes; sizes.KeptPosts != 2 || sizes.KeptNumbers != 3 {
			t.Errorf("sizes: %+v", sizes)
		}
	}},
	"../docs/internals/simulator/load.md": {func(t *testing.T, c *Case) {
		if s := c.Result.Stats; s.Faults[plan.Crash] != 1 || s.Elections == 0 || s.Acknowledged == 0 { // excludes set-up
			t.Errorf("no failover under load: %v", c.Result.String())
		}
	}},
	"../docs/internals/simulator.md": {func(t *testing.T, c *Case) {
		plain := c.Result.Plan
		plain.Degraded = nil
		if s := Run(plain).Stats; c.Result.Stats.Elections <= s.Elections || c.Result.Stats.Virtual < s.Virtual+5*time.Second {
			t.Errorf("the leader does not die under slow conditions: %v", c.Result.String())
		}
	}},
}

// wantAcknowledged requires that exactly n sends succeeded.
func wantAcknowledged(t *testing.T, c *Case, n int) {
	t.Helper()
	var log strings.Builder
	if err := WriteLog(&log, c); err != nil {
		t.Fatal(err)
	}
	done := regexp.MustCompile(`send "[^"]*" to "[^"]*": done`).FindAllString(log.String(), -1)
	if got := len(slices.Compact(done)); got != n {
		t.Errorf("%d messages were acknowledged, want %d:\n%s", got, n, PassReport(&c.Result, ""))
	}
}

// Every JSON example in the simulator's documentation is a plan that passes and does what its text claims.
func TestDocumentedPlans(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	pages, err := filepath.Glob("../docs/internals/simulator/*.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, page := range append(pages, "README.md", "../README.md", "../CONTRIBUTING.md", "../docs/internals/simulator.md",
		"../docs/internals/mutants.md", "../docs/internals/testing.md") {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		examples := regexp.MustCompile("(?s)```json\r?\n(.*?)```").FindAllStringSubmatch(string(text), -1)
		claims := documentedPlans[filepath.ToSlash(page)]
		if len(examples) != len(claims) {
			t.Fatalf("%s has %d example plans, but documentedPlans checks %d", page, len(examples), len(claims))
		}
		for i, example := range examples {
			t.Run(filepath.Base(page), func(t *testing.T) { claims[i](t, runExample(t, example[1])) })
		}
	}
}

// runExample runs a plan, or some fields of a plan, and requires that it passes with nothing skipped.
func runExample(t *testing.T, text string) *Case {
	t.Helper()
	if !strings.HasPrefix(text, "{") {
		text = "{" + text + "}"
	}
	p, err := ReadPlan(strings.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	c := NewCase(p)
	if c.Result.Failure != nil {
		t.Fatal(Card(&c))
	}
	if skipped := LeftOut(&c.Result); len(skipped) > 0 {
		t.Errorf("skipped: %q", skipped)
	}
	return &c
}
