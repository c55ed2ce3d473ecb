package workload

import (
	"parley/core/chat"
	"parley/sim/internal/chatfuzz"
	"parley/sim/internal/scenario"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// swarmFeature ends every generated run by using a few chat features heavily; see chatfuzz.RunSwarm. It replaces the
// cluster, so it must follow the epilogues that use the original cluster.
func swarmFeature() world.Feature {
	spec := plan.FaultSpec{Kind: scenario.Swarm, Aim: func(*plan.Roll, *plan.Plan, *plan.Fault) {}, ByHand: true, AddedByMutator: true}
	return world.Feature{
		Name:   "swarm",
		Mix:    addSwarm,
		Faults: []world.FaultType{{Spec: spec, Inject: func(*world.World, plan.Fault) {}}},
		Epilogue: &world.Epilogue{Due: func(w *world.World) bool { return scenario.SwarmCommands(w) > 0 }, Run: func(w *world.World) {
			scenario.RunSwarm(w, swarmSizes(w), func(c *scenario.JobCluster) chatfuzz.JobCluster { return jobCluster{c, w} })
		}},
	}
}

// swarmSizes usually returns very small size limits, so that a few commands can reach them.
func swarmSizes(w *world.World) (z chat.Sizes) {
	if r := w.Roll("swarm sizes", 0); r.UpTo(6) > 0 {
		z = TinySizes(r)
		z.Counted = 0 // see addSizes
	}
	return z
}

func addSwarm(p *plan.Plan, _ *plan.Roll) {
	commands := uint64(700)
	if p.Profile == plan.Lite {
		commands = 130
	}
	p.Faults = append(p.Faults, plan.Fault{ID: 1<<28 + 1<<20, Kind: scenario.Swarm, Arg: commands})
}
