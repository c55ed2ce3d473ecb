package load

import (
	"time"

	"parley/sim/plan"
)

// Generate fills an empty plan from its seed with a team, servers that can handle its load, and one of the fault
// scenarios.
func Generate(p plan.Plan) plan.Plan {
	r := plan.Dice(p.Seed).Roll(planStream, 0)
	p.Voters = oneOf(r, 3, 3, 3, 3, 5)
	p.Knobs = plan.DefaultKnobs()
	p.Network = plan.ReliableNetwork()
	p.Knobs.SaveMax = plan.Span(oneOf(r, time.Millisecond, 5*time.Millisecond))
	pages := oneOf(r, 200, 500, 500, 1000, 1000, 2000, 2000, 5000)
	p.Load = &plan.Load{
		Pages: pages, Messages: pages / oneOf(r, 50, 200, 200), BusyRoom: oneOf(r, 0, 0, 0, 30),
		Processors: oneOf(r, 1, 1, 2),
	}
	for range p.Voters {
		p.Load.Speeds = append(p.Load.Speeds, oneOf(r, 50, 70, 100, 100))
	}
	drawFaults(&p, r, faultScenario(p.Seed%uint64(numScenarios)))
	for utilization(&p) > maxUtilization {
		for i := range p.Load.Speeds {
			p.Load.Speeds[i] += 5
		}
	}
	return p
}

func oneOf[T any](r *plan.Roll, values ...T) T { return values[r.UpTo(len(values))] }

// faultScenario selects a run's faults. Consecutive seeds cycle through the scenarios, so a few seeds cover all of
// them.
type faultScenario int

const (
	kill faultScenario = iota
	plannedStop
	freeze
	stallWhileDown
	cutOff
	// In cutOffWhileDown, the leader is isolated while it believes that the others need it for a majority.
	cutOffWhileDown
	restartThenKill // the second server to fail has half of all tabs
	numScenarios
)

func drawFaults(p *plan.Plan, r *plan.Roll, s faultScenario) {
	const forGood = 10 * time.Minute
	// Start at a random time between two batches of rows.
	at := plan.LoadStart + r.Between(500*time.Millisecond, 3500*time.Millisecond)
	add := func(kind plan.FaultKind, on plan.Target, lasts time.Duration) {
		id := uint64(len(p.Faults) + 1)
		p.Faults = append(p.Faults, plan.Fault{ID: id, At: plan.Span(at), For: plan.Span(lasts), Kind: kind, On: on})
		p.Chaos = plan.Span(at + 4*time.Second)
		at += r.Between(2*time.Second, 3*time.Second) + multiply(p.Load.Pages/p.Voters, spreadPerTab)
	}
	anyone := func() plan.Target { return oneOf(r, plan.TheLeader, plan.TheLeader, plan.TheNext) }
	switch s {
	case kill:
		add(plan.Crash, anyone(), oneOf(r, forGood, forGood, time.Second))
		if p.Load.Pages <= 1000 && r.UpTo(4) == 0 { // a single-server cluster that restarts
			p.Voters = 1
			p.Load.Speeds = p.Load.Speeds[:1]
			p.Faults[0].On = plan.TheLeader
			p.Faults[0].For = plan.Span(r.Between(time.Second, 6*time.Second))
		}
	case plannedStop:
		add(plan.Resign, anyone(), oneOf(r, forGood, time.Second))
	case freeze:
		add(plan.Pause, anyone(), oneOf(r, forGood, forGood, forGood, r.Between(300*time.Millisecond, 3*time.Second)))
	case stallWhileDown:
		for range p.Voters / 2 {
			add(plan.Crash, anyone(), forGood)
		}
		add(plan.Pause, oneOf(r, plan.TheNext, plan.TheNext, plan.TheLeader), r.Between(shortStall/2, shortStall))
		// Lose the majority, late enough that no tab still expects a reconnection rush.
		if r.UpTo(4) == 0 {
			const later = plan.Span(22 * time.Second)
			stall := &p.Faults[len(p.Faults)-1]
			stall.At += later
			stall.For = plan.Span(r.Between(2*time.Second, 4*time.Second))
			p.Chaos += later
		}
	case cutOff:
		add(plan.Isolate, plan.TheLeader, forGood)
	case cutOffWhileDown:
		add(plan.Crash, plan.TheNext, 0)
		// The crashed server comes back just after the leader is cut off, and forms a majority without it.
		p.Faults[0].For = plan.Span(at+100*time.Millisecond) - p.Faults[0].At
		add(plan.Isolate, plan.TheLeader, forGood)
	case restartThenKill:
		add(plan.Resign, anyone(), 500*time.Millisecond)
		at += min(multiply(p.Load.Pages/p.Voters, spreadPerTab), stopWithin/2) // draining is slower than reconnecting
		add(plan.Crash, plan.TheLeader, forGood)
	}
}
