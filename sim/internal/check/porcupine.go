package check

// Porcupine is the checker that package crosscheck makes. It sees the same history as the judge, but not the positions in it.
const Porcupine = "porcupine"

// porcupineChecker has no hooks. The world calls Porcupine itself.
func porcupineChecker() Checker {
	return Checker{
		Name:   Porcupine,
		Demand: "each operation on a name or a conversation takes effect at one moment between its call and its answer",
	}
}
