//go:build linux

// Package storm is the chaos test. Simulated users chat through the real client while faults hit the servers, and the
// recorded history and the servers' data are checked afterwards. It runs the servers on one of two platforms.
//
// [Run] uses real processes, as cmd/parleystorm/README.md describes. Start with these files:
//
//	storm.go     the phases of a run
//	server.go    the platform interface, which process.go implements
//	workload.go  the users' operations. Add an entry to cover a new feature.
//	faults.go    the faults. Add an entry to inject a new one.
//
// RunVirtual runs the servers in-process on a virtual clock, as docs/internals/virtual-storm.md describes. It needs
// package testing, so its files are built only with the slow or nightly tag, which keeps them out of the parleystorm
// binary. Start with these files:
//
//	bubble.go           one run inside testing/synctest
//	plan.go             what a seed chooses
//	rounds.go           the phases of a run
//	virtual_cluster.go  the platform
//	fault_kinds.go      the faults that only this platform can inject
package storm
