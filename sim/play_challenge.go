package sim

import (
	"time"

	"parley/sim/internal/check"
	"parley/sim/internal/cluster"
	"parley/sim/internal/world"
)

// challengeWaitLimit limits each wait after the fault phase. Servers halt when they find that a committed entry is missing,
// and the run then makes no more progress.
const challengeWaitLimit = 3 * time.Second

// runChallenge runs a plan in a binary that was built with the bug in patch. Only Porcupine checks the run, because the
// other checkers inspect servers and would stop it before any client lost data. A server's invariant violation also
// stops the run, and is reported unless a rerun without that check shows a client-visible failure.
func runChallenge(p Plan, events uint64, patch string) Case {
	const invariant = "invariant"
	c := runWithCheckers(p, events, patch, check.Porcupine, invariant)
	if f := c.Result.Failure; f != nil && f.Checker == invariant {
		if lost := runWithCheckers(p, events, patch, check.Porcupine); lost.Result.Failure != nil {
			return lost
		}
	}
	return c
}

func runWithCheckers(p Plan, events uint64, patch string, checkers ...string) Case {
	c := Case{Tape: &Tape{}, Repro: "git apply sim/mutants/" + patch + " && " + repeatSavedPlan}
	others := checkersExcept(checkers...)
	config := world.Config{Features: Options{}.features(), Config: cluster.Config{Tape: c.Tape, Events: events, Without: others,
		LongestWait: challengeWaitLimit}}
	c.Result = world.Run(p, config)
	return c
}
