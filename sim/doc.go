// Package sim runs a whole Parley, servers and clients, in one goroutine, from one seed.
//
//	go test ./sim -seed=4711
//
// The state machines inside are those of production. The simulator replaces the network, the disks and the clocks, and crashes
// servers. First everything happens that the plan holds. Then all heals, and what was promised must come true: every command is
// answered, every feed is complete, and all replicas are equal. Checkers look after every step, and at the end package
// linearizability judges what the clients saw.
//
// The same plan gives the same run, event by event: Result.Trace is a hash over all of it. Each random value depends only on the
// seed, its purpose, the actor and a counter, so leaving out a fault changes only what the fault caused.
//
// A run that fails is run again with a Tape. Shrink makes its plan small. Card tells the failure in a terminal, WriteLog event by
// event, and WriteReport as a page. Summary tells a run that has passed.
//
// This package only puts the parts together. docs/internals/simulator.md lists them, and says how to read a failure.
//
// The simulator cannot see what SQLite and the file system leave behind, nor goroutines and sockets. The tests of realnet do.
package sim
