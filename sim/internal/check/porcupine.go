package check

// Porcupine is the checker that package crosscheck makes. It sees the same history as the judge, but not
// the positions in it.
const Porcupine = "porcupine"

// PorcupineBudget is in steps, for each name and conversation. It bounds the time that a world can spend on a search.
const PorcupineBudget = 300_000

// porcupineChecker has no hooks. The world calls Porcupine itself.
func porcupineChecker() Checker {
	return Checker{
		Name:   Porcupine,
		Demand: "each operation on a name or a conversation takes effect at one moment between its call and its answer",
	}
}
