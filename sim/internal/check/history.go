package check

// The checker "history" is package linearizability, which judges what the clients saw when a world has ended. It has a
// model of the chat that shares no code with core.
const ofHistory = "history"

// historyChecker has no hooks. The world calls the judge itself.
func historyChecker() Checker {
	return Checker{
		Name:   ofHistory,
		Demand: "what the clients saw could have happened one after the other, in real time's order",
	}
}

// Certificate is the half of the checker "history" that believes the positions in the log that clients were
// told. Without it the judge searches for any order, in every run.
const Certificate = "certificate"
