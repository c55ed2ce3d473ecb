// Package scenario has the scenarios that can end a run, after the plan's clients have finished: restores, rollbacks,
// timed failovers, slow networks, rare incidents and the chat fuzzer. Each is the Epilogue of a world.Feature that is
// listed in workload/list.go. A scenario controls the whole cluster, so it can enforce short deadlines.
//
// Many scenarios first switch to a reliable network and default settings, and restart all servers to apply them. They
// restore World.Plan when they return. deposed_leader.go is a short example.
package scenario
