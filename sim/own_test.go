package sim_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"parley/core/raft"
	"parley/core/replica"
	"parley/internal/testing/tier"
	"parley/sim"
	"parley/sim/plan"
)

// oneLeader remembers who led each term, and speaks if that changes.
func oneLeader() sim.Watch {
	led := map[raft.Term]raft.ID{}
	return sim.Watch{Stepped: func(m sim.Moment) string {
		r := m.Machine.Role()
		if r.Kind != raft.Leader {
			return ""
		}
		if was, known := led[r.Term]; known && was != m.ID {
			return fmt.Sprintf("n%d leads term %d, as n%d did", m.ID, r.Term, was)
		}
		led[r.Term] = m.ID
		return ""
	}}
}

// deafVoters loses all votes, and crashes whom it strikes.
var deafVoters = sim.OwnFault{
	Kind:  "deaf-voters",
	Parts: func(f sim.Fault) []sim.Fault { return []sim.Fault{{Kind: "crash", On: f.On, For: f.For}} },
	Loses: func(_ sim.Fault, m *replica.PeerMessage) bool { return m.Raft != nil && m.Raft.Kind == raft.VoteReply },
}

// Somebody's own rule is looked after in every world, and own faults strike in each.
func TestOwnChecksAndFaults(t *testing.T) {
	tier.Slow(t)
	o := sim.Options{Checks: []sim.Check{{Name: "one-leader", Begin: oneLeader}}, Faults: []sim.OwnFault{deafVoters}}
	struck := 0
	for seed := range uint64(5) {
		p := o.Generate(seed, sim.Lite)
		if _, err := o.ReadPlan(bytes.NewReader(p.Encode())); err != nil {
			t.Fatal(err)
		}
		r := sim.RunWith(p, o)
		if r.Failure != nil {
			t.Fatal(r.Failure)
		}
		struck += r.Stats.Faults[deafVoters.Kind]
	}
	if struck == 0 {
		t.Error("the fault never strikes")
	}
}

// A failure of somebody's own check is told and made small like any other, and can be left out.
func TestOwnFailures(t *testing.T) {
	tier.Slow(t)
	settled := 0
	o := sim.Options{Faults: []sim.OwnFault{deafVoters}, Checks: []sim.Check{{Name: "few-entries", Begin: func() sim.Watch {
		return sim.Watch{
			Stepped: func(m sim.Moment) string {
				if at := m.Machine.Status().Applied; at > 20 {
					return fmt.Sprintf("n%d has applied %d", m.ID, at)
				}
				return ""
			},
			Settled: func(all []sim.Moment) string { settled = len(all); return "" },
		}
	}}}}
	p := o.Generate(1, sim.Lite)
	small := sim.Shrink(sim.ShrinkOptions{Plan: p, Options: o, Most: 40})
	if f := small.Now.Failure; f == nil || f.Checker != "few-entries" || small.Now.Plan.Items() >= p.Items() {
		t.Fatalf("%v, %d of %d items are left", f, small.Now.Plan.Items(), p.Items())
	}
	c := o.Case(small.Now.Plan)
	if card := sim.Card(&c); !strings.Contains(card, "FAIL few-entries: n") {
		t.Error(card)
	}
	o.Without = []string{"few-entries"}
	settled = 0
	p, _ = p.Without(string(plan.AddServer), string(plan.ReplaceServer), string(plan.RemoveServer), "late-join",
		"wrong-change", "older-join", "lost-newcomer")
	if r := sim.RunWith(p, o); r.Failure != nil || settled != p.Voters {
		t.Errorf("%v; %d of %d replicas are looked at in the end", r.Failure, settled, p.Voters)
	}
}
