package world

import (
	"strings"
	"testing"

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
		{`"faults": [{"at": "1s", "kind": "add-server", "arg": 1}]`, "voters [n1 n2 n3], learners [n4]", coverage.ConfigAppended},
		{`"faults": [{"at": "1s", "kind": "replace-server", "on": "leader"}]`, "voters [n2 n3 n4]", coverage.JointInherited},
		{`"faults": [{"at": "1s", "kind": "replace-server", "on": "n2", "arg": 2}]`, "voters [n1 n3 n4]", coverage.BrokenRemoved},
		{`"older": [3], "faults": [{"at": "1s", "kind": "replace-server", "on": "n3", "arg": 1}]`, "voters [n1 n2 n4]", coverage.BrokenRemoved},
		{`"older": [3], "faults": [{"at": "1s", "kind": "remove-server", "on": "n2"}]`, "voters [n1 n3]", coverage.ChangeWaitsForUpgrade},
		{`"faults": [{"at": "1s", "kind": "remove-server", "on": "n1", "arg": 1}]`, "voters [n3]", coverage.LeaderRemoved},
		{`"faults": [{"at": "1s", "kind": "move-server", "on": "n1"}]`, "voters [n1 n2 n3]", coverage.AddressChanged},
		{`"faults": [{"at": "1s", "kind": "lead", "on": "n3", "for": "1s"}]`, "voters [n1 n2 n3]", coverage.TransferDone},
	} {
		p, err := CatalogOf(Features).Read(strings.NewReader(`{"spares": 2, "prefer": true, "chaos": "2s", ` + c.plan + "}"))
		if err != nil {
			t.Fatal(err)
		}
		w := start(p)
		w.Live()
		if r, got := w.Result(), w.Checks.Members().String(); r.Failure != nil || got != c.want || r.Stats.Marks[c.mark] == 0 {
			t.Errorf("%s\nends with %s, want %s; %q %d times; failure: %v", c.plan, got, c.want, c.mark, r.Stats.Marks[c.mark], r.Failure)
		}
	}
}
