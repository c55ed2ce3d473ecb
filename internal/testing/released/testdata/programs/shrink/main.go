// Shrink prints a plan with moves: shrink PLAN. Only shrinking lists them, and it needs a failure, so this program adds
// a check that fails at the third message of a conversation.
package main

import (
	"os"
	"strings"

	"parley/sim"
)

func thirdMessage(m sim.Moment) string {
	for _, r := range m.Out.Replies {
		if r.Result.Seq == 3 && r.Result.Date != 0 {
			return "a conversation has three messages"
		}
	}
	return ""
}

func main() {
	p, err := sim.ReadPlan(strings.NewReader(os.Args[1]))
	if err != nil {
		panic(err)
	}
	check := sim.Check{Name: "third-message", Begin: func() sim.Watch { return sim.Watch{Stepped: thirdMessage} }}
	small := sim.Shrink(sim.ShrinkOptions{Plan: p, Options: sim.Options{Checks: []sim.Check{check}}}).Now.Plan
	os.Stdout.Write(small.Encode())
}
