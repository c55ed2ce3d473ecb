package check

// Package linearizability checks what the clients observed, at the end of a run. These checkers have no hooks, because
// the simulation calls that package directly.
const (
	Porcupine = "porcupine" // the search for a valid order
	Audits    = "history"   // the audits of feeds, privacy, erasure and log positions
)

// PorcupineBudget is the number of search steps allowed for each name and conversation. It bounds the time that a
// simulation run spends on the search.
const PorcupineBudget = 300_000

func historyChecker() Checker {
	return Checker{
		Name:   Audits,
		Demand: "clients receive each message once, never see private or erased text, and get log positions that respect real time",
	}
}

func porcupineChecker() Checker {
	return Checker{
		Name:   Porcupine,
		Demand: "operations on each name and conversation are linearizable: each takes effect between its request and its response",
	}
}
