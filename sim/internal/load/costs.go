package load

import (
	"time"

	"parley/sim/plan"
)

// The CPU time of each operation at a speed of 100 %. Each value is a function's total time in profiles of real
// servers, divided by its call count. docs/internals/simulator/load.md explains how to measure them again.
const (
	handshakeCost = 1408 * time.Microsecond
	requestCost   = 536 * time.Microsecond
	readCost      = 60 * time.Microsecond // reading one frame from a tab
	writeCost     = 36 * time.Microsecond
	peerCost      = 24 * time.Microsecond // one peer message, at each end
	roundCost     = 12 * time.Microsecond
	inputCost     = 16 * time.Microsecond
	eventCost     = 8 * time.Microsecond // adding an event to a feed, on every replica
	pushCost      = 4 * time.Microsecond // pushing an event, on the reader's server
	saveCost      = 459 * time.Microsecond
	rowCost       = 10 * time.Microsecond
	fetchCost     = 276 * time.Microsecond
)

// Combined costs, used for estimates.
const (
	stepCost     = roundCost + inputCost
	exchangeCost = 2*peerCost + stepCost
	callCost     = readCost + stepCost + exchangeCost + writeCost

	// A reconnecting tab calls whoami, attaches its feed, requests heartbeats and makes four queries. The feed and the
	// history are read from the store.
	reconnectCost = handshakeCost + requestCost + 7*callCost + 3*fetchCost
)

// maxUtilization is the highest load, in percent, that the surviving servers are expected to handle. Above it, queues
// grow long even without a fault.
const maxUtilization = 60

func multiply(n int, each time.Duration) time.Duration { return time.Duration(n) * each }

// utilization estimates the CPU load, in percent, that the normal workload puts on the slowest server if that server
// leads a bare majority.
func utilization(p *plan.Plan) int {
	l := p.Load
	survivors := p.Voters/2 + 1
	deliveries := l.BusyRoom * roomKinds[busyRoomKind].members
	for _, k := range roomKinds {
		deliveries += l.Messages * k.percent * min(k.members, l.Pages) / 100
	}
	commands := l.Messages + l.BusyRoom + deliveries/visibleEvery/len(roomKinds) // includes read marks
	commits := min(commands, int(time.Second/groupAge))
	beats := l.Pages / 2
	second := multiply(deliveries, eventCost+2*rowCost) +
		multiply((deliveries+beats)/survivors, 2*pushCost+writeCost) +
		multiply(commands, callCost) +
		multiply(commits, saveCost+multiply(p.Voters-1, exchangeCost))
	return int(100 * 100 * second / multiply(capacity(p), time.Second))
}

// capacity returns the CPU capacity of the slowest server, in percent of one reference processor.
func capacity(p *plan.Plan) int {
	slowest := p.Load.Speed(1)
	for _, id := range p.VoterIDs() {
		slowest = min(slowest, p.Load.Speed(id))
	}
	return slowest * p.Load.Processors
}
