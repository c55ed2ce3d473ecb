package world

import (
	"slices"
	"strings"
	"testing"
	"time"

	"parley/internal/testing/tier"
	"parley/sim/internal/cluster"
	"parley/sim/internal/coverage"
	"parley/sim/plan"
)

// Each plan ends with the members that its operators have asked for, and passes all checkers on the way.
func TestMembersChange(t *testing.T) {
	for _, c := range []struct {
		plan, want string
		mark       plan.Mark
	}{
		{`"voters": 1, "faults": [{"at": "1s", "kind": "add-server"}]`, "voters [n1 n2 n3]", coverage.LearnerPromoted},
		{`"faults": [{"at": "1s", "kind": "add-server", "arg": 1}]`, "voters [n1 n2 n3], learners [n4]",
			coverage.ConfigAppended},
		{`"faults": [{"at": "1s", "kind": "replace-server", "on": "leader"}]`, "voters [n2 n3 n4]",
			coverage.JointInherited},
		{`"faults": [{"at": "1s", "kind": "replace-server", "on": "n2", "arg": 2}]`, "voters [n1 n3 n4]",
			coverage.BrokenRemoved},
		{`"older": [3], "faults": [{"at": "1s", "kind": "replace-server", "on": "n3", "arg": 1}]`, "voters [n1 n2 n4]",
			coverage.BrokenRemoved},
		{`"older": [3], "faults": [{"at": "1s", "kind": "remove-server", "on": "n2"}]`, "voters [n1 n3]",
			coverage.FinalAppended},
		{`"faults": [{"at": "1s", "kind": "remove-server", "on": "n1", "arg": 1}]`, "voters [n3]",
			coverage.LeaderRemoved},
		{`"faults": [{"at": "1s", "kind": "move-server", "on": "n1"}]`, "voters [n1 n2 n3]", coverage.AddressChanged},
		{`"faults": [{"at": "1s", "kind": "lead", "on": "n3", "for": "1s"}]`, "voters [n1 n2 n3]",
			coverage.TransferDone},
		{`"faults": [{"at": "1s", "kind": "late-join", "for": "500ms"}]`, "voters [n1 n2 n3]", coverage.JoinRefused},
		{`"faults": [{"at": "1s", "kind": "late-join", "arg": 3}]`, "voters [n1 n2 n3], learners [n4]",
			coverage.NewcomerStarts},
		{`"faults": [{"at": "1s", "kind": "late-join", "arg": 4}]`, "voters [n1 n2 n3]", coverage.JoinRefused},
		{`"faults": [{"at": "1s", "kind": "older-join"}]`, "voters [n1 n2 n3], learners [n4]", coverage.OlderInstalled},
		{`"faults": [{"at": "1500ms", "kind": "older-join", "arg": 3}]`, "voters [n1 n2 n3], learners [n4]",
			coverage.JoinRefused},
		{`"faults": [{"at": "500ms", "kind": "late-join", "arg": 4}, {"at": "1500ms", "kind": "wrong-change", "on": "n2", "arg": 3}]`,
			"voters [n1 n2 n3]", coverage.JoinRefused},
		{`"faults": [{"at": "1s", "kind": "wrong-change", "on": "n2", "arg": 4}]`, "voters [n1 n3 n4]",
			coverage.LearnerPromoted},
		// With seed 0, the founders begin at a level that the older version knows.
		{`"seed": 1, "newest": true, "faults": [{"at": "1500ms", "kind": "downgrade", "on": "n2", "for": "100ms"}]`,
			"voters [n1 n2 n3]", coverage.OlderStopped},
		{`"faults": [{"at": "500ms", "kind": "replace-server", "on": "n2"},
			{"kind": "lost-newcomer", "on": "that one", "when": "newcomer starts", "nth": 1, "for": "1s"}]`, "voters [n1 n3 n5]", coverage.LearnerPromoted},
		{`"faults": [{"at": "500ms", "kind": "add-server"},
			{"kind": "split-in-change", "on": "that one", "when": "joint configuration appended", "nth": 1, "for": "1s", "arg": 1}]`,
			"voters [n1 n2 n3 n4 n5]", coverage.LeaderDeposed},
	} {
		p, err := CatalogOf(Features).Read(
			strings.NewReader(`{"spares": 2, "prefer": true, "chaos": "2s", ` + c.plan + "}"),
		)
		if err != nil {
			t.Fatal(err)
		}
		w := start(p)
		w.Live()
		if r, got := w.Result(), w.Checks.Members().String(); r.Failure != nil || got != c.want ||
			r.Stats.Marks[c.mark] == 0 {
			t.Errorf("%s\nends with %s, want %s; %q %d times; failure: %v",
				c.plan, got, c.want, c.mark, r.Stats.Marks[c.mark], r.Failure)
		}
	}
}

// Changes without faults stay within their elections and pauses, and the limits are near enough to be felt.
func TestChangesAreTimed(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	for seed := range uint64(3) {
		p := calm(seed)
		p.Chaos = plan.Span(time.Second)
		p.Liveness = plan.Liveness{}
		p.Spares = 2
		p.Faults = []plan.Fault{{ID: 1, Kind: plan.TimedChanges}}
		if r := run(p); r.Failure != nil || r.Stats.Marks[coverage.ChangeTimed] == 0 || r.Stats.ChangeHeat < 5 {
			t.Errorf("seed %d: %d changes were timed, and came to %d %% of a limit; failure: %v",
				seed, r.Stats.Marks[coverage.ChangeTimed], r.Stats.ChangeHeat, r.Failure)
		}
	}
}

// A change is timed with real writes, also in a cluster that has no device left.
func TestChangesAreTimedWithoutOpenDevices(t *testing.T) {
	p := calm(1)
	p.Spares = 2
	p.Faults = []plan.Fault{{ID: 1, Kind: plan.TimedChanges}}
	w := start(p)
	w.Pool.StopClients()
	feature("timed changes").Epilogue.Run(w)
	if w.Failed() || !slices.ContainsFunc(w.Checks.Log, cluster.IsNoOpEntry) {
		t.Errorf("no write was timed among %d entries; failure: %v", len(w.Checks.Log), w.Failure())
	}
}
