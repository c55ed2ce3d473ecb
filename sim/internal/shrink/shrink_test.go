package shrink

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/internal/testing/tier"
	"parley/sim/internal/cluster"
	"parley/sim/internal/result"
	"parley/sim/internal/simtest"
	"parley/sim/internal/tape"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// search returns the Search for a plan with the bug of simtest.RunPlanted.
func search(p plan.Plan) Search {
	return Search{Plan: p, Try: tryPlanted, Check: (*plan.Plan).Check, Record: func(p plan.Plan) *tape.Tape {
		recorded := &tape.Tape{}
		simtest.RunPlanted(p, world.Config{Config: cluster.Config{Tape: recorded}})
		return recorded
	}}
}

func tryPlanted(trials []Candidate, good func(result.Result) bool) []result.Result {
	out := make([]result.Result, len(trials))
	for i, tr := range trials {
		if err := tr.Plan.Check(); err != nil {
			panic(fmt.Sprintf("a candidate is no plan: %v\n%s", err, tr.Plan.Encode()))
		}
		if out[i] = simtest.RunPlanted(tr.Plan, world.Config{Config: cluster.Config{Events: tr.Events}}); good(out[i]) {
			break
		}
	}
	return out
}

// Shrinking reduces a plan with hundreds of items to the one that matters, and reports its passes.
func TestAPlantedBugIsMadeSmall(t *testing.T) {
	tier.Slow(t)
	p := simtest.Planted()
	s := search(p).Run()
	now := &s.Now.Plan
	if !s.Whole || s.Now.Signature() != s.Signature || s.Now.Signature() != s.Was.Signature() {
		t.Fatalf("%q became %q, whole %t", s.Was.Signature(), s.Now.Signature(), s.Whole)
	}
	crash := func(f plan.Fault) bool { return f.Kind == plan.Crash && f.On == "n2" }
	if len(now.Faults) > 3 || !slices.ContainsFunc(now.Faults, crash) {
		t.Errorf("faults %v, want the crash of n2 and at most two more", now.Faults)
	}
	if len(now.Ops) > 1 || now.Voters > 3 || now.Chaos >= p.Chaos || !now.Still {
		t.Errorf("there is more to take away:\n%s", now.Encode())
	}
	if err := now.Check(); err != nil {
		t.Errorf("what is left is no plan: %v", err)
	}
	for _, o := range s.Others {
		if o.Signature() == s.Signature || o.Failure == nil {
			t.Errorf("among the others: %v", o.Failure)
		}
	}
	t.Logf("%d items became %d in %d trials", p.Items(), now.Items(), s.Tried)

	// The result doesn't depend on the order in which trials run, so run them in reverse.
	backwards := func(trials []Candidate, _ func(result.Result) bool) []result.Result {
		out := make([]result.Result, len(trials))
		for i := len(trials) - 1; i >= 0; i-- {
			out[i] = tryPlanted(trials[i:i+1], func(result.Result) bool { return true })[0]
		}
		return out
	}
	other := search(p)
	other.Try = backwards
	again := other.Run()
	if !bytes.Equal(again.Now.Plan.Encode(), now.Encode()) || again.Tried != s.Tried {
		t.Errorf("tried backwards it becomes another plan, after %d trials instead of %d", again.Tried, s.Tried)
	}
}

// Shrinking must not let a rollback affect a majority, because the plan would then fail without any bug.
func TestRollbackStaysLimitedToAMinority(t *testing.T) {
	p := simtest.Calm(3)
	p.Knobs.SurveyWait = plan.Span(200 * time.Millisecond)
	p.Faults = []plan.Fault{{ID: 1, At: p.Chaos / 2, Kind: plan.OldImage, On: "n1"}}
	s := search(p)
	s.Try = func(trials []Candidate, _ func(result.Result) bool) (out []result.Result) {
		for _, trial := range trials {
			r := result.Result{Plan: trial.Plan}
			if trial.Plan.Has(plan.OldImage) {
				r.Failure = &result.Failure{Checker: "crash"}
			}
			out = append(out, r)
		}
		return out
	}
	s.Record = func(plan.Plan) *tape.Tape { return &tape.Tape{} }
	if shrunk := s.Run().Now.Plan; shrunk.Knobs.SurveyWait == 0 || shrunk.Voters != 1 {
		t.Errorf("want one voter and a survey:\n%s", shrunk.Encode())
	}
}

// The search stops at the caller's limit, and returns the smallest plan so far.
func TestAMinimizerCanBeStopped(t *testing.T) {
	p := simtest.Planted()
	short := search(p)
	short.Most = 5
	few := short.Run()
	if few.Whole || few.Tried > 5+batchSize || few.Now.Signature() != few.Signature {
		t.Errorf("of 5 trials: %d, whole %t", few.Tried, few.Whole)
	}
	calls := 0
	ended := search(p)
	ended.Try = func(trials []Candidate, good func(result.Result) bool) []result.Result {
		if calls++; calls > 3 {
			return nil
		}
		return tryPlanted(trials, good)
	}
	s := ended.Run()
	if s.Whole || calls > 4 || s.Now.Signature() != s.Signature {
		t.Errorf("called %d times after the end, whole %t", calls, s.Whole)
	}
	if s := search(simtest.Calm(3)).Run(); s.Signature != "" || s.Tried != 0 {
		t.Errorf("a plan that does not fail: %q, %d trials", s.Signature, s.Tried)
	}
}

// ddmin finds parts that only matter together, wherever they are.
func TestThinKeepsWhatBelongsTogether(t *testing.T) {
	for _, want := range [][]uint64{{}, {1}, {40}, {1, 40}, {3, 17, 18, 33}} {
		p := simtest.Calm(1)
		p.Faults = nil
		for id := range uint64(40) {
			p.Faults = append(p.Faults, plan.Fault{ID: id + 1, Kind: plan.PowerCut, At: plan.Span(time.Hour)})
		}
		try := func(trials []Candidate, _ func(result.Result) bool) []result.Result {
			var out []result.Result
			for _, tr := range trials {
				var ids []uint64
				for _, f := range tr.Plan.Faults {
					ids = append(ids, f.ID)
				}
				r := result.Result{Plan: tr.Plan}
				if !slices.ContainsFunc(want, func(id uint64) bool { return !slices.Contains(ids, id) }) {
					r.Failure = &result.Failure{Checker: "test", Rule: "all of them"}
				}
				out = append(out, r)
			}
			return out
		}
		s := shrinker{o: Search{Try: try, Most: 10_000}, out: Shrunk{Signature: "test | all of them",
			Now: result.Result{Plan: p, Failure: &result.Failure{Checker: "test", Rule: "all of them"}}}}
		s.thinFaults()
		var left []uint64
		for _, f := range s.plan().Faults {
			left = append(left, f.ID)
		}
		if !slices.Equal(left, want) && len(left)+len(want) > 0 {
			t.Errorf("left %v, want %v", left, want)
		}
	}
}

// A saved plan can be parsed again, and its note describes the failure.
func TestAKeptPlanIsAPlan(t *testing.T) {
	tier.Slow(t)
	s := search(simtest.Planted()).Run()
	name, p := s.Keep()
	again, err := simtest.Catalog().Read(bytes.NewReader(p.Encode()))
	if err != nil || !samePlan(&again, &p) {
		t.Errorf("%v\n%s", err, p.Encode())
	}
	if !strings.HasPrefix(name, "durable-ack-") || !strings.HasSuffix(name, ".json") ||
		!strings.Contains(p.Note, "disk") {
		t.Errorf("it is called %q, its note is %q", name, p.Note)
	}
}

// The deviations that are listed for a random run are those that occurred in it.
func TestTheAccidentsOfARunAreFound(t *testing.T) {
	p := simtest.Calm(9)
	p.Network.LossPpm = 20_000
	p.Network.DupPpm = 20_000
	p.Network.LatePpm = 5_000
	recorded := &tape.Tape{}
	r := simtest.RunPlanted(p, world.Config{Config: cluster.Config{Tape: recorded}})
	count := map[plan.Accident]uint64{}
	for _, d := range recordedDeviations(&p, recorded, false) {
		count[d.Do]++
	}
	s := &r.Stats
	foundAll := count[plan.Lose] == s.Lost && count[plan.Double] == s.Doubled && count[plan.Late] == s.Late
	hadEachKind := s.Lost != 0 && s.Doubled != 0 && s.Late != 0
	if !foundAll || !hadEachKind {
		t.Errorf("found %v, there were %d lost, %d doubled, %d late", count, s.Lost, s.Doubled, s.Late)
	}
}
