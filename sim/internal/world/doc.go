// Package world executes one plan: it connects a cluster, its external services and its clients, takes them through the
// phases of a run, and returns the verdict. Start with run.go.
//
//	world.go, feature.go        a run's parts, and the type with which other packages add to a run
//	run.go                      the four phases, in order
//	faults.go                   phase 1: injecting the plan's faults
//	liveness*.go                phase 2: a healthy majority must make progress within computed limits
//	unattended_recovery.go      before phase 2, some runs must recover without an operator
//	convergence.go, repairs.go  phase 3: all faults have ended, and all outstanding work must finish
//	epilogue.go                 phase 4: the scenarios that the plan asks for
//	verdict.go                  the linearizability check and the result
//	fuzzer_moves.go             the chat fuzzer's moves that a shrunk plan allows
//	load_profile.go             runs in which work takes time, delegated to package load
package world
