// Follower prints the plans of the first five seeds that aim a fault at the target "follower".
package main

import (
	"os"
	"slices"

	"parley/sim"
	"parley/sim/plan"
)

func main() {
	printed := 0
	for seed := uint64(0); seed < 1000 && printed < 5; seed++ {
		p := sim.Generate(seed, sim.Lite)
		if slices.ContainsFunc(p.Faults, func(f plan.Fault) bool { return f.On == "follower" }) {
			os.Stdout.Write(p.Encode())
			printed++
		}
	}
}
