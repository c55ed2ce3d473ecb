package check

// Porcupine is the name of the checker that searches the clients' history for a valid order.
const Porcupine = "porcupine"

// PorcupineBudget is the number of search steps allowed for each name and conversation. It bounds the time that a
// simulation run spends on the search.
const PorcupineBudget = 300_000

// porcupineChecker has no hooks, because the simulation calls Porcupine directly.
func porcupineChecker() Checker {
	return Checker{
		Name:   Porcupine,
		Demand: "operations on each name and conversation are linearizable: each takes effect between its request and its response",
	}
}
