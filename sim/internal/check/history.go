package check

// The "history" checker is package linearizability, which checks the clients' observations at the end of a run. Its
// model of the chat shares no code with core.
const ofHistory = "history"

// historyChecker has no hooks, because the simulation calls the linearizability checker directly.
func historyChecker() Checker {
	return Checker{
		Name:   ofHistory,
		Demand: "the clients' history is linearizable: it fits one order of operations that respects real time",
	}
}

// Certificate names the part of the "history" checker that trusts the log positions in clients' responses. If it is
// disabled, the linearizability checker searches for a valid order in every run.
const Certificate = "certificate"
