package world

import (
	"bytes"
	"testing"
	"time"

	"parley/internal/testing/tier"
	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// still is a calm plan without dice.
func still(list ...plan.Deviation) plan.Plan {
	p := calm(5)
	p.Still = true
	p.Deviations = list
	return p
}

// In a still world nothing is lost, doubled or late, and every packet takes the same time.
func TestAStillWorldHasNoAccidents(t *testing.T) {
	p := still()
	p.Network.LossPpm = 500_000
	p.Network.DupPpm = 500_000
	p.Network.LatePpm = 500_000
	p.Network.SlowPpm = 500_000
	c := runTaped(p)
	s := &c.Result.Stats
	if c.Result.Failure != nil || s.Lost+s.Doubled+s.Late != 0 || s.Packets == 0 {
		t.Errorf("%v, %+v", c.Result.Failure, s)
	}
	for _, f := range c.Tape.Facts {
		if f.Kind == tape.FactSent && f.M != uint64(p.Network.DelayMin) {
			t.Fatalf("%v takes %v", f.Say, time.Duration(f.M))
		}
	}
}

// An accident that is listed happens to the packet or save that it names, and to no other.
func TestListedAccidentsHappen(t *testing.T) {
	tier.Slow(t)
	calm := runTaped(still())
	var packet, save *tape.Fact
	for i := range calm.Tape.Facts {
		f := &calm.Tape.Facts[i]
		if f.Kind == tape.FactSent && f.Say.Kind == "append" && f.Say.Index > 3 && packet == nil {
			packet = f
		}
		if f.Kind == tape.FactBegun && f.Say.Index > 3 && save == nil {
			save = f
		}
	}
	run := func(do plan.Accident, of *tape.Fact, by time.Duration) *taped {
		p := still(plan.Deviation{Do: do, Saying: of.Say, Nth: of.Nth, By: plan.Span(by)})
		if err := p.Check(); err != nil {
			t.Fatal(err)
		}
		again, err := CatalogOf(Features).Read(bytes.NewReader(p.Encode()))
		if err != nil || !bytes.Equal(p.Encode(), again.Encode()) {
			t.Fatalf("%v: it does not survive its file", err)
		}
		c := runTaped(again)
		if c.Result.Failure != nil {
			t.Errorf("%s of %v: %v", do, of.Say, c.Result.Failure)
		}
		return &c
	}
	named := func(c *taped, kind tape.FactKind, of *tape.Fact) (list []tape.Fact) {
		for _, f := range c.Tape.Facts {
			if f.Kind == kind && f.Say == of.Say && f.Nth == of.Nth {
				list = append(list, f)
			}
		}
		return list
	}
	c := run(plan.Lose, packet, 0)
	if got := named(c, tape.FactLost, packet); len(got) != 1 || c.Result.Stats.Lost != 1 {
		t.Errorf("lost: %d of that name, %d in all", len(got), c.Result.Stats.Lost)
	}
	c = run(plan.Double, packet, time.Millisecond)
	if got := named(c, tape.FactArrived, packet); len(got) != 2 || c.Result.Stats.Doubled != 1 {
		t.Errorf("doubled: it arrives %d times, %d doubles in all", len(got), c.Result.Stats.Doubled)
	}
	c = run(plan.Late, packet, time.Second)
	if got := named(c, tape.FactArrived, packet); len(got) != 2 ||
		c.Tape.Steps[got[1].Step].At-c.Tape.Steps[got[0].Step].At != time.Second {
		t.Errorf("late: it arrives %d times", len(got))
	}
	c = run(plan.Slow, packet, 30*time.Millisecond)
	if got := named(c, tape.FactSent, packet); len(got) != 1 ||
		got[0].M != uint64(30*time.Millisecond)+uint64(c.Result.Plan.Network.DelayMin) {
		t.Errorf("slow: %+v", got)
	}
	c = run(plan.Slow, save, 40*time.Millisecond)
	if got := named(c, tape.FactBegun, save); len(got) != 1 ||
		got[0].M != uint64(40*time.Millisecond)+uint64(c.Result.Plan.Knobs.SaveMin) {
		t.Errorf("a slow save: %+v", got)
	}
}

// Accidents that cannot be are refused.
func TestBadDeviationsAreRefused(t *testing.T) {
	good := plan.Deviation{Do: plan.Lose, Saying: plan.Saying{From: 1, To: 2, Kind: "append"}, Nth: 1}
	for _, spoil := range []func(p *plan.Plan, d *plan.Deviation){
		func(p *plan.Plan, d *plan.Deviation) { p.Still = false },
		func(p *plan.Plan, d *plan.Deviation) { d.Do = "eat" },
		func(p *plan.Plan, d *plan.Deviation) { d.From = 9 },
		func(p *plan.Plan, d *plan.Deviation) { d.To = 0 },
		func(p *plan.Plan, d *plan.Deviation) { d.Nth = 0 },
		func(p *plan.Plan, d *plan.Deviation) { d.Do = plan.Keep },
		func(p *plan.Plan, d *plan.Deviation) { d.Kind = plan.SaveKind },
	} {
		p := still()
		d := good
		spoil(&p, &d)
		p.Deviations = []plan.Deviation{d}
		if err := p.Check(); err == nil {
			t.Errorf("taken: still %t, %+v", p.Still, d)
		}
	}
	if p := still(good); p.Check() != nil {
		t.Error("a good one is refused")
	}
}
