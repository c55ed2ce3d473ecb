package sim

import (
	"time"

	"parley/sim/internal/check"
	"parley/sim/internal/world"
)

// challengeWait bounds each wait after the chaos. Servers that find a committed entry gone halt, and then
// nothing more happens.
const challengeWait = 3 * time.Second

// runChallenge runs a plan in a program that has the bug of this patch. Only Porcupine judges, because the other
// checkers look into the servers, and would end the run before anybody has lost anything.
// A server that breaks its own invariant ends the run too. That is said, unless somebody has lost something by then.
func runChallenge(p Plan, events uint64, patch string) Case {
	const invariant = "invariant"
	c := judgeChallenge(p, events, patch, check.Porcupine, invariant)
	if f := c.Result.Failure; f != nil && f.Checker == invariant {
		if lost := judgeChallenge(p, events, patch, check.Porcupine); lost.Result.Failure != nil {
			return lost
		}
	}
	return c
}

func judgeChallenge(p Plan, events uint64, patch string, checkers ...string) Case {
	c := Case{Tape: &Tape{}, Repro: "git apply sim/mutants/" + patch + " && " + repeatSavedPlan}
	others := checkersExcept(checkers...)
	config := world.Config{Features: Options{}.features(), Tape: c.Tape, Events: events, Without: others,
		LongestWait: challengeWait}
	c.Result = world.New(p, config).Try()
	return c
}
