package sim

import (
	"strings"
	"testing"
)

// Each plan ends with the members that its operators have asked for, and passes all checkers on the way.
func TestMembersChange(t *testing.T) {
	for _, c := range []struct {
		plan, want string
		mark       Mark
	}{
		{`"voters": 1, "faults": [{"at": "1s", "kind": "add-server"}]`, "voters [n1 n2 n3]", LearnerPromoted},
		{`"faults": [{"at": "1s", "kind": "add-server", "arg": 1}]`, "voters [n1 n2 n3], learners [n4]", ConfigAppended},
		{`"faults": [{"at": "1s", "kind": "replace-server", "on": "leader"}]`, "voters [n2 n3 n4]", JointInherited},
		{`"faults": [{"at": "1s", "kind": "replace-server", "on": "n2", "arg": 2}]`, "voters [n1 n3 n4]", BrokenRemoved},
		{`"older": [3], "faults": [{"at": "1s", "kind": "replace-server", "on": "n3", "arg": 1}]`, "voters [n1 n2 n4]", BrokenRemoved},
		{`"older": [3], "faults": [{"at": "1s", "kind": "remove-server", "on": "n2"}]`, "voters [n1 n3]", ChangeWaitsForUpgrade},
		{`"faults": [{"at": "1s", "kind": "remove-server", "on": "n1", "arg": 1}]`, "voters [n3]", LeaderRemoved},
		{`"faults": [{"at": "1s", "kind": "move-server", "on": "n1"}]`, "voters [n1 n2 n3]", AddressChanged},
		{`"faults": [{"at": "1s", "kind": "lead", "on": "n3", "for": "1s"}]`, "voters [n1 n2 n3]", TransferDone},
	} {
		p, err := ReadPlan(strings.NewReader(`{"spares": 2, "prefer": true, "chaos": "2s", ` + c.plan + "}"))
		if err != nil {
			t.Fatal(err)
		}
		w := newWorld(p, Options{})
		w.live()
		if r, got := w.result(), w.checks.members().String(); r.Failure != nil || got != c.want || r.Stats.Marks[c.mark] == 0 {
			t.Errorf("%s\nends with %s, want %s; %q %d times; failure: %v", c.plan, got, c.want, c.mark, r.Stats.Marks[c.mark], r.Failure)
		}
	}
}

// With the preference the lowest voter that runs takes over in a calm cluster; by deadlines alone it often does not.
//
//	go test ./sim -run TestTheLowestVoterTakesOver -count=1 -v -seeds=1-200
func TestTheLowestVoterTakesOver(t *testing.T) {
	from, to := seedRange(t, 6)
	for _, prefer := range []bool{false, true} {
		lowest, others := 0, 0
		for seed := from; seed <= to; seed++ {
			r := Run(Plan{Format: planFormat, Seed: seed, Voters: 3 + 2*int(seed%2), Clients: 1, Chaos: Span(5 * electionBase),
				Knobs: plainKnobs(), Network: plainNetwork(), Ops: []Op{{ID: 1, Kind: DoList}}, Failovers: true, Prefer: prefer})
			if r.Failure != nil {
				t.Fatalf("seed %d: %v", seed, r.Failure)
			}
			lowest, others = lowest+r.Stats.Marks[LowestLeads], others+r.Stats.Marks[HigherLeads]
		}
		t.Logf("prefer: %t; the lowest took over %d times of %d", prefer, lowest, lowest+others)
		if lowest == 0 || (others == 0) != prefer {
			t.Fail()
		}
	}
}
