package sim

import (
	"bytes"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/internal/testing/tier"
	"parley/sim/internal/client"
	"parley/sim/plan"
)

// enough is from how many seeds on every mark that is not rare must have been hit. A smaller sweep, of at
// least few seeds, must hit three in four.
const enough, few = 10_000, 40

// A sweep hits the marks, so it sees what it is meant to see. The table of hits, in how many seeds and how
// often in all:
//
//	go test ./sim -run TestMarks -count=1 -v -timeout 1h -seeds=1-10000
func TestMarks(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	from, to := seedRange(t, few)
	in, times := map[Mark]int{}, map[Mark]int{}
	for seed := from; seed <= to; seed++ {
		r := runSeed(seed, Profile(*profileFlag))
		for m, n := range r.Stats.Marks {
			in[m]++
			times[m] += n
		}
	}
	seeds := to - from + 1
	var missed []string
	common := 0
	table := &strings.Builder{}
	usual, seldom := Marks()
	all := append(usual, seldom...)
	for _, m := range all {
		rare := ""
		if slices.Contains(seldom, m) {
			rare = " (rare)"
		} else {
			common++
		}
		if in[m] == 0 && rare == "" {
			missed = append(missed, string(m))
		}
		fmt.Fprintf(table, "\n%8d seeds %9d times  %s%s", in[m], times[m], m, rare)
	}
	t.Logf("%d marks in %d seeds, %d not hit:%s", len(all), seeds, len(missed), table)
	switch {
	case seeds >= enough && len(missed) > 0:
		t.Errorf("%d seeds never came to: %s", seeds, strings.Join(missed, "; "))
	case seeds >= few && len(missed) > common/4:
		t.Errorf("%d seeds never came to %d of %d marks: %s", seeds, len(missed), common, strings.Join(missed, "; "))
	}
}

// No checker sleeps: in a small sweep each has looked.
func TestEveryCheckerLooks(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	var all Evaluations
	for seed := range uint64(len(ran)) {
		r := runSeed(seed, plan.Lite)
		for i, n := range r.Stats.Checks {
			all[i] += n
		}
	}
	for i, n := range all {
		if n == 0 {
			t.Errorf("%v has never looked", Checkers()[i])
		}
	}
	t.Logf("%v", &all)
}

// A few dozen seeds ask for all there is to ask, and meet all there is to meet: a generator that leaves
// something out would pass every other test. (Which marks are reached is asked of ten thousand: fleet.)
func TestSeedsDoAllThereIs(t *testing.T) {
	tier.Slow(t)
	ops, faults := map[OpKind]int{}, map[FaultKind]int{}
	var all Stats
	for seed := range uint64(len(ran)) {
		r := runSeed(seed, plan.Lite)
		for _, o := range r.Plan.Ops {
			ops[o.Kind]++
		}
		for _, k := range FaultKinds() {
			faults[k] += r.Stats.Faults[k]
		}
		all.Lost += r.Stats.Lost
		all.Doubled += r.Stats.Doubled
		all.Late += r.Stats.Late
		all.Replayed += r.Stats.Replayed
		all.Snapshots += r.Stats.Snapshots
	}
	for _, k := range generatedOps() {
		if ops[k] == 0 {
			t.Errorf("no seed asks for %q", k)
		}
	}
	for k, n := range faults {
		// Some faults wait for a rare moment, so any change of timing may move them to a later seed.
		// Others are too expensive for lite runs.
		for _, profile := range []Profile{plan.Lite, plan.Std} {
			for seed := uint64(len(ran)); n == 0 && seed < 400; seed++ {
				p := Generate(seed, profile)
				if slices.ContainsFunc(p.Faults, func(f Fault) bool { return f.Kind == k }) {
					n = Run(p).Stats.Faults[k]
				}
			}
		}
		if n == 0 {
			t.Errorf("no fault %q struck", k)
		}
	}
	if all.Lost == 0 || all.Doubled == 0 || all.Late == 0 || all.Replayed == 0 || all.Snapshots == 0 {
		t.Errorf("lost %d, doubled %d, late %d, repeats answered %d, snapshots %d", all.Lost, all.Doubled, all.Late, all.Replayed, all.Snapshots)
	}
}

// No seed draws what Parley does not promise to survive; a plan written by hand may hold it.
func TestNoSeedDrawsWhatIsForHands(t *testing.T) {
	tier.Slow(t)
	if slices.Contains(FaultKinds(), plan.LyingDisk) {
		t.Errorf("%s is among the faults of seeds: %v", plan.LyingDisk, FaultKinds())
	}
	for seed := range uint64(50) {
		for _, f := range Generate(seed, plan.Std).Faults {
			if !slices.Contains(FaultKinds(), f.Kind) {
				t.Errorf("seed %d draws %v", seed, f)
			}
		}
	}
}

// A canary fails whatever its seed, and by the checker that guards what a disk acknowledges.
func TestEveryCanaryDies(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	for seed := range uint64(25) {
		p := Canary(seed)
		if err := p.Check(); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		if r := Run(p); r.Failure == nil || r.Failure.Checker != "durable-ack" {
			t.Errorf("seed %d: %v", seed, r.Failure)
		}
		p.Faults = nil
		if r := Run(p); r.Failure != nil {
			t.Errorf("seed %d without its lie: %v", seed, r.Failure)
		}
	}
}

// A checker that is not heard leaves what it would have said to the others. What a lying disk does is
// seen by several, its own replica among them: when it starts again, its peers have seen more than it holds.
func TestACheckerCanBeLeftOut(t *testing.T) {
	tier.Slow(t)
	p := Canary(1)
	p.Faults = append(p.Faults, Fault{ID: 2, Kind: plan.Crash, On: "n2", At: 2 * p.Faults[0].At, For: p.Faults[0].For})
	var spoke []string
	for range 4 {
		r := RunWith(p, Options{Without: spoke})
		if r.Failure == nil {
			break
		}
		if slices.Contains(spoke, r.Failure.Checker) {
			t.Fatalf("%s was left out and spoke: %v", r.Failure.Checker, r.Failure)
		}
		spoke = append(spoke, r.Failure.Checker)
	}
	if len(spoke) < 2 || !slices.Contains(spoke, "halt") {
		t.Errorf("one after the other spoke: %q", spoke)
	}
}

// A plan without a kind of fault has all others, with their own draws; what does not exist is refused.
func TestAKindOfFaultCanBeLeftOut(t *testing.T) {
	tier.Nightly(t, "sweeps")
	t.Parallel()
	p := Generate(8, plan.Lite)
	for _, f := range slices.CompactFunc(slices.Clone(p.Faults), func(a, b Fault) bool { return a.Kind == b.Kind }) {
		less, err := p.Without(string(f.Kind), "loss")
		if err != nil {
			t.Fatal(err)
		}
		if len(less.Faults) == len(p.Faults) || less.Network.LossPpm != 0 {
			t.Errorf("without %s: %d of %d faults, loss %d", f.Kind, len(less.Faults), len(p.Faults), less.Network.LossPpm)
		}
		if r := Run(less); r.Stats.Faults[f.Kind] != 0 {
			t.Errorf("without %s it struck %d times", f.Kind, r.Stats.Faults[f.Kind])
		}
	}
	if _, err := p.Without("rain"); err == nil || !strings.Contains(err.Error(), `no fault "rain"`) {
		t.Errorf("without rain: %v", err)
	}
}

// What struck is a plan of its own, which no longer depends on who leads or on what happens, and runs the same.
func TestThePinnedPlanRunsTheSame(t *testing.T) {
	tier.Nightly(t, "sweeps")
	t.Parallel()
	waited := 0
	for seed := range uint64(24) {
		r := runSeed(seed, plan.Lite)
		for _, f := range r.Plan.Faults {
			if f.When != "" {
				waited++
			}
		}
		for _, f := range r.Pinned.Faults {
			if kind, _ := f.On.Place(); f.On != "" && kind == 0 {
				t.Errorf("seed %d: %v is not pinned", seed, f)
			}
		}
		again := Run(r.Pinned)
		first, second := r.Stats, again.Stats
		first.Events, second.Events = 0, 0 // faults that hit nobody were some
		if !reflect.DeepEqual(first, second) {
			t.Errorf("seed %d: %+v\npinned: %+v", seed, first, second)
		}
	}
	if waited == 0 {
		t.Error("no fault waited for anything")
	}
}

// Some kinds of faults change a world by being planned: they bring spare machines, operators or a drill.
func TestFaultsThatNeverStruckStillShapeThePinnedPlan(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	p := Generate(1, plan.Lite)
	p.Spares = 1
	p.Faults = nil
	for i, kind := range []FaultKind{plan.AddServer, "push-uneven"} {
		p.Faults = append(p.Faults, Fault{ID: uint64(i + 1), Kind: kind, At: p.Chaos + Span(time.Hour), For: Span(time.Second)})
	}
	r := Run(p)
	if r.Failure != nil || len(r.Pinned.Faults) != 0 {
		t.Fatalf("failure %v, struck %v", r.Failure, r.Pinned.Faults)
	}
	saved, err := ReadPlan(bytes.NewReader(r.Pinned.Encode()))
	if err != nil {
		t.Fatal(err)
	}
	again := Run(saved)
	if again.Pinned.Machines() != p.Machines() || again.Trace != r.Trace {
		t.Errorf("%d machines and trace %x, want %d and %x", again.Pinned.Machines(), again.Trace, p.Machines(), r.Trace)
	}
}

// generatedOps returns the kinds of operations, without those that only saved plans contain.
func generatedOps() []OpKind {
	return slices.DeleteFunc(Options{}.catalog().Ops, func(kind OpKind) bool {
		return slices.ContainsFunc(client.MoveTopics(), func(m client.MoveTopic) bool { return m.Kind == kind && m.Topic != "" })
	})
}
