package fault

import (
	"time"

	"parley/sim/internal/timing"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// ClockFaults returns the feature that makes clocks jump, freeze and drift.
func ClockFaults() world.Feature {
	return world.Feature{Name: "clock faults", Faults: []world.FaultType{
		{Spec: plan.FaultSpec{Kind: plan.ClockJump, Aim: aimClockJump}, Inject: (*world.World).JumpClock},
		{Spec: plan.FaultSpec{Kind: plan.ClockFreeze, Aim: aimServerOrRole}, Inject: (*world.World).FreezeClock},
		{Spec: plan.FaultSpec{Kind: plan.ClockDrift, Aim: aimClockDrift, Shortest: 300 * time.Millisecond},
			Inject: (*world.World).DriftClock},
	}}
}

// aimClockJump draws a server and a jump. In Arg, bit 0 means backwards, bit 1 means permanent, and the remaining bits
// are the distance in milliseconds.
func aimClockJump(r *plan.Roll, p *plan.Plan, f *plan.Fault) {
	aimServerOrRole(r, p, f)
	f.Arg = uint64(9+r.LogUpTo(3_600_000))<<2 | uint64(r.UpTo(4))
}

func aimClockDrift(r *plan.Roll, p *plan.Plan, f *plan.Fault) {
	aimServerOrRole(r, p, f)
	f.Arg = uint64(r.UpTo(2*timing.MaxDriftPpm + 1))
}
