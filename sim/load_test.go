package sim

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"parley/internal/testing/tier"
	"parley/sim/plan"
)

func loadPlan(t *testing.T, load, faults string) Plan {
	t.Helper()
	p, err := ReadPlan(strings.NewReader(fmt.Sprintf(`{"chaos": "6s", "load": {%s}, "faults": [%s]}`, load, faults)))
	if err != nil {
		t.Fatal(err)
	}
	return p
}

const leaderDies = `{"at": "5.5s", "for": "10m", "kind": "crash", "on": "leader"}`

// A small team gets through each scene of the profile load. A plan that was written and read gives the same run.
func TestLoadScenes(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	for seed := range uint64(7) {
		p := Generate(seed, plan.UnderLoad)
		p.Load.Pages = 105
		p.Load.Messages = 2
		p.Load.BusyRoom = 0
		r := Run(p)
		if r.Failure != nil || len(r.Pinned.Faults) != len(p.Faults) || r.Stats.Pushed == 0 {
			t.Errorf("%v: %v\n%s", r.String(), r.Failure, strings.Join(r.Story, "\n"))
		}
		if seed > 1 {
			continue
		}
		read, err := ReadPlan(strings.NewReader(string(r.Pinned.Encode())))
		if err != nil || RunWith(read, Options{Tape: &Tape{}}).Trace != r.Trace {
			t.Errorf("seed %d runs differently from its file: %v", seed, err)
		}
	}
}

// The leader's death costs one election, and only its own pages connect again.
func TestLoadKillMovesOnlyItsPages(t *testing.T) {
	t.Parallel()
	r := Run(loadPlan(t, `"pages": 90, "messages": 5, "processors": 1`, leaderDies))
	if r.Failure != nil || r.Stats.Elections != 1 || r.Stats.Attached != 90+30 {
		t.Errorf("%d elections and %d feeds, want 1 and 120: %v", r.Stats.Elections, r.Stats.Attached, r.Failure)
	}
}

// Healthy servers keep their pages while the votes for a frozen leader's successor wait for slow disks.
func TestLoadSlowElectionKeepsPages(t *testing.T) {
	t.Parallel()
	p := loadPlan(t, `"pages": 30, "processors": 1`, `{"at": "5.1s", "for": "10m", "kind": "pause", "on": "leader"}`)
	p.Knobs.SaveMin = Span(110 * time.Millisecond)
	p.Knobs.SaveMax = Span(110 * time.Millisecond)
	if r := Run(p); r.Failure != nil {
		t.Errorf("%v\n%s", r.Failure, strings.Join(r.Story, "\n"))
	}
}

// With syncs of three seconds no page is back in time. The card tells what has happened, and the world shrinks.
func TestLoadFailureIsToldAndShrunk(t *testing.T) {
	t.Parallel()
	p := loadPlan(t, `"pages": 40, "messages": 1, "processors": 1`, leaderDies)
	p.Knobs.SaveMin = Span(3 * time.Second)
	p.Knobs.SaveMax = Span(3 * time.Second)
	small := Shrink(ShrinkOptions{Plan: p})
	if small.Signature == "" || small.Now.Plan.Load.Pages > 10 {
		t.Fatalf("%q with %d pages, want a failure with few", small.Signature, small.Now.Plan.Load.Pages)
	}
	told := Case{Tape: &Tape{}}
	told.Result = RunWith(small.Now.Plan, Options{Tape: told.Tape})
	card := Card(&told)
	for _, want := range []string{"FAIL availability", "crash of n1", "% busy"} {
		if !strings.Contains(card, want) {
			t.Errorf("the card lacks %q:\n%s", want, card)
		}
	}
	if err := WriteReport(&strings.Builder{}, &told); err != nil {
		t.Error(err)
	}
}

// A load that the survivors cannot carry gets no verdict.
func TestLoadBeyondCapacity(t *testing.T) {
	r := Run(loadPlan(t, `"pages": 1000, "messages": 1000, "processors": 1`, ""))
	if r.Failure == nil || r.Failure.Checker != "budget" || !strings.Contains(r.Failure.Text, "fewer pages") {
		t.Errorf("got %v, want advice", r.Failure)
	}
}

// A plan with a load is refused if it has something that such a world cannot do.
func TestLoadPlanIsChecked(t *testing.T) {
	const good = `"load": {"pages": 9, "processors": 1}, `
	for _, bad := range [][2]string{
		{`"load": {}`, "0 pages"},
		{`"load": {"pages": 9}`, "0 processors"},
		{`"load": {"pages": 9, "processors": 1, "speeds": [0]}`, "speeds"},
		{`"load": {"pages": 9, "processors": 1, "messages": -1}`, "messages"},
		{good + `"ops": [{"op": "send"}]`, "no ops"},
		{good + `"faults": [{"at": "6s", "kind": "wipe", "on": "n1"}]`, "want one of"},
		{good + `"faults": [{"at": "6s", "kind": "crash", "on": "laggard"}]`, "strikes"},
		{good + `"faults": [{"at": "6s", "kind": "crash", "on": "n4"}]`, "strikes"},
		{good + `"faults": [{"at": "1s", "kind": "crash", "on": "n1"}]`, "from 5s on"},
	} {
		if _, err := ReadPlan(strings.NewReader("{" + bad[0] + "}")); err == nil ||
			!strings.Contains(err.Error(), bad[1]) {
			t.Errorf("%s: got %v, want %q", bad[0], err, bad[1])
		}
	}
}

// Most worlds have all of production's switches together, and some have not.
func TestProductionSettingsAreMostCommon(t *testing.T) {
	t.Parallel()
	n := 0
	for seed := range uint64(200) {
		k := Generate(seed, plan.Lite).Knobs
		if k.TakeBursts && min(k.SlowSave, k.BusyDelay, k.KeepAway, k.StaleFor, k.ShortDelay, k.DrainEvery) > 0 {
			n++
		}
	}
	if n <= 100 || n > 160 {
		t.Errorf("%d of 200 worlds have production's switches", n)
	}
}

// The majority is lost for 4 s, long after a kill. All pages search then, and must not keep each other from returning.
func TestLoadCrowdReturnsAfterLongStall(t *testing.T) {
	tier.Nightly(t, "sweeps")
	t.Parallel()
	p := loadPlan(t, `"pages": 5000, "messages": 20, "processors": 1, "speeds": [70, 70, 70]`,
		`{"at": "6s", "for": "10m", "kind": "crash", "on": "leader"}, {"at": "33s", "for": "4s", "kind": "pause", "on": "leader+1"}`)
	p.Chaos = Span(35 * time.Second)
	if r := Run(p); r.Failure != nil || len(r.Pinned.Faults) != 2 {
		t.Errorf("%v\n%s", r.Failure, strings.Join(r.Story, "\n"))
	}
}

// Each of these plans has found a bug. With thousands of pages, they take too long for TestRegressions.
func TestLoadRegressions(t *testing.T) {
	tier.Nightly(t, "sweeps")
	t.Parallel()
	runPlans(t, "testdata/load/*.json")
}
