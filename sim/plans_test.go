package sim

import (
	"bytes"
	"strings"
	"testing"

	"parley/internal/testing/tier"
	"parley/sim/plan"
)

// A plan that was written and read again is the same plan, and runs the same.
func TestAPlanSurvivesItsFile(t *testing.T) {
	tier.Nightly(t, "sweeps")
	t.Parallel()
	for _, profile := range []Profile{plan.Lite, plan.Std, plan.Long} {
		for seed := range uint64(20) {
			p := Generate(seed, profile)
			if err := p.Check(); err != nil {
				t.Fatalf("seed %d %s: what was generated is refused: %v", seed, profile, err)
			}
			again, err := ReadPlan(bytes.NewReader(p.Encode()))
			if err != nil {
				t.Fatalf("seed %d %s: %v\n%s", seed, profile, err, p.Encode())
			}
			if !bytes.Equal(again.Encode(), p.Encode()) {
				t.Errorf("seed %d %s: written twice, and differs", seed, profile)
			}
			if profile == plan.Lite && seed < 3 {
				if a, b := Run(p), Run(again); a.Trace != b.Trace {
					t.Errorf("seed %d: trace %016x, from the file %016x", seed, a.Trace, b.Trace)
				}
			}
		}
	}
}

// Plans that make no sense are refused, with the reason.
func TestBadPlansAreRefused(t *testing.T) {
	p := Generate(1, plan.Lite)
	good := string(p.Encode())
	for _, c := range []struct{ from, to, why string }{
		{`"format": 1`, `"format": 9`, "its format is 9"},
		{`"format": 1`, `"colour": 1`, "unknown field"},
		{`"voters": `, `"voters": 9`, "voters, want 1 to 7"},
		{`"chaos": "8s"`, `"chaos": "-8s"`, "negative"},
		{`"chaos": "8s"`, `"chaos": "soon"`, "invalid duration"},
		{`"chaos": "8s"`, `"chaos": "800000h"`, "want at most"},
		{`"window": `, `"window": -`, "window"},
		{`"op":"send"`, `"op":"sing"`, `no op "sing"`},
		{`"client":1`, `"client":60`, "no client 60"},
		{`"faults": [`, `"faults": [{"id":1,"at":"1s","kind":"flood"},`, `no fault "flood"`},
		{`"faults": [`, `"faults": [{"id":1,"at":"1s","kind":"crash","on":"n9"},`, "want a replica"},
		{`"faults": [`, `"faults": [{"id":1,"at":"1s","kind":"crash","on":"n"},`, "want a replica"},
		{`"faults": [`, `"faults": [{"id":1,"at":"1s","kind":"crash"},`, "want somebody"},
		{`"faults": [`, `"faults": [{"id":1,"at":"1s","kind":"client-crash","on":"n1"},`, "want a client"},
		{`"faults": [`, `"faults": [{"id":1,"kind":"old-release","arg":200},`, "feature level 200"},
		{`"faults": [`, `"faults": [{"id":1,"after":"1s","kind":"power-cut"},`, `"after" without "when"`},
		{"{", "[", "read a plan"},
	} {
		bad := strings.Replace(good, c.from, c.to, 1)
		if bad == good {
			t.Errorf("%s is not in the plan", c.from)
		}
		if _, err := ReadPlan(strings.NewReader(bad)); err == nil || !strings.Contains(err.Error(), c.why) {
			t.Errorf("%s: %v, want %q", c.to, err, c.why)
		}
	}
	if _, err := ReadPlan(strings.NewReader(good + good)); err == nil {
		t.Error("two plans in a file are read as one")
	}
}

// A plan written by hand says what matters, and runs.
func TestPlansByHandHaveDefaults(t *testing.T) {
	p, err := ReadPlan(strings.NewReader(`{"seed": 7,
		"faults": [{"at": "1s", "for": "500ms", "kind": "crash", "on": "leader"}, {"at": "1s", "for": "1s", "kind": "pause", "on": "n2"}],
		"ops": [{"client": 0, "op": "send", "to": 1, "rest": "1s"}, {"client": 1, "op": "history"}]}`))
	if err != nil {
		t.Fatal(err)
	}
	if p.Faults[0].ID == p.Faults[1].ID || p.Ops[0].ID == p.Ops[1].ID || p.Ops[0].ID == 0 {
		t.Errorf("ids: %+v %+v", p.Faults, p.Ops)
	}
	if r := Run(p); r.Failure != nil || r.Stats.Faults["crash"] != 1 || r.Stats.Acknowledged < 2 {
		t.Errorf("%v", &r)
	}
}

func FuzzReadPlan(f *testing.F) {
	p := Generate(1, plan.Lite)
	f.Add(p.Encode())
	f.Add([]byte(`{"format":1}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		p, err := ReadPlan(bytes.NewReader(data))
		if err != nil {
			return
		}
		if _, err := ReadPlan(bytes.NewReader(p.Encode())); err != nil {
			t.Errorf("what was read is not read again: %v", err)
		}
	})
}

// No two faults of a generated plan have one id, because their draws hang on it, and the playground removes a fault by it.
func TestGeneratedFaultsHaveIDsOfTheirOwn(t *testing.T) {
	t.Parallel()
	for seed := range uint64(300) {
		for _, profile := range []Profile{plan.Lite, plan.Std} {
			kinds := map[uint64]FaultKind{}
			for _, f := range Generate(seed, profile).Faults {
				if other, taken := kinds[f.ID]; taken {
					t.Errorf("seed %d, %s: %s and %s have the id %d", seed, profile, other, f.Kind, f.ID)
				}
				kinds[f.ID] = f.Kind
			}
		}
	}
}
