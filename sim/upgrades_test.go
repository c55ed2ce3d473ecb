package sim

import (
	"fmt"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/internal/testing/tier"
	"parley/sim/internal/check"
	"parley/sim/plan"
)

const raisedInChaos Mark = "level raised during the chaos, over what an old release has stored"

// Many worlds begin at the last release's level, store something there, and raise the level while faults strike.
func TestWorldsUpgradeDuringChaos(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	raised := 0
	for seed := range uint64(len(ran)) {
		r := runSeed(seed, plan.Lite)
		raised += min(1, r.Stats.Marks[raisedInChaos])
	}
	if raised < len(ran)/6 {
		t.Errorf("%d of %d lite worlds upgrade during the chaos, want one in six", raised, len(ran))
	}
}

// No feature keeps its worlds from beginning with the last release: each operation is in some plan that
// upgrades from there.
func TestEveryOperationMeetsAnUpgrade(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	catalog := Options{}.catalog()
	kinds := generatedOps()
	met := map[OpKind]bool{}
	for seed := uint64(0); seed < 1000 && len(met) < len(kinds); seed++ {
		if p := catalog.Generate(seed, plan.Lite); p.Has(plan.Upgrade) {
			for _, op := range p.Ops {
				met[op.Kind] = true
			}
		}
	}
	for _, kind := range kinds {
		if !met[kind] {
			t.Errorf("no plan with %q upgrades", kind)
		}
	}
}

// A cluster of an old release stays at its level, although operators ask for more, until an upgrade has
// restarted all servers.
func TestOldReleaseKeepsItsLevelUntilTheUpgrade(t *testing.T) {
	t.Parallel()
	for upgrade, want := range map[string]uint8{
		"": chat.NewestLevel - 1, `, {"kind": "upgrade", "at": "1500ms"}`: chat.NewestLevel,
	} {
		ops := strings.Repeat(`{"client": 0, "op": "operate", "rest": "200ms"}, `, 6)
		p, err := ReadPlan(strings.NewReader(fmt.Sprintf(`{"chaos": "3s", "faults": [{"kind": "old-release", "arg": %d}%s],
			"ops": [%s{"client": 1, "op": "send"}]}`, chat.NewestLevel-1, upgrade, ops)))
		if err != nil {
			t.Fatal(err)
		}
		w := Options{}.newWorld(p)
		w.Live()
		r := w.Result()
		inChaos := r.Stats.Marks[raisedInChaos] > 0
		if r.Failure != nil || w.Checks.Level() != want || inChaos != (upgrade != "") {
			t.Errorf("with %q: level %d, want %d; raised during the chaos: %t; %v",
				upgrade, w.Checks.Level(), want, inChaos, r.Failure)
		}
	}
}

// Without an operator, the level rises from the previous release, despite a downgrade, a change of leader and failing backups
// during the waiting period.
func TestLevelRisesAutomatically(t *testing.T) {
	t.Parallel()
	met := map[Mark]int{}
	for seed := range 14 {
		const level = chat.NewestLevel - 1
		arg := 3 + seed%2*4 // failing backups delay the raise so much that they can hide a short wait
		p, err := ReadPlan(strings.NewReader(fmt.Sprintf(`{"seed": %d, "chaos": "9s", "faults": [
			{"kind": "old-release", "arg": %d}, {"kind": "upgrade", "at": "1500ms"},
			{"kind": "automatic-upgrade", "for": "4s", "arg": %d}], "ops": [{"client": 1, "op": "send"}]}`,
			seed, level, arg)))
		if err != nil {
			t.Fatal(err)
		}
		w := Options{}.newWorld(p)
		w.Live()
		r := w.Result()
		if r.Failure != nil || w.Checks.Level() != chat.NewestLevel || r.Stats.Marks[raisedAutomatically] == 0 {
			t.Errorf("seed %d: level %d, %v", seed, w.Checks.Level(), r.Failure)
		}
		for mark, n := range r.Stats.Marks {
			met[mark] += n
		}
	}
	for _, mark := range []Mark{
		"server downgraded while the cluster waits to raise its level",
		"leader crashes while the cluster waits to raise its level",
		"backup before an automatic raise fails",
	} {
		if met[mark] < 3 {
			t.Errorf("%q was reached %d times, want at least 3", mark, met[mark])
		}
	}
}

const raisedAutomatically Mark = "leader raises the level without an operator"

// Generated plans with an automatic upgrade pass, and most of them raise the level without a request.
func TestGeneratedPlansUpgradeAutomatically(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	const plans = 10
	catalog := Options{}.catalog()
	raised := 0
	for seed, found := uint64(0), 0; found < plans; seed++ {
		if p := catalog.Generate(seed, Lite); p.Has(plan.AutomaticUpgrade) {
			found++
			r := runSeed(seed, Lite)
			if r.Failure != nil {
				t.Errorf("seed %d: %v", seed, r.Failure)
			}
			raised += min(1, r.Stats.Marks[raisedAutomatically])
		}
	}
	if raised < plans/2 {
		t.Errorf("%d of %d runs raise the level automatically, want half", raised, plans)
	}
}

// A new cluster reaches the floor and serves its clients, although the first leaders that propose the raise fail.
func TestFloorIsReachedAcrossLeaderChanges(t *testing.T) {
	t.Parallel()
	met := map[Mark]int{}
	for seed := range 12 {
		kind := []FaultKind{plan.CrashWhen, plan.PauseWhen, plan.IsolateWhen}[seed%3]
		fault := fmt.Sprintf(`{"kind": %q, "on": "that one", "when": %q, "for": "1s", "nth": `, kind, check.FloorProposed)
		p, err := ReadPlan(strings.NewReader(fmt.Sprintf(`{"seed": %d, "voters": %d, "chaos": "5s",
			"network": {"delay_min": "1ms", "delay_max": "20ms", "streams": true}, "faults": [%s1}, %[3]s2}],
			"ops": [{"client": 0, "op": "peek"}, {"client": 1, "op": "send"}]}`, seed, []int{1, 3, 3, 5}[seed%4], fault)))
		if err != nil {
			t.Fatal(err)
		}
		w := Options{}.newWorld(p)
		w.Live()
		r := w.Result()
		if r.Failure != nil || w.Checks.Level() != chat.FloorLevel || r.Stats.Faults[kind] == 0 || r.Stats.Acknowledged == 0 {
			t.Errorf("seed %d: level %d, %v: %v", seed, w.Checks.Level(), r.String(), r.Failure)
		}
		for mark, n := range r.Stats.Marks {
			met[mark] += min(n, 1)
		}
	}
	if n := met["a later leader proposes the lowest feature level that serves clients"]; n < 3 {
		t.Errorf("a later leader had to propose the raise in %d runs, want at least 3", n)
	}
}

// A plan that was saved with a release below the floor still loads, and runs with the oldest supported release.
func TestPlanOfAnOlderReleaseRunsAtTheFloor(t *testing.T) {
	t.Parallel()
	p, err := ReadPlan(strings.NewReader(`{"chaos": "2s", "knobs": {"adaptive": true, "distant": true, "cut_with_rows": true,
		"track_lost": true, "count_queued": true}, "faults": [{"kind": "old-release", "arg": 6}, {"kind": "founded-with-rooms"}]}`))
	if err != nil {
		t.Fatal(err)
	}
	w := Options{}.newWorld(p)
	w.Live()
	if r := w.Result(); r.Failure != nil || w.Checks.Level() != chat.FloorLevel {
		t.Errorf("level %d: %v", w.Checks.Level(), r.Failure)
	}
}
