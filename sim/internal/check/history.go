package check

// AuditChecker is the name of the checker that audits the feeds, privacy, erasure and log positions in the clients'
// history.
const AuditChecker = "history"

// historyChecker has no hooks, because the simulation calls package linearizability directly.
func historyChecker() Checker {
	return Checker{
		Name:   AuditChecker,
		Demand: "clients receive each message once, never see private or erased text, and get log positions that respect real time",
	}
}
