package workload

import (
	"slices"

	"parley/sim/internal/client"
	"parley/sim/internal/scenario"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// doChatFuzz ends the run with the chat fuzzer; see package chatfuzz. Each such operation adds commandsPerFuzzOp
// commands, so that shrinking can reduce the number. Saved plans depend on its value.
const doChatFuzz plan.OpKind = "crowd"

const commandsPerFuzzOp = 150

func countOps(w *world.World, kind plan.OpKind) int {
	return len(slices.DeleteFunc(slices.Clone(w.Plan.Ops), func(op plan.Op) bool { return op.Kind != kind }))
}

func chatFuzzFeature() world.Feature {
	size := func(w *world.World) int { return countOps(w, doChatFuzz) }
	return world.Feature{
		Name: "crowd",
		Mix:  addChatFuzz,
		Ops:  []world.Operation{{Kind: doChatFuzz, Do: func(*client.Client, *plan.Roll, plan.Op) {}}},
		Epilogue: &world.Epilogue{Due: func(w *world.World) bool { return size(w) > 0 }, Run: func(w *world.World) {
			scenario.RunChatFuzzer(w, commandsPerFuzzOp*size(w))
		}},
	}
}

// addChatFuzz adds the chat fuzzer to the end of about a quarter of the larger plans and a few lite ones. It prefers
// runs that may end below the newest feature level.
func addChatFuzz(p *plan.Plan, r *plan.Roll) {
	chance := uint32(200_000)
	if !p.Newest && len(p.Older) == 0 {
		chance *= 2
	}
	if p.Profile == plan.Lite {
		chance /= 8
	}
	if !r.Ppm(chance) {
		return
	}
	for i := range uint64(4) {
		p.Ops = append(p.Ops, plan.Op{ID: 1<<29 + i, Kind: doChatFuzz})
	}
}
