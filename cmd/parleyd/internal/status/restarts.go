package status

// These are the next steps for a server that refuses to vote until it has compared logs with its peers.

func restartWaitStep(awaited string) string {
	return "wait, because the election normally follows within ten seconds, and check " + awaited +
		". If the wait lasts over a minute, see \"Rolling back one server\" in docs/reference/rollbacks.md"
}

func learnerAheadStep(learners string) string {
	return "start any voter that is down, because it may have the messages too. Otherwise stop all servers, and run " +
		"parleyd recover --data LEARNER_DIR on the learner " + learners + ": see \"Recover from a surviving server\" in " +
		"docs/operating/recovery.md"
}
