// Package fault defines every kind of fault: how the generator draws it, and what happens when it is injected. Each
// exported function that returns a world.Feature is listed in workload/list.go. An effect that needs the private state
// of a server, a link, a client or a service is a method of that type, which the fault's row calls.
//
// A pseudo-fault breaks nothing. It appears among a plan's faults only to enable a behaviour or a scenario, so that the
// shrinker can remove it like any other fault. sim/README.md has the steps for adding a fault.
package fault
