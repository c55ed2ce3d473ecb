package sim

import (
	"slices"
	"time"

	"parley/sim/internal/check"
	"parley/sim/internal/world"
)

// challengeWait bounds each wait after the chaos. Servers that find a committed entry gone halt, and then nothing more happens.
const challengeWait = 3 * time.Second

// runChallenge runs a plan in a program that has the bug of this patch. Only Porcupine judges, because the other checkers look
// into the servers, and would end the run before anybody has lost anything.
func runChallenge(p Plan, events uint64, patch string) Case {
	c := Case{Tape: &Tape{}, Repro: "git apply sim/mutants/" + patch + " && " + repeatSavedPlan}
	others := slices.DeleteFunc(append(Checkers(), Refusals()...), func(name string) bool { return name == check.Porcupine })
	config := world.Config{Features: Options{}.features(), Tape: c.Tape, Events: events, Without: others, LongestWait: challengeWait}
	c.Result = world.New(p, config).Try()
	return c
}
