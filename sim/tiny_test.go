package sim

import (
	"flag"
	"slices"
	"testing"
	"time"

	lin "parley/linearizability"
	"parley/sim/plan"
)

var tinyFlag = flag.String("tiny", "", "with -history: run the small example world with this name (tiny_test.go lists them)")

// tinyWorlds are worlds whose histories are small enough for linearizability's tests to corrupt in every way: two people,
// few commands, close together. Their histories are kept in linearizability/testdata/tiny.
var tinyWorlds = map[string]struct {
	seed    uint64
	multi   bool
	keep    int // of the faults that the seed drew
	scripts [2][]OpKind
}{
	"talk":     {3, false, 0, [2][]OpKind{{plan.DoSend, plan.DoSend, plan.DoHistory}, {plan.DoSend, plan.DoList}}},
	"recreate": {5, false, 0, [2][]OpKind{{plan.DoSend, plan.DoSend, plan.DoHistory}, {plan.DoSend, plan.DoDelete, plan.DoSend}}},
	"logout":   {8, false, 0, [2][]OpKind{{plan.DoSend, plan.DoHistory, plan.DoSend}, {plan.DoSend, plan.DoLogout, plan.DoHistory}}},
	"cursors":  {8, false, 0, [2][]OpKind{{plan.DoSend}, {plan.DoLogout, plan.DoLogout}}},
	"takeover": {9, false, 0, [2][]OpKind{{plan.DoSend, plan.DoHistory}, {plan.DoTakeover, plan.DoSend}}},
	"multi":    {11, true, 0, [2][]OpKind{{plan.DoSend, plan.DoHistory}, {plan.DoTakeover, plan.DoSend}}},
	"faults":   {23, false, 4, [2][]OpKind{{plan.DoSend, plan.DoSend, plan.DoSend, plan.DoHistory}, {plan.DoSend, plan.DoHistory}}},
}

func tiny(t *testing.T, name string) Plan {
	t.Helper()
	world, ok := tinyWorlds[name]
	if !ok {
		t.Fatalf("there is no tiny world %q", name)
	}
	p := Generate(world.seed, plan.Lite)
	p.Clients, p.Voters, p.Multi, p.Password = 2, 3, world.multi, false
	p.Knobs.Window, p.Knobs.Lease, p.Knobs.MaxQueue = 1, Span(time.Hour), 10_000
	p.Faults = p.Faults[:min(world.keep, len(p.Faults))]
	for i := range p.Faults {
		p.Faults[i].At = Span(time.Duration(i+1) * 300 * time.Millisecond)
	}
	p.Ops, p.Liveness, p.Older = nil, Liveness{}, nil
	p.Faults = slices.DeleteFunc(p.Faults, func(f Fault) bool {
		alone := p
		alone.Faults = []Fault{f}
		return alone.Check() != nil
	})
	for c, kinds := range world.scripts {
		for i, k := range kinds {
			op := Op{ID: uint64(c*100 + i + 1), Client: c, Kind: k, To: 1 - c, Rest: Span(time.Millisecond)}
			switch k {
			case plan.DoDelete, plan.DoLogout, plan.DoTakeover:
				op.Rest = Span(2 * time.Second) // there is something to lose
			}
			p.Ops = append(p.Ops, op)
		}
	}
	return p
}

// Tiny worlds are worlds: nothing is found in them, and their histories are as small as promised.
// One of them is written with
//
//	go test ./sim -run TestTinyWorlds -count=1 -tiny=talk -history=FILE
func TestTinyWorlds(t *testing.T) {
	for name := range tinyWorlds {
		if *tinyFlag != "" && name != *tinyFlag {
			continue
		}
		r := Run(tiny(t, name))
		if r.Failure != nil {
			t.Errorf("%s: %v", name, r.Failure)
		}
		ops := 0
		for _, e := range r.History.Events {
			if e.E == lin.Inv {
				ops++
			}
		}
		t.Logf("%s: %d operations, %v", name, ops, r.Stats.Faults)
		if ops < 8 || ops > 18 {
			t.Errorf("%s: %d operations", name, ops)
		}
		if *tinyFlag != "" && *fileFlag != "" {
			writeHistory(t, *fileFlag, &r)
		}
	}
}
