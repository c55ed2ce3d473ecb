// Package cluster runs real replicas on a simulated network, disks and clocks, all driven by one event queue. It knows
// nothing about clients, external services or scenarios, which attach themselves through [Hooks] and [Overrides].
//
//	cluster.go, hooks.go        the cluster's state, and its connections to other packages
//	queue.go, wait.go           the event loop, and conditions to wait for
//	server*.go                  a replica's simulated I/O, in place of realnet; start with Step
//	network*.go                 links between servers
//	clocks.go, random.go        time and random values
//	faults.go                   when faults are injected, and how their targets are resolved
//	crash*.go, disk_*.go        the effects of crashes and disk faults
//	damage_atlas.go             limits corruption to what the protocol promises to survive
//	wrong_rows.go               tracks rows that no log entry produced
//	faulty_minority.go          the servers that stay faulty during a liveness phase
//	operators*.go               membership changes
//	versions.go, upgrades*.go   mixed versions, and the upgrade from the last release
//	restore.go                  restores, rollbacks of all servers, and new clusters
//	view.go, custom_checks.go   what checkers see, and the checks that callers supply
//	failure.go, dump.go         the failure that ends a run
//	tape.go, coverage.go        recorded events and coverage points
//
// These terms appear throughout the package:
//
//	life    one incarnation of a replica, from its start to its crash
//	healed  the fault phase is over
//	exile   a server that stays faulty during a liveness phase; the other members are the core
//	atlas   the rules that decide which corruption may be injected, and which failures it excuses
//	astray  a row that no log entry produced, or a replica that disagrees with the majority about such a row
//	mark    a coverage point, which can also trigger a fault
//	tape    the detailed recording of a run, which exists only if a report needs it
package cluster
